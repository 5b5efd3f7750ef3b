import { RaftctlError } from '../../base/errors.js';
import { counted, formatBytes, nameOrDefault } from '../../base/words.js';
import { serviceText } from '../../clusters/raftctl/diagnosis/cluster-data.js';
import { configText, toConfigData } from '../../model/configuration.js';
import type { LookedAt, OfflineInfo, offlineCheck } from '../../offline/inspection.js';
import { factsText } from '../../output/style.js';
import { renderTable, type TableOptions } from '../../output/table.js';

/** The two header lines of every `offline` command. */
export function offlineHeader({ dataDir, nodeId, database }: LookedAt): string {
  const { lastTransaction, dbBytes, mapBytes } = database;
  return factsText([
    ['ENV', `${dataDir}   node ${nodeId}   transaction ${lastTransaction}`],
    ['MAP', `${formatBytes(dbBytes)} of ${formatBytes(mapBytes)} used`],
  ]);
}

/** Output of `offline info`. */
export function offlineInfoOutput({ configIndex, confState, ...info }: OfflineInfo, options: TableOptions) {
  const { clusterId, clusterName, incarnation, instance, stateMachine, hardState, applied, log } = info;
  const supersededBy = info.supersededBy ?? null;
  const config = toConfigData(configIndex, confState);
  const data = { ...info, clusterId: clusterId || null, clusterName: clusterName || null, supersededBy, config };
  const fenced = supersededBy === null ? '' : `   fenced off by incarnation ${supersededBy}`;
  const facts = factsText([
    ['CLUSTER', clusterId ? `${clusterName || '-'}  ${clusterId}   incarnation ${incarnation}${fenced}` : 'none'],
    ['INSTANCE', `${instance}   made ${info.createdAt}`],
    ['MACHINE', stateMachine],
    ['TERM', `${hardState.term}   vote ${hardState.vote || '-'}`],
    ['LOG', `${log.first}..${log.last}   commit ${hardState.commit}   applied ${applied.index}, term ${applied.term}`],
    ['CONFIG', configText(config)],
    ['SETTINGS', serviceText(info.settings) || '-'],
  ]);
  const rows = info.members.map(({ id, name, address }) => [String(id), nameOrDefault(id, name), address]);
  const table = () => renderTable(['ID', 'NAME', 'ADDRESS'], rows, options);
  const text = async () => [offlineHeader(info), facts, '', await table()].join('\n').trimEnd();
  return { data, text, names: [`node/${info.nodeId}`] };
}

type FsckData = Awaited<ReturnType<typeof offlineCheck>>;

/** E_CORRUPT if `offline fsck` found damage. */
export function fsckError({ dataDir, damaged, damagedCount, isDataSound }: FsckData): RaftctlError | undefined {
  if (damagedCount === 0) return undefined;
  const more = damagedCount - damaged.length;
  const message = `${counted(damagedCount, 'record')} of ${dataDir} ${damagedCount === 1 ? 'is' : 'are'} damaged`;
  return new RaftctlError('E_CORRUPT', message, {
    facts: more > 0 ? [...damaged, `and ${more} more`] : damaged,
    hint: isDataSound
      ? 'the log and the state are sound: delete the damaged snapshot files, which the node does not need'
      : 'remove this node from the cluster, clear its data directory, and add it again under a new id',
  });
}

/** The summary of `offline fsck`. */
export function fsckText(data: FsckData): string {
  const looked = `${counted(data.entries, 'entry', 'entries')}, ${counted(data.stateRecords, 'record')} of the state and ${counted(data.snapshotFiles, 'snapshot file')}`;
  return `${offlineHeader(data)}\n${data.damagedCount === 0 ? 'sound' : 'DAMAGED'}: ${looked} were checked against their checksums`;
}
