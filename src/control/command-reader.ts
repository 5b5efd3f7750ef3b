import { Command, CommandKind, type Session } from '../gen/raftctl/v1/proposal.js';
import type { Proposal } from '../node/api.js';
import { decodeStrictly } from './strict-text.js';

/** Field numbers with wire types, as they stand in an encoded command and in its session. */
const Tag = { kind: 0x08, session: 0x12, payload: 0x1a, clientId: 0x0a, sequence: 0x10, lowestPending: 0x18 } as const;

const NOTHING = new Uint8Array();

/**
 * Reads commands that come together. Nearly all are written in one way, and by one client: then there is little to do for each, where the decoder for
 * everything would be the dearest part of a proposal.
 */
export class CommandReader {
  /** The client of the last command, as it is written. */
  #client: Uint8Array = NOTHING;
  #clientId = '';
  #data: Uint8Array = NOTHING;
  #at = 0;

  /** @throws Error for bytes that are no command */
  read(data: Uint8Array): Proposal {
    this.#data = data;
    this.#at = 0;
    const usual = this.#usual();
    if (usual !== undefined) return usual;
    const command = decodeStrictly(() => Command.decode(data));
    this.#clientId = command.session?.clientId ?? '';
    this.#client = Buffer.from(this.#clientId);
    return command;
  }

  /** What every encoder makes of a command: its fields in their order, each once, and no others. Undefined where it is not that. */
  #usual(): Proposal | undefined {
    const data = this.#data;
    const kind = data[1];
    if (data[0] !== Tag.kind || (kind !== CommandKind.RAW && kind !== CommandKind.MACHINE)) return undefined;
    this.#at = 2;
    let session: Session | undefined;
    if (data[this.#at] === Tag.session) {
      this.#at++;
      session = this.#session(this.#varint());
      if (session === undefined) return undefined;
    }
    if (this.#at === data.length) return { kind, session, payload: NOTHING };
    if (data[this.#at++] !== Tag.payload) return undefined;
    const bytes = this.#varint();
    return this.#at + bytes === data.length ? { kind, session, payload: data.subarray(this.#at) } : undefined;
  }

  /** Undefined where it is of another client than the last one. */
  #session(bytes: number): Session | undefined {
    const end = this.#at + bytes;
    if (this.#data[this.#at++] !== Tag.clientId || !this.#isSameClient(this.#varint())) return undefined;
    if (this.#data[this.#at++] !== Tag.sequence) return undefined;
    const sequence = this.#varint();
    let lowestPending = 0;
    if (this.#at < end) {
      if (this.#data[this.#at++] !== Tag.lowestPending) return undefined;
      lowestPending = this.#varint();
    }
    const isWhole = this.#at === end && Number.isSafeInteger(sequence) && Number.isSafeInteger(lowestPending);
    return isWhole ? { clientId: this.#clientId, sequence, lowestPending } : undefined;
  }

  #isSameClient(bytes: number): boolean {
    const client = this.#client;
    if (bytes !== client.length || bytes === 0) return false;
    for (let at = 0; at < bytes; at++) if (this.#data[this.#at + at] !== client[at]) return false;
    this.#at += bytes;
    return true;
  }

  /** What lies behind the end counts as 0, and leaves the position there. */
  #varint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 0x80) {
      const byte = this.#data[this.#at++] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }
}
