import { majority } from '../../base/majority.js';
import { formatDuration, nodeList } from '../../base/words.js';
import type { CatchUp, ChangeRecord } from '../../gen/raftctl/v1/member.js';
import { sparesOf, wayOf } from '../../planning/members/index.js';
import type { NodeContext } from '../context.js';
import type { LinkStatus } from '../ports.js';

/** Interval between two samples of a node's rate. */
const SAMPLE_MS = 500;
/** This many snapshot transfers may fail without getting further. After that, the stall timeout applies to them. */
const FAILED_TRANSFERS_MAX = 3;

/** The progress of one node. */
interface Tracked {
  /** The last log index when the current round began. The round ends when the node reaches it. */
  roundEnd: number;
  roundBeganAtMs: number;
  lastRoundMs?: number;
  rounds: number;
  /** Match index plus snapshot bytes sent. It falls when a transfer fails. */
  reached: number;
  /** The highest `reached` at this match index, and the transfers that have failed since. */
  furthest: { readonly match: number; readonly reached: number; readonly atMs: number; failedAtMs: number[] };
  /** The most snapshot bytes written since `reached` changed, so that failed attempts do not count as progress. */
  writtenBytes: number;
  movedAtMs: number;
  sample: { readonly lag: number; readonly atMs: number };
  rate: number;
}

/**
 * Decides when learners are ready for promotion (Thesis §4.2.1). Replication is measured in rounds, each covering what
 * was written during the previous one. A node is ready if it answers, is replicating within the lag limit, and its
 * last round took less than an election timeout.
 */
export class CatchUpWatch {
  private readonly tracked = new Map<number, Tracked>();
  /** All of these must be ready. */
  private readonly required: readonly number[];
  /** A majority of these must be ready, unless the list is empty. */
  private readonly voters: readonly number[] = [];
  /** New members. They are reported even if the change does not wait for them. */
  private readonly added: readonly number[] = [];

  constructor(
    private readonly context: NodeContext,
    private readonly record: ChangeRecord,
    /** True once the target configuration is in force, and the change waits only for the spares that it keeps. */
    readonly isForSpares: boolean,
  ) {
    if (isForSpares) {
      this.required = sparesOf(record);
      return;
    }
    const { catchUp, learnersFirst } = wayOf(record);
    const accepted = record.request?.acceptRisks ?? [];
    const exempt = accepted.includes('learner-ready') ? (record.from?.learners ?? []) : [];
    this.required = catchUp.filter((id) => !exempt.includes(id));
    this.voters = accepted.includes('incoming-quorum-live') ? [] : (record.to?.voters ?? []);
    this.added = learnersFirst.flatMap(({ changes }) => changes.map(({ nodeId }) => nodeId));
  }

  /** Measures all nodes; `behind` are those that the change waits for. Call it often: rounds end only here. */
  poll(): { all: CatchUp[]; behind: CatchUp[] } {
    const { required, voters, added } = this;
    const nodes = this.measureAll();
    const lateVoters = nodes.filter(({ id, ready }) => !ready && voters.includes(id));
    const down = lateVoters.filter(({ id }) => !this.context.linkTo(id)?.connected);
    const connected = lateVoters.filter((node) => !down.includes(node));
    const awaited = this.hasMajorityWithout(lateVoters) ? [] : [...connected, ...this.needed(down)];
    for (const node of nodes) node.required = required.includes(node.id) || awaited.includes(node);
    const all = nodes.filter((node) => node.required || added.includes(node.id));
    return { all, behind: all.filter((node) => node.required && !node.ready) };
  }

  /** Starts the stall timeout again. The time on standby must not count against a spare at its promotion. */
  restartStall(): void {
    for (const node of this.tracked.values()) node.movedAtMs = this.context.options.clock();
  }

  /** Why the change should fail: a needed node has stalled, or is too slow. Undefined to keep waiting. */
  failure(): string | undefined {
    const { options, applied, electionTimeoutMs } = this.context;
    const { stallMs = options.config.catchUpStallMs, maxRounds = Number.POSITIVE_INFINITY } = this.record.request ?? {};
    const late = this.measureAll().filter(({ ready }) => !ready);
    const now = options.clock();
    const keepsFailing = (id: number) => failingMs(this.tracked.get(id)) > stallMs;
    const isStalled = ({ id }: CatchUp) => now - (this.tracked.get(id)?.movedAtMs ?? now) > stallMs || keepsFailing(id);
    const isSlow = ({ rounds = 0, roundMs = 0 }: CatchUp) => rounds >= maxRounds && roundMs >= electionTimeoutMs;
    const failing = this.needed(late.filter((node) => isStalled(node) || isSlow(node)));
    const stalled = failing.filter(isStalled);
    const ids = (stalled.length > 0 ? stalled : failing).map(({ id }) => id);
    if (ids.length === 0) return undefined;
    const causeOf = (node: CatchUp) =>
      keepsFailing(node.id) ? noSnapshot : stallCause(node, this.context.linkTo(node.id));
    const causes = stalled.map((node) => `node ${node.id}: ${causeOf(node)}`);
    const [has, is, it] = ids.length === 1 ? ['has', 'is', 'it'] : ['have', 'are', 'they'];
    const why =
      stalled.length > 0
        ? `${has} made no progress for ${formatDuration(stallMs)} (${causes.join('; ')})`
        : `${is} not ready after ${failing[0]?.rounds} rounds of catching up, the last one of ${failing[0]?.roundMs} ms: ${it} cannot keep up with the writes`;
    const consequence = ids.every((id) => applied.confState.learners.includes(id))
      ? `${ids.length === 1 ? 'it stays a learner and does' : 'they stay learners and do'} not vote`
      : 'the voters stay as they are';
    return `${nodeList(ids)} ${why}; ${consequence}`;
  }

  /** The nodes of a group that the change cannot do without, if it gives up on the whole group. */
  private needed(group: readonly CatchUp[]): CatchUp[] {
    const { required, voters } = this;
    const oldVoters = group.filter(({ id }) => voters.includes(id) && !required.includes(id));
    const neededVoters = this.hasMajorityWithout(oldVoters) ? [] : oldVoters;
    return group.filter((node) => required.includes(node.id) || neededVoters.includes(node));
  }

  private hasMajorityWithout(missingVoters: readonly CatchUp[]): boolean {
    return this.voters.length - missingVoters.length >= majority(this.voters.length);
  }

  private measureAll(): CatchUp[] {
    const ids = new Set([...this.required, ...this.added, ...this.voters]);
    ids.delete(this.context.options.id);
    return [...ids].sort((a, b) => a - b).map((id) => this.measure(id));
  }

  private measure(id: number): CatchUp {
    const { core, options, snapshotTransfers, electionTimeoutMs } = this.context;
    const now = options.clock();
    const { matched: match = 0, state = 'unknown', nextIdx = 0 } = core.raft.tracker.get(id) ?? {};
    const lag = Math.max(0, core.raft.raftLog.committed - match);
    const transfer = snapshotTransfers.get(id);
    const round = { roundEnd: core.raft.raftLog.lastIndex(), roundBeganAtMs: now };
    let node: Tracked = this.tracked.get(id) ?? {
      ...round,
      rounds: 0,
      reached: 0,
      furthest: { match, reached: 0, atMs: now, failedAtMs: [] },
      writtenBytes: 0,
      movedAtMs: now,
      sample: { lag, atMs: now },
      rate: 0,
    };
    if (match >= node.roundEnd) {
      node = { ...node, ...round, rounds: node.rounds + 1, lastRoundMs: now - node.roundBeganAtMs };
    }
    const reached = match + (transfer?.sent ?? 0);
    const { connected: isConnected = false, lastSeenMs = 0 } = this.context.linkTo(id) ?? {};
    if (match !== node.furthest.match || reached > node.furthest.reached)
      node.furthest = { match, reached, atMs: now, failedAtMs: [] };
    else if (reached < node.reached) node.furthest.failedAtMs.push(now);
    const isUnstarted = node.furthest.reached === 0 && this.required.includes(id) && !isConnected;
    // A failed transfer restarts the stall timeout only if the next one can begin.
    const hasMoved = reached > node.reached || (reached < node.reached && isConnected);
    if (hasMoved || (isUnstarted && this.record.request?.waitForStart))
      node = { ...node, writtenBytes: 0, movedAtMs: now };
    node.reached = reached;
    const awaitsFile = isConnected && state === 'probe' && nextIdx < options.store.firstIndex();
    const { writtenBytes } = options.store.snapshots;
    if (awaitsFile && writtenBytes > node.writtenBytes) node = { ...node, writtenBytes, movedAtMs: now };
    if (now - node.sample.atMs >= SAMPLE_MS) {
      node.rate = Math.max(0, ((node.sample.lag - lag) * 1000) / (now - node.sample.atMs));
      node.sample = { lag, atMs: now };
    }
    this.tracked.set(id, node);
    const { rate, rounds, lastRoundMs } = node;
    const isQuick = lastRoundMs !== undefined && Math.max(lastRoundMs, now - node.roundBeganAtMs) < electionTimeoutMs;
    const maxLag = this.record.request?.maxLag || options.config.maxLagEntries;
    // Without writes, rounds end at once, even for a frozen node.
    const answers = isConnected && lastSeenMs < electionTimeoutMs;
    const ready = answers && state === 'replicate' && lag <= maxLag && isQuick;
    // A ready node must not count as stalled just because the cluster is idle.
    if (ready) node.movedAtMs = now;
    return {
      id,
      match,
      lag,
      state,
      rate,
      etaMs: lag === 0 ? 0 : rate > 0 ? Math.round((lag / rate) * 1000) : undefined,
      snapshotBytesWritten: awaitsFile ? writtenBytes : undefined,
      snapshotBytesSent: transfer?.sent,
      snapshotBytesTotal: transfer?.total,
      rounds,
      roundMs: lastRoundMs && Math.round(lastRoundMs),
      ready,
    };
  }
}

/** For how long the snapshot transfers to a node have kept failing. A transfer that is still running does not count. */
function failingMs(node: Tracked | undefined): number {
  const { atMs = 0, failedAtMs = [] } = node?.furthest ?? {};
  return failedAtMs.length > FAILED_TRANSFERS_MAX ? failedAtMs.at(-1)! - atMs : 0;
}

const noSnapshot = 'it has not got its snapshot: see the log of the leader';

function stallCause(node: CatchUp, link: LinkStatus | undefined): string {
  if (!link?.connected) return link?.error || 'not connected';
  if (node.snapshotBytesWritten !== undefined) return noSnapshot;
  if (node.state === 'probe') return 'it does not respond to appends';
  if (node.state !== 'snapshot') return `it stopped acknowledging, ${node.lag} entries behind`;
  if (node.snapshotBytesTotal === undefined) return 'it has not acknowledged the snapshot';
  return `its snapshot is stalled at ${node.snapshotBytesSent} of ${node.snapshotBytesTotal} bytes`;
}
