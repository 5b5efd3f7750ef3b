import { BinaryReader } from '@bufbuild/protobuf/wire';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { CommandKind } from '../../gen/raftctl/v1/proposal.js';
import type { Proposal } from '../../node/api.js';
import { CommandReader } from '../command-reader.js';
import { badField, checkSession } from '../request-checks.js';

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
