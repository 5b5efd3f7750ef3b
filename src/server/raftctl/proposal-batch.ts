import { BinaryReader } from '@bufbuild/protobuf/wire';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { MESSAGE_PROPOSALS_MAX } from '../../base/limits.js';
import { Command, CommandKind, type Session } from '../../gen/raftctl/v1/proposal.js';
import type { Proposal } from '../../node/api.js';
import { FieldReader } from '../../wire/index.js';
import { badField, checkSession, decodeStrictly } from '../calls/request-checks.js';

/** A decoded `ProposeStreamRequest`. An invalid command is replaced by its error. */
export interface ProposalBatch {
  readonly firstTag: number;
  readonly commands: readonly (Proposal | RaftctlError)[];
  readonly ordered?: boolean | undefined;
}

/** Invalid commands in one message. They cost most to decode. */
const refusedMax = 64;

/** Protobuf tags: field number and wire type. */
const Tag = { firstTag: 0x08, commands: 0x12, ordered: 0x18 } as const;

/** @throws Error if the message is malformed or has too many commands */
export function decodeProposalBatch(input: BinaryReader | Uint8Array): ProposalBatch {
  const reader = input instanceof Uint8Array ? new BinaryReader(input) : input;
  const commandReader = new CommandReader(noBytes);
  const commands: (Proposal | RaftctlError)[] = [];
  let refused = 0;
  let firstTag = 0;
  let ordered: boolean | undefined;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === Tag.firstTag) firstTag = Number(reader.uint64());
    else if (tag === Tag.ordered) ordered = reader.bool();
    else if (tag === Tag.commands) {
      if (commands.length === MESSAGE_PROPOSALS_MAX)
        throw new Error(`more than ${MESSAGE_PROPOSALS_MAX} commands in one message`);
      const command = readCommand(commandReader, reader.bytes());
      if (command instanceof RaftctlError && ++refused > refusedMax) {
        throw new Error(`more than ${refusedMax} commands that cannot be taken, the last as ${command.message}`);
      }
      commands.push(command);
    } else reader.skip(tag & 7, tag >>> 3);
  }
  if (!Number.isSafeInteger(firstTag + commands.length)) throw new Error('first_tag is out of range');
  return { firstTag, commands, ordered };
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

/** Checks the form of a client's proposal. @throws RaftctlError E_USAGE */
export function checkProposal({ kind, session, payload }: Proposal): void {
  // The session tells a no-op from an empty message.
  const isNoOp = kind === CommandKind.UNSPECIFIED && payload.length === 0 && session !== undefined;
  const isOfMachine = kind === CommandKind.RAW || kind === CommandKind.MACHINE;
  if (!isNoOp && !isOfMachine) throw badField('kind', 'must be RAW or MACHINE');
  checkSession(session);
}

const CommandTag = { kind: 0x08, session: 0x12, payload: 0x1a } as const;
const SessionTag = { clientId: 0x0a, sequence: 0x10, lowestPending: 0x18 } as const;

const noBytes = new Uint8Array();

/**
 * Decodes the commands of one message. Nearly all have the canonical encoding and the same client id. A fast path for
 * them raises the rate of a proposal stream.
 */
class CommandReader extends FieldReader {
  /** The encoded client id of the previous command. */
  #client: Uint8Array = noBytes;
  #clientId = '';

  /** @throws Error if the command is malformed */
  read(data: Uint8Array): Proposal {
    this.bytes = data;
    this.offset = 0;
    const canonical = this.#readCanonical();
    if (canonical !== undefined) return canonical;
    const command = decodeStrictly(() => Command.decode(data));
    this.#clientId = command.session?.clientId ?? '';
    this.#client = Buffer.from(this.#clientId);
    return command;
  }

  /** Returns undefined unless the command has only known fields, in order, each once. */
  #readCanonical(): Proposal | undefined {
    const data = this.bytes;
    const kind = data[1];
    if (data[0] !== CommandTag.kind || (kind !== CommandKind.RAW && kind !== CommandKind.MACHINE)) return undefined;
    this.offset = 2;
    let session: Session | undefined;
    if (data[this.offset] === CommandTag.session) {
      this.offset++;
      session = this.#session(this.number());
      if (session === undefined) return undefined;
    }
    if (this.offset === data.length) return { kind, session, payload: noBytes };
    if (data[this.offset++] !== CommandTag.payload) return undefined;
    const bytes = this.number();
    return this.offset + bytes === data.length ? { kind, session, payload: data.subarray(this.offset) } : undefined;
  }

  /** Returns undefined if the client differs from the previous one. */
  #session(bytes: number): Session | undefined {
    const end = this.offset + bytes;
    if (this.bytes[this.offset++] !== SessionTag.clientId || !this.#isSameClient(this.number())) return undefined;
    if (this.bytes[this.offset++] !== SessionTag.sequence) return undefined;
    const sequence = this.number();
    let lowestPending = 0;
    if (this.offset < end) {
      if (this.bytes[this.offset++] !== SessionTag.lowestPending) return undefined;
      lowestPending = this.number();
    }
    const isWhole = this.offset === end && Number.isSafeInteger(sequence) && Number.isSafeInteger(lowestPending);
    return isWhole ? { clientId: this.#clientId, sequence, lowestPending } : undefined;
  }

  #isSameClient(bytes: number): boolean {
    const client = this.#client;
    if (bytes !== client.length || bytes === 0) return false;
    for (let at = 0; at < bytes; at++) if (this.bytes[this.offset + at] !== client[at]) return false;
    this.offset += bytes;
    return true;
  }
}
