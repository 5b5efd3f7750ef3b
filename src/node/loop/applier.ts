import { RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { type ConfState, type Entry, EntryType } from '../../gen/raft/v1/raft.js';
import type { HashState } from '../../gen/raftctl/v1/control.js';
import { MembershipContext } from '../../gen/raftctl/v1/member.js';
import { decodeConfChange } from '../../raft/conf-change.js';
import { RaftError } from '../../raft/errors.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { ProposalResult } from '../api.js';
import type { Workload } from '../health/workload.js';
import { defaultNodeConfig, type NodeOptions, noMetrics } from '../options.js';
import type { AppliedMark, HeldState, LogStore, Slice, StateMachine, StateTxn, StateView } from '../ports.js';
import { recordConfiguration } from '../state/change-records.js';
import { applyMembership } from '../state/member-records.js';
import { type AppliedEntry, ReplicatedState } from '../state/replicated-state.js';
import { SESSIONS_MAX, type SessionOutcome } from '../state/sessions.js';
import { newCore } from './core.js';
import type { PendingProposals } from './proposals.js';

/** The part of `NodeContext` that applying needs. A stopped node has no more than this. */
interface ApplyContext {
  readonly options: Pick<NodeOptions, 'store' | 'metrics' | 'clock' | 'logger' | 'sliceWork'>;
  readonly core: RawNode;
  readonly state: ReplicatedState;
  readonly workload?: Workload;
  applied: AppliedMark;
}

/** Hashes the state between two entries, when a command in the log asks for it. */
export interface HashTrigger {
  onCommand(index: number, command: HashState): void;
  /** Called after each entry, before the next one is applied. */
  onApplied(mark: AppliedMark): void;
}

/** The work of one slice, in the units of `Slice`. */
const SLICE_WORK = 4000;

/** An entry whose commands have paused. */
interface Unfinished {
  readonly steps: Generator<Uint8Array, AppliedEntry>;
  /** The state for readers. Undefined if an earlier process has begun the entry. */
  readonly held: HeldState | undefined;
}

/**
 * Applies committed entries, which are durable on a majority, and answers the proposals that wait for them.
 *
 * One call does one slice of work, so an entry may take many calls. Until the last one, the applied index stays before
 * the entry, and the mark carries its progress. The writes so far go to the disk with that mark, so they need little
 * memory, and a restart continues from there. Readers get the state as it was held at the first pause.
 */
export class Applier {
  private readonly slice: Slice = { workLeft: 0 };
  private unfinished: Unfinished | undefined;

  constructor(
    private readonly context: ApplyContext,
    private readonly proposals?: PendingProposals,
    /** Called after an entry that may have changed the members or the change records. */
    private readonly onRecords?: (view: StateView) => void,
    private readonly hashing?: HashTrigger,
  ) {}

  /** The newest state in which no command is half applied. Undefined until an entry of an earlier process is finished. */
  get wholeView(): StateView | undefined {
    const { applied, options } = this.context;
    return applied.progress === undefined ? options.store.view() : this.unfinished?.held?.view;
  }

  /** Applies contiguous entries until the slice is used up. The first is the one after the applied index. */
  apply(entries: readonly Entry[]): AppliedMark {
    const { store, metrics, clock, sliceWork = SLICE_WORK } = this.context.options;
    const startedMs = clock();
    const txn = store.beginApply();
    const before = this.context.applied;
    let mark = before;
    this.slice.workLeft = sliceWork;
    for (const entry of entries) {
      const next = { index: entry.index, term: entry.term, confState: mark.confState, configIndex: mark.configIndex };
      if (entry.entryType === EntryType.NORMAL) {
        const progress = this.applyNormal(txn, entry, next, mark.progress);
        mark = progress === undefined ? next : { ...mark, progress };
        if (progress !== undefined) break;
      } else mark = this.applyConfChange(txn, entry, mark.confState);
      this.hashing?.onApplied(mark);
      // The end of a long entry ends the slice too, so that a snapshot finds a whole state between two such entries.
      if (this.slice.workLeft <= 0 || before.progress !== undefined) break;
    }
    const elapsedMs = clock() - startedMs;
    metrics.entriesApplied(elapsedMs, mark.index - before.index);
    this.context.workload?.applied(elapsedMs);
    this.context.applied = mark;
    return mark;
  }

  /** Forgets the unfinished entry, if any: it is complete, or a snapshot has replaced the state. */
  endEntry(): void {
    this.unfinished?.held?.release();
    this.unfinished = undefined;
  }

  /** Returns the progress if the entry pauses. @param begun the progress of its last pause */
  private applyNormal(txn: StateTxn, entry: Entry, at: AppliedMark, begun?: Uint8Array): Uint8Array | undefined {
    const { metrics, clock, store } = this.context.options;
    if (entry.data.length === 0) return undefined;
    const steps = this.unfinished?.steps ?? this.context.state.apply(txn, at, entry.data, this.slice, begun);
    const step = steps.next();
    if (!step.done) {
      this.unfinished ??= { steps, held: begun === undefined ? store.hold() : undefined };
      return step.value;
    }
    this.endEntry();
    const { outcomes, control } = step.value;
    if (control !== undefined) this.onRecords?.(txn);
    if (control?.$case === 'hashState') this.hashing?.onCommand(entry.index, control.value);
    const startedMs = this.proposals?.resolveEach(entry.context, (i) => answerOf(outcomes[i] as SessionOutcome));
    if (startedMs !== undefined && control === undefined) metrics.proposalApplied(clock() - startedMs, outcomes.length);
    return undefined;
  }

  /** Puts a new configuration into effect. Every replica skips an invalid change in the same way. */
  private applyConfChange(txn: StateTxn, entry: Entry, before: ConfState): AppliedMark {
    const { index, term } = entry;
    const change = decodeConfChange(entry);
    const applied = { index, term, change, context: membershipContext(change.context), before };
    try {
      const after = this.context.core.applyConfChange(change);
      applyMembership(txn, { ...applied, after });
      recordConfiguration(txn, { ...applied, after });
      this.context.applied = { index, term, confState: after, configIndex: index };
      this.onRecords?.(txn);
      return this.context.applied;
    } catch (thrown) {
      if (!(thrown instanceof RaftError) || thrown.kind !== 'conf-change') throw thrown;
      this.context.options.logger.warn('a configuration change is not applicable', { index, reason: thrown.message });
      recordConfiguration(txn, { ...applied, after: undefined });
      return { index, term, confState: before, configIndex: index };
    }
  }
}

function answerOf(outcome: SessionOutcome): ProposalResult | RaftctlError {
  if ('result' in outcome) return outcome;
  const hint = 'after a restart, use a new client id or continue after the highest sequence used';
  return 'reused' in outcome
    ? new RaftctlError('E_SESSION_REUSED', outcome.reused, { hint })
    : new RaftctlError('E_SESSION_EXPIRED', outcome.expired, { changed: 'unknown', hint });
}

/** Invalid bytes count as an empty context, so that every replica continues in the same way. */
function membershipContext(bytes: Uint8Array): MembershipContext {
  try {
    return MembershipContext.decode(bytes);
  } catch {
    return MembershipContext.create();
  }
}

/** Bytes of entries that are applied in one transaction. */
const pageBytes = 4 * 1024 * 1024;

/**
 * Applies the whole log of a stopped node as if it were committed. An interrupted run can be resumed.
 * @throws whatever the state machine throws
 */
export async function applyWholeLog(store: LogStore, stateMachine: StateMachine, logger: Logger): Promise<AppliedMark> {
  const { nodeId } = store.identity;
  const core = newCore({ id: nodeId, config: defaultNodeConfig, random: () => 0, logger }, store, store.applied.index);
  const options = { store, metrics: noMetrics, clock: () => 0, logger };
  const context = { options, core, state: new ReplicatedState(stateMachine, SESSIONS_MAX), applied: store.applied };
  const applier = new Applier(context);
  const { hardState } = store.initialState();
  const last = store.lastIndex();
  while (context.applied.index < last) {
    const next = context.applied.index + 1;
    const applied = applier.apply(store.entries(next, last + 1, pageBytes, { kind: 'empty', canAsync: false }));
    const commit = Math.max(hardState.commit, applied.index);
    await store.write({ entries: [], applied, hardState: { ...hardState, commit } });
    if (applied.progress !== undefined) await store.settled();
  }
  await store.settled();
  return context.applied;
}
