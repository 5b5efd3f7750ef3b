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
import type { AppliedMark, LogStore, StateMachine, StateTxn, StateView } from '../ports.js';
import { recordConfiguration } from '../state/change-records.js';
import { applyMembership } from '../state/member-records.js';
import { ReplicatedState } from '../state/replicated-state.js';
import { SESSIONS_MAX, type SessionOutcome } from '../state/sessions.js';
import { newCore } from './core.js';
import type { PendingProposals } from './proposals.js';

/** The part of `NodeContext` that applying needs. A stopped node has no more than this. */
interface ApplyContext {
  readonly options: Pick<NodeOptions, 'store' | 'metrics' | 'clock' | 'logger'>;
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

/** Applies committed entries, which are durable on a majority, and answers the proposals that wait for them. */
export class Applier {
  constructor(
    private readonly context: ApplyContext,
    private readonly proposals?: PendingProposals,
    /** Called after an entry that may have changed the members or the change records. */
    private readonly onRecords?: (view: StateView) => void,
    private readonly hashing?: HashTrigger,
  ) {}

  /** Applies contiguous entries and returns the new applied mark. */
  apply(entries: readonly Entry[]): AppliedMark {
    const { store, metrics, clock } = this.context.options;
    const startedMs = clock();
    const txn = store.beginApply();
    let mark = this.context.applied;
    for (const entry of entries) {
      mark = { index: entry.index, term: entry.term, confState: mark.confState, configIndex: mark.configIndex };
      if (entry.entryType === EntryType.NORMAL) this.applyNormal(txn, entry, mark);
      else mark = this.applyConfChange(txn, entry, mark.confState);
      this.hashing?.onApplied(mark);
    }
    const elapsedMs = clock() - startedMs;
    metrics.entriesApplied(elapsedMs, entries.length);
    this.context.workload?.applied(elapsedMs);
    this.context.applied = mark;
    return mark;
  }

  private applyNormal(txn: StateTxn, entry: Entry, at: AppliedMark): void {
    const { metrics, clock } = this.context.options;
    if (entry.data.length === 0) return;
    const { outcomes, control } = this.context.state.apply(txn, at, entry.data);
    if (control !== undefined) this.onRecords?.(txn);
    if (control?.$case === 'hashState') this.hashing?.onCommand(entry.index, control.value);
    const startedMs = this.proposals?.resolveEach(entry.context, (i) => answerOf(outcomes[i] as SessionOutcome));
    if (startedMs !== undefined && control === undefined) metrics.proposalApplied(clock() - startedMs, outcomes.length);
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
  }
  await store.settled();
  return context.applied;
}
