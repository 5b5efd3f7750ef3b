import { RaftctlError } from '../base/errors.js';
import {
  RegisterCommand,
  type RegisterExpectation,
  RegisterResult,
  RegisterValue,
} from '../gen/raftctl/v1/register.js';
import type { AppliedCommand, StateMachine, StateTxn, StateView } from '../node/ports.js';
import { encode, tryDecode } from '../wire/index.js';
import { describeBytes } from './describe-bytes.js';

const KEY = new TextEncoder().encode('register');
const neverWritten: RegisterValue = { value: new Uint8Array(), version: 0, modifiedIndex: 0 };

/**
 * One replicated buffer, and the example for custom machines. Its version is the store's revision at its last write,
 * initially 0.
 *
 * Commands are `RegisterCommand`, results `RegisterResult`. A raw proposal writes its bytes. The only query is empty,
 * and returns a `RegisterValue`.
 */
export class RegisterMachine implements StateMachine {
  readonly name = 'register';

  apply(txn: StateTxn, { kind, payload, revision, index, resultBytesMax }: AppliedCommand): Uint8Array {
    const command = kind === 'raw' ? { value: payload } : tryDecode(RegisterCommand, payload);
    const result = run(txn, command, revision, index);
    return encode(RegisterResult, (result.prev?.value.length ?? 0) > resultBytesMax ? withoutValue(result) : result);
  }

  mayReturnMuch(): boolean {
    return true;
  }

  shorten(result: Uint8Array): Uint8Array {
    return encode(RegisterResult, withoutValue(RegisterResult.decode(result)));
  }

  read(view: StateView, query: Uint8Array): Uint8Array {
    if (query.length > 0) {
      throw new RaftctlError('E_USAGE', `a register query must be empty, not ${query.length} bytes`);
    }
    return encode(RegisterValue, current(view));
  }

  describe(kind: 'machine' | 'raw', payload: Uint8Array): string {
    const command = kind === 'raw' ? { value: payload } : tryDecode(RegisterCommand, payload);
    if (command === undefined) return `unknown register command, ${describeBytes(payload)}`;
    const condition = command.expect === undefined ? '' : ` ${describeExpectation(command.expect)}`;
    return `write${condition} ${describeBytes(command.value)}`;
  }
}

function run(txn: StateTxn, command: RegisterCommand | undefined, version: number, index: number): RegisterResult {
  const before = current(txn);
  const prev = before.version === 0 ? undefined : before;
  if (command === undefined || !matches(command.expect, before)) {
    return { applied: false, prev, version: before.version };
  }
  txn.put(KEY, encode(RegisterValue, { value: command.value, version, modifiedIndex: index }));
  return { applied: true, prev, version };
}

/** Marks the previous value as omitted. */
function withoutValue({ prev, ...outcome }: RegisterResult): RegisterResult {
  return { ...outcome, prev: prev && { ...prev, value: new Uint8Array(), valueOmitted: true } };
}

/** A register that was never written has version 0 and no bytes. */
function matches(expect: RegisterExpectation | undefined, before: RegisterValue): boolean {
  if (expect === undefined) return true;
  switch (expect.condition?.$case) {
    case 'version':
      return expect.condition.value === before.version;
    case 'value':
      return Buffer.compare(expect.condition.value, before.value) === 0;
    case undefined:
      return false;
  }
}

function current(view: StateView): RegisterValue {
  const bytes = view.get(KEY);
  return bytes === undefined ? neverWritten : RegisterValue.decode(bytes);
}

function describeExpectation({ condition }: RegisterExpectation): string {
  switch (condition?.$case) {
    case 'version':
      return `if version ${condition.value}`;
    case 'value':
      return `if ${describeBytes(condition.value)}`;
    case undefined:
      return 'on a condition that never holds';
  }
}
