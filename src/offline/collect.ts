import { messageOf, RaftctlError } from '../base/errors.js';
import { type Entry, EntryType } from '../gen/raft/v1/raft.js';
import type { Member } from '../gen/raftctl/v1/member.js';
import { awaitedVoters } from '../node/health/founders.js';
import { readPreference } from '../node/state/leader-preference.js';
import { readMembers } from '../node/state/member-records.js';
import {
  type CollectedNode,
  configurationsAlong,
  type EntryFacts,
  type NamedNode,
  type TermRange,
} from '../planning/recovery/index.js';
import { OfflineDirectory, type OfflineReading } from '../storage/offline/index.js';

/** How many of the newest uncommitted entries are described individually. */
const TAIL_ENTRIES_MAX = 1000;

/**
 * Reads and verifies the log and the state of a stopped node, for `recover collect`.
 * @throws RaftctlError as `OfflineDirectory.open`, E_NOT_BOOTSTRAPPED
 */
export function collectNode(dataDir: string, now: Date): Promise<CollectedNode> {
  return OfflineDirectory.use(dataDir, (directory) => collectFrom(directory, now));
}

/** Like `collectNode`, for a directory that is already open. */
export function collectFrom(directory: OfflineDirectory, now: Date): Promise<CollectedNode> {
  const { nodeId, clusterId, incarnation, supersededBy, lost, instance, stateMachine } = directory.identity;
  if (clusterId === '') {
    throw new RaftctlError('E_NOT_BOOTSTRAPPED', `node ${nodeId} belongs to no cluster: it has nothing to recover`);
  }
  return directory.read((reading) => {
    const { hardState, applied, bootstrapSpec } = reading.stored;
    const members = readMembers(reading.view);
    const awaited = awaitedVoters(directory.identity, applied, members);
    return {
      ...{ clusterId, clusterName: bootstrapSpec?.name ?? '', incarnation, nodeId, instance, stateMachine },
      ...(supersededBy === undefined ? {} : { supersededBy }),
      ...(lost && { hasLostEntries: true }),
      ...(awaited.length > 0 && { awaitedVoters: awaited }),
      dataDir: directory.path,
      collectedAt: now.toISOString(),
      hardState,
      applied: { index: applied.index, term: applied.term },
      ...readLog(reading),
      members: members.map(namedNode),
      preferredZone: readPreference(reading.view).zone || undefined,
      logDigest: reading.logDigest(),
      stateDigest: reading.stateDigest(),
    };
  });
}

/** The fields of a member that a plan needs. */
export function namedNode({ id, name, address, zone }: Member): NamedNode {
  return { id, name, address, ...(zone && { zone }) };
}

/** Reads the log once, for its term ranges, its uncommitted entries and its configurations. */
function readLog(reading: OfflineReading): Pick<CollectedNode, 'log' | 'tail' | 'configurations'> {
  const { bounds, hardState, applied } = reading.stored;
  const ranges: TermRange[] = [];
  const tail: EntryFacts[] = [];
  const changes: Entry[] = [];
  for (const entry of reading.entries()) {
    const { index, term, entryType } = entry;
    const run = ranges.at(-1);
    if (run?.term === term) ranges[ranges.length - 1] = { ...run, last: index };
    else ranges.push({ term, first: index, last: index });
    if (index > applied.index && entryType !== EntryType.NORMAL) changes.push(entry);
    if (index <= hardState.commit) continue;
    tail.push(factsOf(entry));
    if (tail.length > TAIL_ENTRIES_MAX) tail.shift();
  }
  const { truncatedIndex, truncatedTerm, lastIndex: last } = bounds;
  const log = { truncatedIndex, truncatedTerm, last, lastTerm: ranges.at(-1)?.term ?? truncatedTerm, ranges };
  try {
    const configurations = configurationsAlong({ index: applied.configIndex, confState: applied.confState }, changes);
    return { log, tail, configurations };
  } catch (cause) {
    throw new RaftctlError('E_CORRUPT', `the log has an invalid configuration change: ${messageOf(cause)}`, { cause });
  }
}

function factsOf({ index, term, entryType, data }: Entry): EntryFacts {
  if (entryType !== EntryType.NORMAL) return { index, term, type: 'configuration', size: data.length };
  return { index, term, type: data.length === 0 ? 'nothing' : 'command', size: data.length };
}
