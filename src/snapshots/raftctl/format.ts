import { DATA_FORMAT } from '../../base/peer-facts.js';
import { orUnknown } from '../../base/units.js';
import { counted, formatBytes } from '../../base/words.js';
import { ownSnapshot } from '../../input/formats.js';
import { configText, toConfigData } from '../../model/configuration.js';
import type { SnapshotFormat, VerifiedSnapshot } from '../format.js';
import { type FullLineage, markOf, memberMarks } from '../lineage.js';
import type { TalliedSnapshot } from './contents.js';

/** The snapshots of raftctl's own nodes. */
export const ownFormat: SnapshotFormat = {
  name: 'raftctl',
  signature: ownSnapshot,

  async verify(input) {
    const { tallySnapshot } = await import('./contents.js');
    const snapshot = await tallySnapshot(input);
    return verified(snapshot, snapshot.header.formatVersion === DATA_FORMAT);
  },

  async describe(input, depth) {
    const { inspectSnapshot } = await import('./contents.js');
    const snapshot = await inspectSnapshot(input, depth);
    const { header, info, groups, tally } = snapshot;
    const { clusterId, stateMachine } = header;
    const id = `${info.index}-${info.term}`;
    const createdAt = new Date(info.createdMs).toISOString();
    const clusterName = header.bootstrap?.name || null;
    // Old files have no incarnation.
    const incarnation = header.incarnation || null;
    const config = toConfigData(header.configIndex, header.confState);
    const records = groups.reduce((sum, group) => sum + group.keys, 0);
    const common = verified(snapshot, true);
    const storeFacts = [
      ['REVISION', String(tally.revisions.revision)],
      ['KEYS', String(tally.keys)],
    ] as const;
    return {
      ...common,
      id,
      groups,
      // Here `keys` is the total of the groups, so it counts every record.
      details: {
        ...common.details,
        createdAt,
        clusterId,
        clusterName,
        incarnation,
        stateMachine,
        config,
        keys: records,
      },
      facts: [
        ['ID', id],
        ['SIZE', formatBytes(info.bytes)],
        ['INDEX', String(info.index)],
        ['TERM', String(info.term)],
        ['CREATED', createdAt],
        ['CLUSTER', `${clusterName ?? '-'}  ${clusterId}   incarnation ${orUnknown(incarnation)}`],
        ['MACHINE', stateMachine],
        ['CONFIG', configText(config)],
        ...(stateMachine === 'kv' ? storeFacts : []),
        ['RECORDS', String(records)],
      ],
    };
  },

  openKeys: async (input) => (await import('./keys.js')).openOwnKeys(input),
};

/** @param hasRevision false if the tally is that of an old format */
function verified({ header, info, tally, sha256 }: TalliedSnapshot, hasRevision: boolean): VerifiedSnapshot {
  const { index, term, bytes } = info;
  const { keys } = tally;
  const revision = hasRevision ? tally.revisions.revision : null;
  const isStore = header.stateMachine === 'kv';
  const store = [...(hasRevision ? [`revision ${revision}`] : []), counted(keys, 'key')];
  return {
    ...{ index, term, bytes, sha256 },
    summary: [...(isStore ? store : []), `index ${index}`, `term ${term}`],
    members: tally.members(header),
    lineage: lineageOf(header, tally),
    checked: ['every checksum', 'the order of the records'],
    notChecked: [],
    details: isStore ? { revision, keys } : {},
  };
}

/** Each data directory has a random instance. Until the cluster has recorded one, its bootstrap stands for them. */
function lineageOf(
  { bootstrap, incarnation, index }: TalliedSnapshot['header'],
  tally: TalliedSnapshot['tally'],
): FullLineage {
  const founding = markOf(bootstrap?.members.map(({ id, address, instance }) => [id, address, instance]));
  // Old files have no incarnation.
  const marks = (instances: readonly string[]) => instances.map((instance) => markOf(incarnation || 1, instance));
  const current = tally.instances.length > 0 ? tally.instances : [founding];
  return { position: index, founding, ...memberMarks(marks(current), marks([founding, ...tally.formerInstances])) };
}
