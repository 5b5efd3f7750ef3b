import { orUnknown } from '../../base/units.js';
import { formatBytes } from '../../base/words.js';
import { ownSnapshot } from '../../input/formats.js';
import { withSha256 } from '../../input/snapshot-input.js';
import type { SnapshotFormat, VerifiedSnapshot } from '../snapshots.js';

/** The snapshots of raftctl's own nodes. `src/offline` reads them. */
export const ownFormat: SnapshotFormat = {
  name: 'raftctl',
  signature: ownSnapshot,

  async verify(input) {
    const { verifySnapshotFile } = await import('../../offline/snapshot-files.js');
    const hashed = withSha256(input);
    const { info } = await verifySnapshotFile(hashed);
    return verified(info, hashed.sha256());
  },

  async describe(input, depth) {
    const { inspectSnapshot } = await import('../../offline/snapshot-files.js');
    const { configText } = await import('../../diagnosis/status-data.js');
    const { toConfigData } = await import('./diagnosis/configuration.js');
    const { header, info, groups, sha256 } = await inspectSnapshot(input, depth);
    const { clusterId, stateMachine } = header;
    const id = `${info.index}-${info.term}`;
    const createdAt = new Date(info.createdMs).toISOString();
    const clusterName = header.bootstrap?.name || null;
    // Old files have no incarnation.
    const incarnation = header.incarnation || null;
    const config = toConfigData(header.configIndex, header.confState);
    const keys = groups.reduce((sum, group) => sum + group.keys, 0);
    return {
      ...verified(info, sha256),
      id,
      groups,
      details: { createdAt, clusterId, clusterName, incarnation, stateMachine, config, keys },
      facts: [
        ['ID', id],
        ['SIZE', formatBytes(info.bytes)],
        ['INDEX', String(info.index)],
        ['TERM', String(info.term)],
        ['CREATED', createdAt],
        ['CLUSTER', `${clusterName ?? '-'}  ${clusterId}   incarnation ${orUnknown(incarnation)}`],
        ['MACHINE', stateMachine],
        ['CONFIG', configText(config)],
        ['RECORDS', String(keys)],
      ],
    };
  },

  openKeys: async (input) => (await import('../../offline/snapshot-keys.js')).openOwnKeys(input),
};

function verified(info: Readonly<Record<'index' | 'term' | 'bytes', number>>, sha256: string): VerifiedSnapshot {
  const { index, term, bytes } = info;
  const summary = [`index ${index}`, `term ${term}`];
  const checked = ['every checksum', 'the order of the records'];
  return { index, term, bytes, sha256, summary, checked, notChecked: [], details: {} };
}
