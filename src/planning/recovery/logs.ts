import type { Entry } from '../../gen/raft/v1/raft.js';
import { Changer, restore } from '../../raft/changer.js';
import { decodeConfChange } from '../../raft/conf-change.js';
import { RaftError } from '../../raft/errors.js';
import { ProgressTracker } from '../../raft/tracker/progress-tracker.js';
import type { CollectedNode, ConfigurationAt, EntryRange, LogFacts } from './collected-node.js';

/** The term of an entry; undefined if the log does not hold it. */
export function termAt({ truncatedIndex, truncatedTerm, ranges }: LogFacts, index: number): number | undefined {
  if (index === truncatedIndex) return truncatedTerm;
  return ranges.find(({ first, last }) => index >= first && index <= last)?.term;
}

/** Whether a log is more up-to-date than another: by last term, then by last index (Paper §5.4.1). */
export function isMoreUpToDate(log: LogFacts, than: LogFacts): boolean {
  return log.lastTerm !== than.lastTerm ? log.lastTerm > than.lastTerm : log.last > than.last;
}

/** Whether a node holds every entry that another one knows to be committed. */
export function holdsCommitted(node: CollectedNode, other: CollectedNode): boolean {
  const { commit } = other.hardState;
  // Compacted entries were applied, so they are the committed ones.
  return commit <= node.log.truncatedIndex || termAt(node.log, commit) === termAt(other.log, commit);
}

/** The end of `log` from its first entry that `base` lacks or has with another term, or null. */
export function droppedEntries(log: LogFacts, base: LogFacts): EntryRange | null {
  for (let index = Math.max(log.truncatedIndex, base.truncatedIndex) + 1; index <= log.last;) {
    const own = log.ranges.find(({ first, last }) => index >= first && index <= last);
    const theirs = base.ranges.find(({ first, last }) => index >= first && index <= last);
    if (own === undefined) return null;
    if (theirs?.term !== own.term) return { first: index, last: log.last };
    index = Math.min(own.last, theirs.last) + 1;
  }
  return null;
}

/**
 * Returns the applied configuration and the result of each later change. Like a node, it skips invalid changes.
 * @param changes the unapplied configuration entries, in log order
 * @throws RaftError of kind `malformed-message` for an entry that has no change
 */
export function configurationsAlong(applied: ConfigurationAt, changes: Iterable<Entry>): ConfigurationAt[] {
  const tracker = new ProgressTracker(1);
  if (applied.confState.voters.length > 0) restore(tracker, 1, applied.confState);
  const found = [applied];
  for (const entry of changes) {
    const change = decodeConfChange(entry);
    try {
      const { conf, changes } = new Changer(tracker).apply(change);
      tracker.applyConf(conf, changes, 1);
      found.push({ index: entry.index, confState: tracker.toConfState() });
    } catch (thrown) {
      if (!(thrown instanceof RaftError) || thrown.kind !== 'conf-change') throw thrown;
    }
  }
  return found;
}
