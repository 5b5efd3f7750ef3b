import { Entry, EntryType } from '../gen/raft/v1/raft.js';
import { type LogStatus, type NodeStatus, Role } from '../gen/raftctl/v1/cluster.js';
import type { TermRun } from '../gen/raftctl/v1/log.js';
import { decodeConfChange, stringifyConfChange } from '../raft/conf-change.js';
import type { DescribedEntry } from './api.js';
import type { MembershipChanges } from './changes/changes.js';
import type { NodeContext } from './context.js';
import type { PeerProgresses, SnapshotTransfers } from './health/peer-progress.js';
import type { RunningCalls } from './health/workload.js';
import type { Candidacy } from './leadership/candidacy.js';
import type { Fencing } from './members/identity.js';
import type { LogStore } from './ports.js';
import type { ReplicatedState } from './state/replicated-state.js';

const roles = {
  follower: Role.FOLLOWER,
  candidate: Role.CANDIDATE,
  'pre-candidate': Role.PRE_CANDIDATE,
  leader: Role.LEADER,
} as const;

/** Voters that left which a status names; the list of the members has all. */
const removedShownMax = 16;

/** A node's own view of itself and its cluster; needs neither a leader nor a quorum. */
export class NodeReport {
  private readonly startedMs: number;

  constructor(
    private readonly context: NodeContext,
    private readonly progresses: PeerProgresses,
    private readonly transfers: SnapshotTransfers,
    private readonly changes: MembershipChanges,
    private readonly candidacy: Candidacy,
    private readonly calls: RunningCalls,
    private readonly fencing: Fencing,
  ) {
    this.startedMs = context.options.clock();
  }

  status(): NodeStatus {
    const { context } = this;
    const { store, config, transport, clock, id, name, address, version, stateMachine } = context.options;
    const core = context.core.status();
    const now = clock();
    return {
      id,
      name: context.memberById(id)?.name || name,
      address: context.memberById(id)?.address || address,
      saysAddress: (context.memberById(id)?.address ?? address) === address ? undefined : address,
      clusterId: store.identity.clusterId,
      clusterName: store.bootstrapSpec?.name ?? '',
      incarnation: store.identity.incarnation,
      version,
      stateMachine: stateMachine.name,
      role: this.role(),
      hardState: { ...core.hs },
      leader: this.leader(),
      configIndex: context.applied.configIndex,
      confState: context.applied.confState,
      members: [...context.members],
      log: logStatus(context),
      progress: this.progresses.describe(core.progress, config.inflightMessagesMax, store.firstIndex(), this.transfers),
      transferee: context.core.raft.leadTransferee,
      uptimeMs: Math.round(now - this.startedMs),
      leaderForMs: context.leaderSinceMs === undefined ? 0 : Math.round(now - context.leaderSinceMs),
      storage: store.status(),
      links: transport.links().map((link) => ({
        ...link,
        lastSeenMs: link.lastSeenMs === undefined ? undefined : Math.round(link.lastSeenMs),
      })),
      snapshots: [...store.snapshots.list()],
      runningChange: this.changes.running?.id ?? '',
      change: this.changes.running,
      electionTimeoutMs: config.electionTicks * config.tickMs,
      heartbeatIntervalMs: config.heartbeatTicks * config.tickMs,
      drained: store.settings.drained,
      electionsPaused: store.settings.electionsPaused,
      cooldownMs: this.candidacy.cooldownMs,
      wallClockMs: context.options.wallClock(),
      callsWaiting: this.calls.count,
      load: context.workload.report(),
      space: context.space.report(),
      certificateEndsMs: context.options.certificate?.endsMs,
      instance: store.identity.instance,
      removed: context.removed.slice(0, removedShownMax),
      supersededBy: context.supersededBy,
      laterNodes: this.fencing.laterNodes(),
      lost: context.lost,
      ...context.options.credentials?.(),
    };
  }

  /** Whether it is a member of its cluster and knows a leader; costs next to nothing, unlike the whole status. */
  isServing(): boolean {
    return this.leader() !== 0 && this.role() !== Role.NONE;
  }

  private leader(): number {
    const { supersededBy, lost, core } = this.context;
    return supersededBy === undefined && lost === undefined ? core.raft.leaderId : 0;
  }

  private role(): Role {
    const { id } = this.context.options;
    if (this.context.supersededBy !== undefined) return Role.NONE;
    const { voters, votersOutgoing, learners, learnersNext } = this.context.applied.confState;
    if (voters.includes(id) || votersOutgoing.includes(id)) return roles[this.context.core.raft.role];
    return learners.includes(id) || learnersNext.includes(id) ? Role.LEARNER : Role.NONE;
  }
}

/** The log as it stands: what is stored, committed, applied and flushed. */
export function logStatus(context: NodeContext): LogStatus {
  const { store } = context.options;
  const { raftLog } = context.core.raft;
  const last = raftLog.lastIndex();
  return {
    first: store.firstIndex(),
    last,
    lastTerm: raftLog.lastTerm(),
    commit: raftLog.committed,
    applied: context.applied.index,
    persisted: raftLog.persisted,
    bytes: store.logBytes,
  };
}

const pageBytes = 256 * 1024;

/** Entries of the stored log with what people want to know of them; read in pages, so that a long log costs little memory. */
export function* describeEntries(
  context: NodeContext,
  state: ReplicatedState,
  from: number,
  to: number,
  limit: number,
): Iterable<DescribedEntry> {
  const { store } = context.options;
  let left = limit === 0 ? Number.MAX_SAFE_INTEGER : limit;
  let next = from === 0 ? store.firstIndex() : Math.max(from, store.firstIndex());
  while (left > 0) {
    // Looked up each time: the log grows, and is compacted, while it is read.
    next = Math.max(next, store.firstIndex());
    const end = Math.min(to === 0 ? store.lastIndex() : to, store.lastIndex());
    if (next > end) return;
    for (const entry of store.entries(next, end + 1, pageBytes, { kind: 'empty', canAsync: false })) {
      yield {
        entry,
        committed: entry.index <= context.core.raft.raftLog.committed,
        summary: summarize(entry, state),
        size: Entry.encode(entry).finish().length,
      };
      next = entry.index + 1;
      if (--left === 0) return;
    }
  }
}

/** An entry in a few words. */
export function summarize(entry: Entry, state: ReplicatedState): string {
  if (entry.entryType === EntryType.NORMAL) return state.describe(entry.data);
  const { changes } = decodeConfChange(entry);
  return changes.length === 0 ? 'leave joint' : `change members: ${stringifyConfChange(changes)}`;
}

/** Runs of equal terms in the stored log, ascending; found by bisection, since terms never go down. */
export function termRuns(store: LogStore): TermRun[] {
  const runs: TermRun[] = [];
  let first = store.firstIndex();
  const last = store.lastIndex();
  while (first <= last) {
    const term = store.term(first);
    let low = first;
    let high = last;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (store.term(middle) === term) low = middle;
      else high = middle - 1;
    }
    runs.push({ term, first, last: low });
    first = low + 1;
  }
  return runs;
}
