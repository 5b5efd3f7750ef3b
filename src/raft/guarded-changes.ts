/**
 * `Config.guardConfChanges`. The leader writes its configuration into each change, as the change's `base`. The result
 * then depends on the entry alone, so a node may apply it twice, or without knowing the first members.
 */
import { ConfChange, type ConfChangeV2, type ConfState, type Entry, EntryType } from '../gen/raft/v1/raft.js';
import { type ChangedConfiguration, Changer, replay } from './changer.js';
import { confStateEqual, decodeConfChange, encodeConfChange, stringifyConfChange } from './conf-change.js';
import { FatalRaftError } from './errors.js';
import { isConfChangeEntry } from './messages.js';
import type { Configuration } from './tracker/configuration.js';
import type { MapChange } from './tracker/progress-tracker.js';

/** The data of a configuration entry with this base. */
export function withBase(entry: Entry, base: ConfState | undefined): Uint8Array {
  const change = entry.entryType === EntryType.CONF_CHANGE ? ConfChange.decode(entry.data) : decodeConfChange(entry);
  return encodeConfChange({ ...change, base }).data;
}

/** Applies a change to its base, or to `current` if it has none. @throws RaftError of kind `conf-change` */
export function applyToBase(current: Configuration, change: ConfChangeV2): ChangedConfiguration {
  const { base } = change;
  if (base === undefined || confStateEqual(base, current.toConfState())) {
    return new Changer({ conf: current }).apply(change);
  }
  const conf = resultOf(base, change);
  const [before, after] = [current.members(), conf.members()];
  const changes: MapChange[] = [];
  for (const id of before) if (!after.has(id)) changes.push({ id, type: 'remove' });
  for (const id of after) if (!before.has(id)) changes.push({ id, type: 'add' });
  return { conf, changes };
}

/** @throws RaftError of kind `conf-change` if the change does not fit the base */
export function resultOf(base: ConfState, change: ConfChangeV2): Configuration {
  return new Changer({ conf: replay(base) }).apply(change).conf;
}

/** Adds the changes that a stored configuration lacks, although their entries are applied. */
export function caughtUp(stored: ConfState, applied: readonly Entry[]): ConfState {
  return applied.filter(isConfChangeEntry).reduce((confState, entry) => {
    const change = decodeConfChange(entry);
    const { base } = change;
    const isMissing = base !== undefined && (confState.voters.length === 0 || confStateEqual(base, confState));
    return isMissing ? resultOf(base, change).toConfState() : confState;
  }, stored);
}

/** Election timeouts for which a change may be reported applied before it reaches `applyConfChange`. */
const OVERDUE_TIMEOUTS_MAX = 5;

/** Changes that were handed out, but not passed to `applyConfChange` yet. They do not count as applied. */
export class AwaitedChanges {
  #changes: { readonly index: number; readonly steps: string; readonly base: ConfState }[] = [];
  #overdueTicks = 0;
  /** The highest index that the application has reported applied. */
  reported = 0;

  /** @param followsSnapshot a snapshot from the leader has replaced all changes that were handed out before */
  constructor(private readonly followsSnapshot = false) {}

  /** Records a change, unless it has no effect. */
  add(entry: Entry): void {
    const change = decodeConfChange(entry);
    const { base } = change;
    if (base === undefined || confStateEqual(base, resultOf(base, change).toConfState())) return;
    this.#changes.push({ index: entry.index, steps: stepsOf(change), base });
  }

  /** Whether a change is older than the snapshot. Applying it now would bring back old members. */
  isSuperseded(change: ConfChangeV2): boolean {
    const { base } = change;
    if (!this.followsSnapshot || base === undefined) return false;
    const [next] = this.#changes;
    return next?.steps !== stepsOf(change) || !confStateEqual(next.base, base);
  }

  /** Records a call of `applyConfChange`. */
  remove(change: ConfChangeV2): void {
    if (this.#changes[0]?.steps !== stepsOf(change)) return;
    this.#changes.shift();
    this.#overdueTicks = 0;
  }

  /** Records that `index` was reported applied. Returns the index that counts as applied. */
  report(index: number): number {
    this.reported = Math.max(this.reported, index);
    const [oldest] = this.#changes;
    return oldest === undefined ? this.reported : Math.min(this.reported, oldest.index - 1);
  }

  /** @throws FatalRaftError if the application has skipped a change */
  tick(electionTick: number): void {
    const [oldest] = this.#changes;
    if (oldest === undefined || oldest.index > this.reported) return;
    if (++this.#overdueTicks <= OVERDUE_TIMEOUTS_MAX * electionTick) return;
    throw new FatalRaftError(
      `entry ${oldest.index} changes the members, but applyConfChange(decodeConfChange(entry)) was not called; ` +
        'to reject or alter committed changes, turn guardConfChanges off on all nodes',
    );
  }
}

/** The same steps may have no effect in a simple change, and yet enter a joint configuration. */
function stepsOf({ transition, changes }: ConfChangeV2): string {
  return `${transition} ${stringifyConfChange(changes)}`;
}
