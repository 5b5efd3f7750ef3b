import { crc32 } from 'node:zlib';
import { Command, CommandBatch, CommandKind } from '../../gen/raftctl/v1/proposal.js';
import type { EntryId } from '../../gen/raftctl/v1/transport.js';
import { tryDecode } from '../../wire/index.js';
import type { ProposalResult } from '../api.js';
import type { AppliedCommand, AppliedMark, StateMachine, StateTxn, StateView } from '../ports.js';
import { applyControl, decodeControl, newerEntry } from './control-commands.js';
import { type Control, KeyspacePrefix, scopedTxn, scopedView } from './keyspace.js';
import { MachineTxn } from './revision.js';
import { applyBatchOnce, applyOnce, type SessionOutcome, type SessionRules, UNKNOWN_DIGEST } from './sessions.js';

interface AppliedEntry {
  /** One for each proposal of the entry. */
  readonly outcomes: readonly SessionOutcome[];
  /** Set if the entry was a control command. */
  readonly control?: Control | undefined;
}

const NO_RESULT = new Uint8Array();
/** Results up to this size are never shortened. This and the next limits must be the same on all nodes. */
const SHORT_RESULT_BYTES = 1024;
/** Total size of the results of a batch, apart from short ones. */
const ENTRY_RESULTS_BYTES_MAX = 1024 * 1024;
/** Limit for a proposal that has its own entry; larger than any value. */
const SINGLE_RESULT_BYTES_MAX = 2 ** 30;

/**
 * The replicated state: the state machine, client sessions and the cluster's records, in one keyspace. A normal entry
 * holds an encoded `Command`. Undecodable data is a no-op on every replica; an unknown kind stops the node.
 */
export class ReplicatedState {
  readonly #machine: StateMachine;
  readonly #rules: SessionRules;

  /** @param sessionsMax sessions kept; must be the same on all nodes */
  constructor(machine: StateMachine, sessionsMax: number) {
    this.#machine = machine;
    const shorten = (result: Uint8Array) =>
      result.length <= SHORT_RESULT_BYTES ? result : (machine.shorten?.(result) ?? result);
    this.#rules = { sessionsMax, shorten };
  }

  /**
   * Applies a normal entry. Throws what the state machine throws, or E_VERSION_SKEW; the node must then stop.
   * @param at the entry's index and term, and the configuration in force
   */
  apply(txn: StateTxn, at: AppliedMark, data: Uint8Array): AppliedEntry {
    const command = tryDecode(Command, data);
    if (command === undefined) return { outcomes: [firstResult(at, NO_RESULT)] };
    if (CommandKind[command.kind] === undefined) throw newerEntry(at.index, 'a kind of command');
    const machineTxn = new MachineTxn(txn, command.timeMs, command.format);
    if (command.kind === CommandKind.CONTROL) {
      const control = decodeControl(command.payload);
      return { outcomes: [firstResult(at, applyControl(txn, at, control))], control: control.command };
    }
    const outcomes = this.#applyProposals(txn, machineTxn, at, command);
    machineTxn.finish();
    return { outcomes };
  }

  /** Why the state machine refuses a proposal before it enters the log; undefined if it does not. */
  problemOf(commandKind: CommandKind, payload: Uint8Array): string | undefined {
    const kind = machineKind(commandKind);
    return kind && this.#machine.problemOf?.(kind, payload);
  }

  /** Queries the state machine. @throws RaftctlError E_USAGE for an invalid query */
  read(view: StateView, query: Uint8Array): Uint8Array {
    return this.#machine.read(scopedView(view, KeyspacePrefix.machine), query);
  }

  /** The data of a normal entry in a few words. */
  describe(data: Uint8Array): string {
    if (data.length === 0) return 'no-op';
    const command = tryDecode(Command, data);
    if (command === undefined) return `${data.length} bytes that are not a command`;
    if (command.kind === CommandKind.CONTROL)
      return `control ${decodeControl(command.payload).command?.$case ?? 'unknown'}`;
    const { kind, payloads } = proposalsOf(command);
    const [payload, ...others] = payloads;
    const known = machineKind(kind);
    const first = known === undefined || payload === undefined ? 'no-op' : this.#machine.describe(known, payload);
    const text = others.length === 0 ? first : `${first}, and ${others.length} more`;
    const { session } = command;
    if (session === undefined) return text;
    const last = others.length === 0 ? '' : ` to #${session.sequence + others.length}`;
    return `${text} (client ${JSON.stringify(session.clientId)} #${session.sequence}${last})`;
  }

  /** Proposals in a batch behave as if they came alone, but share an index and a limit for their results. */
  #applyProposals(txn: StateTxn, machineTxn: MachineTxn, at: EntryId, command: Command): readonly SessionOutcome[] {
    const { index, term } = at;
    const { timeMs, oldFormat } = machineTxn;
    const isBatch = command.kind === CommandKind.BATCH;
    const { kind: commandKind, payloads } = proposalsOf(command);
    if (payloads.length === 0) return [];
    const kind = machineKind(commandKind);
    if (isBatch && kind === undefined) throw newerEntry(index, 'a batch of commands');
    let resultBytesMax = isBatch ? ENTRY_RESULTS_BYTES_MAX : SINGLE_RESULT_BYTES_MAX;
    const execute = (position: number) => {
      if (kind === undefined) return NO_RESULT;
      const payload = payloads[position] ?? NO_RESULT;
      const revision = machineTxn.beginCommand();
      const applied = { index, term, revision, timeMs, kind, payload, resultBytesMax };
      const result =
        oldFormat !== undefined && this.#machine.applyOld
          ? this.#machine.applyOld(machineTxn, applied, oldFormat)
          : this.#machine.apply(machineTxn, applied);
      resultBytesMax = Math.max(resultBytesMax - result.length, SHORT_RESULT_BYTES);
      return result;
    };
    if (command.session === undefined) return payloads.map((_, position) => firstResult(at, execute(position)));
    // CRC-32 is enough, because clients reuse a sequence only by accident.
    const digest = (position: number) =>
      oldFormat === 1 ? UNKNOWN_DIGEST : crc32(payloads[position] ?? NO_RESULT, commandKind);
    const sessions = scopedTxn(txn, KeyspacePrefix.sessions);
    return isBatch
      ? applyBatchOnce(sessions, command.session, payloads.length, this.#rules, at, { digest, execute })
      : [applyOnce(sessions, command.session, this.#rules, at, { digest, execute })];
  }
}

/** A single command counts as a batch of one. An undecodable batch is empty. */
function proposalsOf({ kind, payload }: Command): CommandBatch {
  if (kind !== CommandKind.BATCH) return { kind, payloads: [payload] };
  return tryDecode(CommandBatch, payload) ?? CommandBatch.create();
}

function firstResult({ index, term }: EntryId, result: Uint8Array): ProposalResult {
  return { index, term, result, duplicate: false };
}

/** Undefined for a no-op. */
function machineKind(kind: CommandKind): AppliedCommand['kind'] | undefined {
  if (kind === CommandKind.MACHINE) return 'machine';
  if (kind === CommandKind.RAW) return 'raw';
  return undefined;
}
