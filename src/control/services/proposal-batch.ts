import { BinaryReader } from '@bufbuild/protobuf/wire';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { Command, CommandKind, type Session } from '../../gen/raftctl/v1/proposal.js';
import type { Proposal } from '../../node/api.js';
import { badField, checkSession, decodeStrictly } from '../request-checks.js';

/** A `ProposeStreamRequest`. A command that cannot be taken is the error to answer it with. */
export interface ProposalBatch {
  readonly firstTag: number;
  readonly commands: readonly (Proposal | RaftctlError)[];
}

/** Commands in one message: what they cost is paid in one go, while the node does nothing else. */
export const commandsMax = 1024;
/** And those that cannot be taken, whose errors cost most. */
const refusedMax = 64;

/** Field numbers with wire types, as they stand in an encoded message. */
const Tag = { firstTag: 0x08, commands: 0x12 } as const;

/** @throws Error for bytes that are no such message, whose tag would it be?, and for too many commands */
export function decodeProposalBatch(bytes: Uint8Array): ProposalBatch {
  const reader = new BinaryReader(bytes);
  const commandReader = new CommandReader();
  const commands: (Proposal | RaftctlError)[] = [];
  let refused = 0;
  let firstTag = 0;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === Tag.firstTag) firstTag = Number(reader.uint64());
    else if (tag === Tag.commands) {
      if (commands.length === commandsMax) throw new Error(`more than ${commandsMax} commands in one message`);
      const command = readCommand(commandReader, reader.bytes());
      if (command instanceof RaftctlError && ++refused > refusedMax) {
        throw new Error(`more than ${refusedMax} commands that cannot be taken, the last as ${command.message}`);
      }
      commands.push(command);
    } else reader.skip(tag & 7, tag >>> 3);
  }
  if (!Number.isSafeInteger(firstTag + commands.length)) throw new Error('first_tag is out of range');
  return { firstTag, commands };
}

function readCommand(reader: CommandReader, data: Uint8Array): Proposal | RaftctlError {
  try {
    const command = reader.read(data);
    checkProposal(command);
    return command;
  } catch (thrown) {
    if (thrown instanceof RaftctlError) return thrown;
    return new RaftctlError('E_USAGE', `the command cannot be decoded: ${messageOf(thrown)}`);
  }
}

/** What a client may propose, as far as can be said of it without knowing the cluster. @throws RaftctlError E_USAGE */
export function checkProposal({ kind, session }: Proposal): void {
  if (kind !== CommandKind.RAW && kind !== CommandKind.MACHINE) throw badField('kind', 'must be RAW or MACHINE');
  checkSession(session);
}

/** Field numbers with wire types, as they stand in an encoded command and in its session. */
const CommandTag = { kind: 0x08, session: 0x12, payload: 0x1a } as const;
const SessionTag = { clientId: 0x0a, sequence: 0x10, lowestPending: 0x18 } as const;

const noBytes = new Uint8Array();

/**
 * Reads commands that come together. Nearly all are written in one way, and by one client: then there is little to do for each, where the decoder for
 * everything would be the dearest part of a proposal.
 */
class CommandReader {
  /** The client of the last command, as it is written. */
  #client: Uint8Array = noBytes;
  #clientId = '';
  #data: Uint8Array = noBytes;
  #at = 0;

  /** @throws Error for bytes that are no command */
  read(data: Uint8Array): Proposal {
    this.#data = data;
    this.#at = 0;
    const canonical = this.#readCanonical();
    if (canonical !== undefined) return canonical;
    const command = decodeStrictly(() => Command.decode(data));
    this.#clientId = command.session?.clientId ?? '';
    this.#client = Buffer.from(this.#clientId);
    return command;
  }

  /** What every encoder makes of a command: its fields in their order, each once, and no others. Undefined where it is not that. */
  #readCanonical(): Proposal | undefined {
    const data = this.#data;
    const kind = data[1];
    if (data[0] !== CommandTag.kind || (kind !== CommandKind.RAW && kind !== CommandKind.MACHINE)) return undefined;
    this.#at = 2;
    let session: Session | undefined;
    if (data[this.#at] === CommandTag.session) {
      this.#at++;
      session = this.#session(this.#varint());
      if (session === undefined) return undefined;
    }
    if (this.#at === data.length) return { kind, session, payload: noBytes };
    if (data[this.#at++] !== CommandTag.payload) return undefined;
    const bytes = this.#varint();
    return this.#at + bytes === data.length ? { kind, session, payload: data.subarray(this.#at) } : undefined;
  }

  /** Undefined where it is of another client than the last one. */
  #session(bytes: number): Session | undefined {
    const end = this.#at + bytes;
    if (this.#data[this.#at++] !== SessionTag.clientId || !this.#isSameClient(this.#varint())) return undefined;
    if (this.#data[this.#at++] !== SessionTag.sequence) return undefined;
    const sequence = this.#varint();
    let lowestPending = 0;
    if (this.#at < end) {
      if (this.#data[this.#at++] !== SessionTag.lowestPending) return undefined;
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
