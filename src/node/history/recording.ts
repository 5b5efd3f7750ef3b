import { counted, formatDuration } from '../../base/words.js';
import { type Message, MessageType } from '../../gen/raft/v1/raft.js';
import type { SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import { EventType, HistoryEvent } from '../../gen/raftctl/v1/history.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { configuredIds } from '../../raft/conf-change.js';
import { EMPTY } from '../../raft/messages.js';
import type { SoftState } from '../../raft/raft.js';
import type { NodeContext } from '../context.js';
import { dropReason } from '../loop/core.js';
import { encodeCommands } from '../loop/proposals.js';
import { controlProposal } from '../state/control-commands.js';
import { eventsAfter, type NewEvent } from '../state/history-records.js';
import { EventRate, PeerReach } from './peer-reach.js';

/** The history's stable cause and its text for each disk level. */
const spaceEvents = new Map<SpaceLevel | undefined, { cause: string; text: string }>([
  [SpaceLevel.AMPLE, { cause: 'space-ample', text: 'has enough space again' }],
  [SpaceLevel.LOW, { cause: 'space-low', text: 'has less free space than its reserve' }],
  [SpaceLevel.FULL, { cause: 'space-full', text: 'is almost full' }],
]);

/**
 * Records what the leader observes: its election, unreachable peers, disk levels and snapshot transfers. This is best
 * effort: each event is proposed once, and nothing waits for it.
 */
export class HistoryRecording {
  /** The last leader that this process knew, or 0, and when it was last heard. */
  private lastLeader = 0;
  private heardMs = 0;
  /** The term in which the leader asked this node to take over. */
  private askedInTerm = 0;
  /** An election that this node has won but not recorded yet. */
  private won: Omit<NewEvent, 'type'> | undefined;
  /** Set while this node leads, from the time when it records its election. */
  private reach: PeerReach | undefined;
  /** The cause of each node's last disk event. */
  private spaceCauses = new Map<number, string>();
  private readonly spaceRates = new Map<number, EventRate>();
  private readonly snapshotRates = new Map<number, EventRate>();
  private readonly minuteTicks: number;

  constructor(private readonly context: NodeContext) {
    this.minuteTicks = Math.ceil(60_000 / context.options.config.tickMs);
  }

  onMessages(messages: readonly Message[]): void {
    const { core, options } = this.context;
    if (!messages.some(({ from }) => from === core.raft.leaderId)) return;
    this.heardMs = options.clock();
    const asked = messages.find(({ msgType, term }) => msgType === MessageType.TIMEOUT_NOW && term === core.raft.term);
    if (asked !== undefined && core.raft.campaigns) this.askedInTerm = asked.term;
  }

  onSoftState(before: SoftState, now: SoftState): void {
    const { options, core } = this.context;
    if (now.raftState !== 'leader') {
      this.won = undefined;
      this.reach = undefined;
      this.snapshotRates.clear();
    } else if (before.raftState !== 'leader') {
      const { term, electedBy } = core.raft;
      this.won = { ...this.whyElected(), term, atMs: this.context.clusterTimeMs(), votes: [...electedBy] };
    }
    if (now.leaderId !== 0) this.lastLeader = now.leaderId;
    if (now.leaderId !== 0 || before.raftState === 'leader') this.heardMs = options.clock();
  }

  /** Starts recording once a new leader has applied an entry of its term, and so knows the whole history. */
  afterTurn(): void {
    const { won, context } = this;
    if (won === undefined || context.applied.term !== won.term) return;
    this.won = undefined;
    const { config, id } = context.options;
    const lost = [...this.lastCauses(EventType.HEALTH)].flatMap(([node, cause]) =>
      cause === 'unreachable' ? node : [],
    );
    this.reach = new PeerReach({ election: config.electionTicks, minute: this.minuteTicks }, new Set(lost));
    this.spaceCauses = this.lastCauses(EventType.ALARM);
    this.record({ ...won, type: EventType.LEADER, node: id });
  }

  onTick(): void {
    if (this.reach === undefined) return;
    if (!this.context.space.isFull) this.recordSpace();
    this.recordReach(this.reach);
  }

  onSnapshotSent(to: number, { index, bytes }: SnapshotInfo, failure: string | undefined): void {
    if (!this.context.isLeader || !this.isWithinRate(this.snapshotRates, to)) return;
    const outcome = failure === undefined ? `was sent to node ${to}` : `did not reach node ${to}: ${failure}`;
    const text = `the snapshot of index ${index} (${bytes} bytes) ${outcome}`;
    this.record({ type: EventType.SNAPSHOT, node: to, cause: failure === undefined ? 'sent' : 'failed', text });
  }

  private recordReach(reach: PeerReach): void {
    const { context } = this;
    const configured = configuredIds(context.applied.confState);
    const { tickMs } = context.options.config;
    const links = context.options.transport
      .links()
      .filter(({ id }) => configured.has(id))
      .map(({ id, connected, lastSeenMs = 0 }) => ({ id, connected, silentTicks: Math.round(lastSeenMs / tickMs) }));
    for (const { id, reachable, ticks, hidden } of reach.look(context.ticks, links)) {
      const duration = ticks === undefined ? '' : formatDuration(ticks * tickMs);
      const error = context.linkTo(id)?.error;
      const earlier = hidden === 0 ? '' : `; it had ${counted(hidden, 'more outage')} since its last event`;
      const state = reachable
        ? `node ${id} is reachable again${duration && `, after ${duration}`}`
        : `node ${id} has been unreachable for ${duration}${error ? `: ${error}` : ''}`;
      this.record({
        type: EventType.HEALTH,
        node: id,
        cause: reachable ? 'reachable' : 'unreachable',
        text: state + earlier,
      });
    }
  }

  private recordSpace(): void {
    const { options, space } = this.context;
    for (const { id, space: level } of [{ id: options.id, space: space.level }, ...options.transport.links()]) {
      const { cause, text } = spaceEvents.get(level) ?? {};
      if (cause === undefined || cause === (this.spaceCauses.get(id) ?? 'space-ample')) continue;
      if (!this.isWithinRate(this.spaceRates, id)) continue;
      this.spaceCauses.set(id, cause);
      this.record({ type: EventType.ALARM, node: id, cause, text: `the disk of node ${id} ${text}` });
    }
  }

  private whyElected(): Pick<HistoryEvent, 'cause' | 'text'> {
    const { id, clock } = this.context.options;
    if (this.askedInTerm > 0 && this.context.core.raft.term === this.askedInTerm + 1) {
      return { cause: 'transferred', text: `node ${id} took over from node ${this.lastLeader}` };
    }
    if (this.lastLeader === 0) {
      return { cause: 'started', text: `node ${id} was elected (first leader since it started)` };
    }
    const why = this.lastLeader === id ? 'there was no leader' : `node ${this.lastLeader} was silent`;
    return { cause: 'elected', text: `node ${id} was elected: ${why} for ${formatDuration(clock() - this.heardMs)}` };
  }

  /** The cause of the last event of this type, by node. */
  private lastCauses(type: EventType): Map<number, string> {
    const events = eventsAfter(this.context.options.store.view(), 0, [type]);
    return new Map(Array.from(events, ({ node, cause }) => [node, cause]));
  }

  private isWithinRate(rates: Map<number, EventRate>, id: number): boolean {
    const rate = rates.get(id) ?? new EventRate(this.minuteTicks);
    rates.set(id, rate);
    return rate.take(this.context.ticks);
  }

  private record(fields: NewEvent): void {
    const { core, options, stopping, isLeader, wake } = this.context;
    if (stopping || !isLeader) return;
    const event = HistoryEvent.create({ atMs: this.context.clusterTimeMs(), term: core.raft.term, ...fields });
    const data = encodeCommands([controlProposal({ $case: 'recordEvent', value: { event } })]);
    const reason = dropReason(() => core.propose(EMPTY, data));
    if (reason === undefined) wake();
    else options.logger.debug('an event was not recorded', { text: event.text, reason });
  }
}
