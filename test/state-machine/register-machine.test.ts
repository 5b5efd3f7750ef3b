import { describe, expect, it } from 'vitest';
import { RegisterCommand, RegisterResult, RegisterValue } from '../../src/gen/raftctl/v1/register.js';
import { RegisterMachine } from '../../src/state-machine/index.js';
import { MemoryKeyspace } from './memory-keyspace.js';

const bytes = (text: string) => new TextEncoder().encode(text);

class Register {
  readonly machine = new RegisterMachine();
  readonly keyspace = new MemoryKeyspace();
  /** The result limit for the next commands. */
  resultBytesMax = 1024 * 1024;
  #index = 0;
  #revision = 0;

  apply(kind: 'machine' | 'raw', payload: Uint8Array): RegisterResult {
    this.#index += 1;
    const { resultBytesMax } = this;
    const command = {
      index: this.#index,
      term: 1,
      revision: this.#revision + 1,
      timeMs: 0,
      kind,
      payload,
      resultBytesMax,
    };
    const result = RegisterResult.decode(this.machine.apply(this.keyspace, command));
    if (result.applied) this.#revision += 1;
    return result;
  }

  write(command: RegisterCommand): RegisterResult {
    return this.apply('machine', RegisterCommand.encode(command).finish());
  }

  read(): RegisterValue {
    return RegisterValue.decode(this.machine.read(this.keyspace, new Uint8Array()));
  }
}

describe('the register', () => {
  it('is empty and of version 0 at first', () => {
    expect(new Register().read()).toEqual({ value: new Uint8Array(), version: 0, modifiedIndex: 0 });
  });

  it('holds the last bytes written, raw or as a command, 0 bytes too', () => {
    const register = new Register();
    expect(register.apply('raw', bytes('x=1'))).toEqual({ applied: true, prev: undefined, version: 1 });
    expect(register.read()).toEqual({ value: bytes('x=1'), version: 1, modifiedIndex: 1 });
    expect(register.write({ value: new Uint8Array() })).toMatchObject({
      version: 2,
      prev: { value: bytes('x=1'), version: 1, modifiedIndex: 1 },
    });
    expect(register.read()).toEqual({ value: new Uint8Array(), version: 2, modifiedIndex: 2 });
  });

  it('is written on a condition of its version or its bytes', () => {
    const register = new Register();
    const ifVersion = (version: number, value: string) =>
      register.write({ value: bytes(value), expect: { condition: { $case: 'version', value: version } } });
    const ifValue = (expected: string, value: string) =>
      register.write({ value: bytes(value), expect: { condition: { $case: 'value', value: bytes(expected) } } });
    expect(ifVersion(0, 'a').applied).toBe(true);
    expect(ifVersion(0, 'b')).toMatchObject({ applied: false, version: 1, prev: { value: bytes('a') } });
    expect(ifValue('a', 'b').applied).toBe(true);
    expect(ifValue('a', 'c').applied).toBe(false);
    expect(register.write({ value: bytes('d'), expect: {} }).applied).toBe(false);
    expect(register.read().value).toEqual(bytes('b'));
  });

  it('marks the previous value as omitted if it is too large for the result', () => {
    const register = new Register();
    register.write({ value: new Uint8Array(2000) });
    const omitted = { value: new Uint8Array(), version: 1, modifiedIndex: 1, valueOmitted: true };
    const prev = { ...register.read() };
    const short = register.machine.shorten(RegisterResult.encode({ applied: true, version: 2, prev }).finish());
    expect(RegisterResult.decode(short)).toEqual({ applied: true, version: 2, prev: omitted });
    register.resultBytesMax = 1024;
    expect(register.write({ value: bytes('a') })).toEqual({ applied: true, version: 2, prev: omitted });
    expect(register.write({ value: bytes('b') })).toMatchObject({ prev: { value: bytes('a') } });
  });

  it('skips an undecodable command, and refuses an unknown query', () => {
    const register = new Register();
    expect(register.apply('machine', Uint8Array.of(0x0a, 0xff))).toEqual({
      applied: false,
      prev: undefined,
      version: 0,
    });
    expect(register.keyspace.size).toBe(0);
    expect(() => register.machine.read(register.keyspace, Uint8Array.of(1))).toThrow('not 1 bytes');
  });

  it('describes its commands', () => {
    const { machine } = new Register();
    expect(machine.describe('raw', bytes('x=1'))).toBe('write 3 bytes "x=1"');
    const command = { value: Uint8Array.of(0xc0), expect: { condition: { $case: 'version', value: 3 } as const } };
    expect(machine.describe('machine', RegisterCommand.encode(command).finish())).toBe('write if version 3 1 byte c0');
  });
});
