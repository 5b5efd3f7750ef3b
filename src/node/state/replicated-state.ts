import { crc32 } from 'node:zlib';
import { Command, CommandBatch, CommandKind } from '../../gen/raftctl/v1/proposal.js';
import { EntryProgress } from '../../gen/raftctl/v1/storage.js';
import type { EntryId } from '../../gen/raftctl/v1/transport.js';
import { encode, tryDecode } from '../../wire/index.js';
import type { ProposalResult } from '../api.js';
import type {
  AppliedCommand,
  AppliedMark,
  SizeEstimate,
  Slice,
  Slicing,
  StateMachine,
  StateTxn,
  StateView,
} from '../ports.js';
import { applyControl, decodeControl, newerEntry } from './control-commands.js';
import { type Control, KeyspacePrefix, scopedTxn, scopedView } from './keyspace.js';
import { isJumpPending, setJumpPending } from './pending-jump.js';
import { MachineTxn, readRevision, skipRevisions } from './revision.js';
import { applyBatchOnce, applyOnce, type SessionOutcome, type SessionRules, UNKNOWN_DIGEST } from './sessions.js';

export interface AppliedEntry {
  /** One for each proposal of the entry. */
  readonly outcomes: readonly SessionOutcome[];
  /** Set if the entry was a control command. */
  readonly control?: Control | undefined;
}

const NO_RESULT = new Uint8Array();
/** Results up to this size are never shortened. This and the next limits must be the same on all nodes. */
export const SHORT_RESULT_BYTES = 1024;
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
   * If the slice is used up, it pauses and yields an encoded `EntryProgress`. No command is half written at its first pause.
   * @param at the entry's index and term, and the configuration in force
   * @param progress of the pause at which the state was stored, if an earlier process has begun the entry
   */
  *apply(
    txn: StateTxn,
    at: AppliedMark,
    data: Uint8Array,
    slice: Slice,
    progress?: Uint8Array,
  ): Generator<Uint8Array, AppliedEntry> {
    const command = tryDecode(Command, data);
    if (command === undefined) return { outcomes: [firstResult(at, NO_RESULT)] };
    if (CommandKind[command.kind] === undefined) throw newerEntry(at.index, 'a kind of command');
    const machineTxn = new MachineTxn(txn, command.timeMs, command.format);
    if (command.kind === CommandKind.CONTROL) {
      const control = decodeControl(command.payload);
      if (control.command?.$case === 'jumpRevisions') this.#jump(txn, control.command.value.revision);
      return { outcomes: [firstResult(at, applyControl(txn, at, control))], control: control.command };
    }
    const begun = progress && EntryProgress.decode(progress);
    const outcomes = yield* this.#applyProposals(txn, machineTxn, at, command, slice, begun);
    machineTxn.finish();
    return { outcomes };
  }

  /** Why the state machine refuses a proposal before it enters the log; undefined if it does not. */
  problemOf(commandKind: CommandKind, payload: Uint8Array): string | undefined {
    const kind = machineKind(commandKind);
    return kind && this.#machine.problemOf?.(kind, payload);
  }

  /** Undefined if the state machine has no higher limits. See `StateMachine.estimate`. */
  estimate(view: StateView, putsAhead: number): SizeEstimate | undefined {
    return this.#machine.estimate?.(scopedView(view, KeyspacePrefix.machine), putsAhead);
  }

  /** Whether a batch could cut the result of a command. @param view as in `StateMachine.mayReturnMuch` */
  needsOwnEntry(payload: Uint8Array, view: StateView | undefined): boolean {
    const own = view && scopedView(view, KeyspacePrefix.machine);
    return this.#machine.mayReturnMuch?.(payload, own, SHORT_RESULT_BYTES) === true;
  }

  /** The commands for the state machine in the data of a normal entry. */
  commandsOf(data: Uint8Array): readonly Uint8Array[] {
    const command = tryDecode(Command, data);
    const batch = command && proposalsOf(command);
    return batch?.kind === CommandKind.MACHINE ? batch.payloads : [];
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
    const all = others.length === 0 ? first : `${first}, and ${others.length} more`;
    const text = command.kind === CommandKind.LARGE_BATCH ? `large: ${all}` : all;
    const { session } = command;
    if (session === undefined) return text;
    const last = others.length === 0 ? '' : ` to #${session.sequence + others.length}`;
    return `${text} (client ${JSON.stringify(session.clientId)} #${session.sequence}${last})`;
  }

  #jump(txn: StateTxn, revision: number): void {
    if (!isJumpPending(txn)) return;
    setJumpPending(txn, false);
    if (revision > Number.MAX_SAFE_INTEGER / 2) return;
    if (revision > readRevision(txn)) skipRevisions(txn, revision - readRevision(txn));
    this.#machine.jumpTo?.(scopedTxn(txn, KeyspacePrefix.machine), revision);
  }

  /** Proposals in a batch behave as if they came alone, but share an index and a limit for their results. */
  *#applyProposals(
    txn: StateTxn,
    machineTxn: MachineTxn,
    at: EntryId,
    command: Command,
    slice: Slice,
    begun: EntryProgress | undefined,
  ): Generator<Uint8Array, readonly SessionOutcome[]> {
    const isBatch = holdsBatch(command.kind);
    const { kind: commandKind, payloads } = proposalsOf(command);
    if (payloads.length === 0) return [];
    const kind = machineKind(commandKind);
    if (isBatch && kind === undefined) throw newerEntry(at.index, 'a batch of commands');
    const resultBytesMax = isBatch ? ENTRY_RESULTS_BYTES_MAX : SINGLE_RESULT_BYTES_MAX;
    const entry = { at, kind, payloads, slice, isLarge: command.kind === CommandKind.LARGE_BATCH };
    const commands = new EntryCommands(this.#machine, machineTxn, entry, resultBytesMax, begun);
    const execute = (position: number) => commands.execute(position);
    if (command.session === undefined) {
      const outcomes: SessionOutcome[] = [];
      for (const position of payloads.keys()) outcomes.push(firstResult(at, yield* execute(position)));
      return outcomes;
    }
    // CRC-32 is enough, because clients reuse a sequence only by accident.
    const digest = (position: number) =>
      machineTxn.oldFormat === 1 ? UNKNOWN_DIGEST : crc32(payloads[position] ?? NO_RESULT, commandKind);
    const sessions = scopedTxn(txn, KeyspacePrefix.sessions);
    return isBatch
      ? yield* applyBatchOnce(sessions, command.session, payloads.length, this.#rules, at, { digest, execute })
      : [yield* applyOnce(sessions, command.session, this.#rules, at, { digest, execute })];
  }
}

/** The proposals of an entry, and what they share. */
interface Proposals extends Omit<Slicing, 'progress'> {
  readonly at: EntryId;
  /** Undefined for no-ops. */
  readonly kind: AppliedCommand['kind'] | undefined;
  readonly payloads: readonly Uint8Array[];
}

/** Gives the proposals of one entry to the state machine, in order, and records how far it has come. */
class EntryCommands {
  /** By position. A proposal that its session has skipped leaves a gap. */
  readonly #results: (Uint8Array | undefined)[];
  #resultBytesMax: number;
  /** The state machine's record of the next command, if an earlier process has begun it. */
  #progress: Uint8Array | undefined;

  constructor(
    private readonly machine: StateMachine,
    private readonly txn: MachineTxn,
    private readonly proposals: Proposals,
    resultBytesMax: number,
    begun: EntryProgress | undefined,
  ) {
    this.#results = begun?.results ?? [];
    this.#resultBytesMax = begun?.resultBytesMax ?? resultBytesMax;
    this.#progress = begun?.command;
    if (begun !== undefined) txn.resumeAt(begun.revision);
  }

  *execute(position: number): Generator<Uint8Array, Uint8Array> {
    const { machine, txn } = this;
    const { at, kind, payloads, slice, isLarge } = this.proposals;
    if (kind === undefined || position < this.#results.length) return this.#results[position] ?? NO_RESULT;
    const { index, term } = at;
    const { timeMs, oldFormat } = txn;
    const payload = payloads[position] ?? NO_RESULT;
    const revision = txn.beginCommand();
    const command = { index, term, revision, timeMs, kind, payload, resultBytesMax: this.#resultBytesMax };
    let result: Uint8Array;
    if (oldFormat !== undefined && machine.applyOld) result = machine.applyOld(txn, command, oldFormat);
    else if (machine.applyInSlices === undefined) result = machine.apply(txn, command);
    else {
      const steps = machine.applyInSlices(txn, command, { slice, isLarge, progress: this.#progress });
      let step = steps.next();
      for (; !step.done; step = steps.next()) yield this.#progressAt(position, step.value);
      result = step.value;
    }
    this.#progress = undefined;
    this.#results[position] = result;
    this.#resultBytesMax = Math.max(this.#resultBytesMax - result.length, SHORT_RESULT_BYTES);
    return result;
  }

  #progressAt(position: number, command: Uint8Array | undefined): Uint8Array {
    const results = Array.from({ length: position }, (_, earlier) => this.#results[earlier] ?? NO_RESULT);
    const revision = this.txn.revisionBefore;
    return encode(EntryProgress, { results, revision, resultBytesMax: this.#resultBytesMax, command });
  }
}

function holdsBatch(kind: CommandKind): boolean {
  return kind === CommandKind.BATCH || kind === CommandKind.LARGE_BATCH;
}

/** A single command counts as a batch of one. An undecodable batch is empty. */
function proposalsOf({ kind, payload }: Command): CommandBatch {
  if (!holdsBatch(kind)) return { kind, payloads: [payload] };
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
