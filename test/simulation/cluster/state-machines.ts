import { KvAnswer, KvCommand, type KvPair, KvQuery, KvResult } from '../../../src/gen/raftctl/v1/kv.js';
import { RegisterCommand, RegisterResult, RegisterValue } from '../../../src/gen/raftctl/v1/register.js';
import { KvMachine } from '../../../src/kv/machine/index.js';
import type { AppliedCommand, Slicing, StateMachine, StateTxn, StateView, Steps } from '../../../src/node/ports.js';
import { RegisterMachine } from '../../../src/state-machine/index.js';
import type { Answer, Call } from '../../linearizability/history.js';
import { hold } from '../ledger.js';

/** Encodes calls and decodes results for one state machine. */
export interface Dialect {
  newMachine(): StateMachine;
  /** The supported calls. */
  readonly calls: readonly Call['f'][];
  command(key: string, call: Exclude<Call, { f: 'read' }>): Uint8Array;
  query(key: string): Uint8Array;
  /** Decodes the result of a command. */
  result(bytes: Uint8Array, call: Call): Omit<Answer, 'index'>;
  answer(bytes: Uint8Array): Omit<Answer, 'index'>;
  /** Whether this payload can appear twice only through a retry. */
  isUnique(payload: Uint8Array): boolean;
}

const quoted = (text: string) => JSON.stringify(text);
const plain = (pair: KvPair | undefined): string | null => (pair === undefined ? null : JSON.parse(pair.value));

/** The hash table. */
export const kvDialect: Dialect = {
  newMachine: () => new KvMachine(),
  calls: ['read', 'write', 'delete', 'cas'],
  command: (key, call) => KvCommand.encode({ op: kvOperation(key, call) }).finish(),
  query: (key) => KvQuery.encode({ op: { $case: 'get', value: { key } } }).finish(),
  result: (bytes, { f }) => {
    const { applied, prev, version } = KvResult.decode(bytes);
    return { prev: plain(prev), version, ...(f === 'cas' ? { swapped: applied } : {}) };
  },
  answer: (bytes) => {
    const [pair] = KvAnswer.decode(bytes).pairs;
    return { value: plain(pair), version: pair?.version ?? 0 };
  },
  isUnique: (payload) => ['put', 'compareAndSet'].includes(KvCommand.decode(payload).op?.$case ?? ''),
};

function kvOperation(key: string, call: Exclude<Call, { f: 'read' }>): NonNullable<KvCommand['op']> {
  switch (call.f) {
    case 'write':
      return { $case: 'put', value: { key, value: quoted(call.value) } };
    case 'delete':
      return { $case: 'delete', value: { key } };
    case 'cas': {
      const condition =
        call.from === null
          ? { $case: 'absent' as const, value: true }
          : { $case: 'value' as const, value: quoted(call.from) };
      return { $case: 'compareAndSet', value: { key, expect: { condition }, value: quoted(call.to) } };
    }
  }
}

const utf8 = { in: new TextEncoder(), out: new TextDecoder() };
const textOf = (value: RegisterValue | undefined): string | null =>
  value === undefined || value.version === 0 ? null : utf8.out.decode(value.value);

/** The one register. It cannot be deleted. */
export const registerDialect: Dialect = {
  newMachine: () => new RegisterMachine(),
  calls: ['read', 'write', 'cas'],
  command: (_key, call) => {
    if (call.f === 'delete') throw new Error('a register is not deleted');
    const [value, expect] = call.f === 'write' ? [call.value, undefined] : [call.to, expectation(call.from)];
    return RegisterCommand.encode({ value: utf8.in.encode(value), expect }).finish();
  },
  query: () => new Uint8Array(),
  result: (bytes, { f }) => {
    const { applied, prev, version } = RegisterResult.decode(bytes);
    return { prev: textOf(prev), version, ...(f === 'cas' ? { swapped: applied } : {}) };
  },
  answer: (bytes) => {
    const value = RegisterValue.decode(bytes);
    return { value: textOf(value), version: value.version };
  },
  isUnique: () => true,
};

function expectation(from: string | null): RegisterCommand['expect'] {
  if (from === null) return { condition: { $case: 'version', value: 0 } };
  return { condition: { $case: 'value', value: utf8.in.encode(from) } };
}

/** Records the log position of each command. No node may apply it at another position. */
export class AppliedCommands {
  readonly #places = new Map<string, string>();

  /**
   * Checks I7, exactly once.
   * @param position within the entry
   * @throws Violation
   */
  applies({ index, payload }: AppliedCommand, position: number): void {
    const key = Buffer.from(payload.buffer, payload.byteOffset, payload.length).toString('latin1');
    const place = `${index}.${position}`;
    const first = this.#places.get(key) ?? place;
    hold(first === place, 'I7 a command is applied once', () => `it was at ${first}, and is again at ${place}`);
    this.#places.set(key, first);
  }
}

/** Wraps a state machine and reports each applied command. */
export class WatchedMachine implements StateMachine {
  readonly name: string;
  #index = 0;
  /** The position of the next command within the entry. */
  #position = 0;

  constructor(
    private readonly inner: StateMachine,
    private readonly onApply: (command: AppliedCommand, position: number) => void,
  ) {
    this.name = inner.name;
  }

  apply(txn: StateTxn, command: AppliedCommand): Uint8Array {
    return this.inner.apply(txn, command);
  }

  *applyInSlices(txn: StateTxn, command: AppliedCommand, slicing: Slicing): Steps<Uint8Array> {
    if (command.index !== this.#index) this.#position = 0;
    this.#index = command.index;
    if (command.kind === 'machine') this.onApply(command, this.#position++);
    return this.inner.applyInSlices ? yield* this.inner.applyInSlices(txn, command, slicing) : this.apply(txn, command);
  }

  freesSpace(payload: Uint8Array): boolean {
    return this.inner.freesSpace?.(payload) ?? false;
  }

  shorten(result: Uint8Array): Uint8Array {
    return this.inner.shorten?.(result) ?? result;
  }

  read(view: StateView, query: Uint8Array): Uint8Array {
    return this.inner.read(view, query);
  }

  describe(kind: 'machine' | 'raw', payload: Uint8Array): string {
    return this.inner.describe(kind, payload);
  }
}
