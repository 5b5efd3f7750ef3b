import { EventType } from '../gen/raftctl/v1/history.js';
import { SpaceLevel } from '../gen/raftctl/v1/member.js';
import type { NodeContext } from './context.js';
import { EventRate } from './event-rate.js';
import type { HistoryRecording } from './history/recording.js';
import { eventsAfter } from './state/history-records.js';

const MINUTE_MS = 60_000;

/** Stable words of the history for what it says of a node's disk. */
const causes: Record<SpaceLevel, string> = {
  [SpaceLevel.UNSPECIFIED]: '',
  [SpaceLevel.AMPLE]: 'space-ample',
  [SpaceLevel.LOW]: 'space-low',
  [SpaceLevel.FULL]: 'space-full',
};

const words: Record<SpaceLevel, string> = {
  [SpaceLevel.UNSPECIFIED]: '',
  [SpaceLevel.AMPLE]: 'has room again',
  [SpaceLevel.LOW]: 'has less room than its reserve',
  [SpaceLevel.FULL]: 'is all but full',
};

/** Tells the peers how much room the disk has, and writes down, where this node leads, whose disk is at which level. */
export class SpaceAlarms {
  /** Term whose leader this node is with `recorded` read from the history. */
  private term = 0;
  private recorded = new Map<number, SpaceLevel>();
  private readonly rates = new Map<number, EventRate>();

  constructor(
    private readonly context: NodeContext,
    private readonly recording: HistoryRecording,
  ) {}

  onTick(): void {
    const { context } = this;
    if (context.space.look()) context.options.transport.announceIntent();
    if (context.isLeader && !context.stopping) this.record();
  }

  /** Whose disk is at another level than the history says. The entry of a leader whose own disk is all but full waits. */
  private record(): void {
    const { context } = this;
    const { options, core, applied, space } = context;
    if (space.level === SpaceLevel.FULL || applied.term !== core.raft.term) return;
    if (this.term !== core.raft.term) {
      this.term = core.raft.term;
      this.recorded = this.remembered();
    }
    const own = { id: options.id, space: space.level };
    for (const { id, space: level = SpaceLevel.UNSPECIFIED } of [own, ...options.transport.links()]) {
      if (level === SpaceLevel.UNSPECIFIED || level === (this.recorded.get(id) ?? SpaceLevel.AMPLE)) continue;
      if (!this.rateOf(id).take(context.ticks)) continue;
      this.recorded.set(id, level);
      const text = `the disk of node ${id} ${words[level]}`;
      this.recording.record({ type: EventType.ALARM, node: id, cause: causes[level], text });
    }
  }

  private rateOf(id: number): EventRate {
    const { tickMs } = this.context.options.config;
    const rate = this.rates.get(id) ?? new EventRate(Math.ceil(MINUTE_MS / tickMs));
    this.rates.set(id, rate);
    return rate;
  }

  private remembered(): Map<number, SpaceLevel> {
    const levels = new Map<number, SpaceLevel>();
    for (const { node, cause } of eventsAfter(this.context.options.store.beginApply(), 0, [EventType.ALARM])) {
      for (const level of [SpaceLevel.AMPLE, SpaceLevel.LOW, SpaceLevel.FULL]) {
        if (causes[level] === cause) levels.set(node, level);
      }
    }
    return levels;
  }
}
