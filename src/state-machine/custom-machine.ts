import { messageOf, usageError } from '../base/errors.js';
import type { AppliedCommand, StateMachine, StateTxn, StateView } from '../node/ports.js';
import { describeBytes } from './describe-bytes.js';
import type { Codec, UnknownMachine } from './machine-interface.js';
import { txnWithTables, viewWithTables } from './tables.js';

const NO_RESULT = new Uint8Array();
const utf8 = new TextDecoder('utf-8', { fatal: true });

/** No bytes stand for `undefined`, so that a command needs no result and a query no argument. */
const jsonCodec: Codec = {
  encode: (value) => Buffer.from(JSON.stringify(value) ?? ''),
  decode: (bytes) => (bytes.length === 0 ? undefined : JSON.parse(utf8.decode(bytes))),
};

/** `JSON.parse` takes any depth, but `JSON.stringify` overflows the stack. In `apply` that would stop every node. */
const JSON_DEPTH_MAX = 256;

function isDeeper(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((inner) => isDeeper(inner, levels - 1));
}

const bytesCodec: Codec = { encode: (value) => value as Uint8Array, decode: (bytes) => bytes };

/** The codec of a machine. It copies bytes in both directions: the node keeps them, and a program may change them. */
export function codecOf({ name, codec = bytesCodec }: UnknownMachine): Codec {
  if (codec === 'json') return jsonCodec;
  const remedy = codec === bytesCodec ? "add codec: 'json' for other values" : 'its codec must return one';
  return {
    encode(value) {
      const bytes = codec.encode(value);
      if (bytes instanceof Uint8Array) return Buffer.from(bytes);
      throw new TypeError(`the state machine ${name} needs a Uint8Array: ${remedy}`);
    },
    decode: (bytes) => codec.decode(Buffer.from(bytes)),
  };
}

/** Runs a user's state machine on the bytes of the log. */
export class CustomMachine implements StateMachine {
  readonly name: string;
  readonly isStamped = true;
  readonly #codec: Codec;
  readonly #tableCodec: Codec;

  constructor(private readonly machine: UnknownMachine) {
    this.name = machine.name;
    this.#codec = codecOf(machine);
    this.#tableCodec = machine.codec === undefined ? jsonCodec : this.#codec;
  }

  problemOf(kind: AppliedCommand['kind'], bytes: Uint8Array): string | undefined {
    const refusal = `the state machine ${this.name} refuses the command`;
    try {
      const decoded = this.#decodeCommand(kind, bytes);
      if (this.#codec === jsonCodec && isDeeper(decoded?.payload, JSON_DEPTH_MAX)) {
        return `${refusal}: it is nested more than ${JSON_DEPTH_MAX} levels deep`;
      }
      return decoded !== undefined && this.machine.validate?.(decoded.payload) === false ? refusal : undefined;
    } catch (thrown) {
      return `${refusal}: ${messageOf(thrown)}`;
    }
  }

  apply(txn: StateTxn, command: AppliedCommand): Uint8Array {
    const decoded = this.#decodeCommand(command.kind, command.payload);
    if (decoded === undefined) return NO_RESULT;
    return this.#encode(this.machine.apply(txnWithTables(txn, this.#tableCodec), { ...command, ...decoded }));
  }

  shorten(result: Uint8Array): Uint8Array {
    return this.machine.shorten ? this.#codec.encode(this.machine.shorten(this.#codec.decode(result))) : result;
  }

  read(view: StateView, bytes: Uint8Array): Uint8Array {
    let query: unknown;
    try {
      query = this.#codec.decode(bytes);
    } catch (thrown) {
      throw usageError(`the state machine ${this.name} cannot decode the query: ${messageOf(thrown)}`);
    }
    return this.#encode(this.machine.read(viewWithTables(view, this.#tableCodec), query));
  }

  describe(kind: AppliedCommand['kind'], bytes: Uint8Array): string {
    const decoded = this.#decodeCommand(kind, bytes);
    return (decoded && this.machine.describe?.(kind, decoded.payload)) ?? describeBytes(bytes);
  }

  #encode(result: unknown): Uint8Array {
    if (typeof Object(result).then !== 'function') return this.#codec.encode(result);
    throw new TypeError(`the state machine ${this.name} returned a promise, but its functions must be synchronous`);
  }

  /** Returns undefined for raw bytes that are not in the codec's format. */
  #decodeCommand(kind: AppliedCommand['kind'], bytes: Uint8Array): { payload: unknown } | undefined {
    try {
      const payload = this.#codec.decode(bytes);
      if (payload === undefined || payload === null) throw new TypeError(`it is ${payload}`);
      return { payload };
    } catch (thrown) {
      if (kind === 'raw') return undefined;
      throw thrown;
    }
  }
}
