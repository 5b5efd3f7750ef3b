import { orUnknown } from '../../base/units.js';
import { formatBytes, formatDuration, nameIn } from '../../base/words.js';
import type { ClusterView, NodeStatus } from '../../client/index.js';
import {
  type NodeData,
  toLogData,
  toProgressData,
  toStatusData,
} from '../../clusters/raftctl/diagnosis/cluster-data.js';
import { setOf } from '../../diagnosis/status-data.js';
import { toConfigData } from '../../model/configuration.js';
import { type Columns, renderColumns, type TableOptions } from '../../output/table.js';
import { nodeListText } from './nodes.js';

/** `data` of `progress`: the leader's trackers in `peers` or, without a leader, the nodes' own views in `nodes`. */
type ProgressListData = ReturnType<typeof toProgressListData>;

/** The leader's trackers, including its own. */
export function toProgressListData(leader: NodeStatus) {
  const config = toConfigData(leader.configIndex, leader.confState, leader.change);
  const { first, last, commit, bytes } = toLogData(leader.log);
  const entryBytes = bytes / Math.max(1, last - first + 1);
  const peers = leader.progress.map((peer) => {
    const progress = toProgressData(peer, leader);
    const { state, lag, rate, needsSnapshot } = progress;
    const lagBytes = needsSnapshot || lag === null ? null : Math.round(lag * entryBytes);
    return {
      id: peer.id,
      name: nameIn(leader.members, peer.id),
      role: peer.id === leader.id ? 'leader' : peer.learner ? 'learner' : 'follower',
      set: setOf(peer.id, config),
      /** Time to catch up at the current rate. */
      etaMs: state === 'replicate' && lag && rate > 0 ? Math.round((lag / rate) * 1000) : null,
      /** The rest of a running snapshot, or an estimate for the missing entries. */
      bytesBehind: peer.snapshotBytesTotal > 0 ? peer.snapshotBytesTotal - peer.snapshotBytesSent : lagBytes,
      ...progress,
    };
  });
  return { config, commit, last, peers: peers.sort((a, b) => a.id - b.id), nodes: [] as NodeData[] };
}

/** The progress in a view, with or without a leader. */
export function progressOf(view: ClusterView): ProgressListData {
  if (view.leader !== undefined) return toProgressListData(view.leader);
  const { config, log, nodes } = toStatusData(view, new Date());
  return { config, commit: log.commit, last: log.last, peers: [], nodes };
}

/** The progress as a table. */
export function progressText({ peers, nodes }: ProgressListData, wide: boolean, options: TableOptions) {
  if (nodes.length > 0) return nodeListText(nodes, wide, options);
  const columns: Columns<(typeof peers)[number]> = {
    ID: ({ id }) => id,
    NAME: ({ name }) => name,
    ROLE: ({ role }) => role,
    SET: ({ set }) => set,
    STATE: ({ role, state }) => (role === 'leader' ? '-' : state),
    MATCH: ({ match }) => match,
    NEXT: ({ role, next }) => (role === 'leader' ? '-' : next),
    LAG: ({ lag }) => lag,
    RATE: ({ role, rate }) => (role === 'leader' ? '-' : `${Math.round(rate)}/s`),
    ETA: ({ etaMs }) => (etaMs === null ? '-' : formatDuration(etaMs)),
    ...(wide && {
      INFLIGHT: ({ inflight, inflightMax }) => `${inflight}/${inflightMax}`,
      PAUSED: ({ paused }) => (paused ? 'yes' : 'no'),
      ACTIVE: ({ recentActive }) => (recentActive ? 'yes' : 'no'),
      'PENDING-SNAP': ({ pendingSnapshot }) => pendingSnapshot ?? '-',
      'BYTES-BEHIND': ({ bytesBehind }) => orUnknown(bytesBehind, formatBytes),
      'CAUGHT-UP-AGO': ({ role, caughtUpAgoMs: ms }) =>
        role === 'leader' ? '-' : ms === null ? 'never' : formatDuration(ms),
      'NEEDS-SNAP': ({ state, needsSnapshot }) => (state === 'snapshot' ? 'running' : needsSnapshot ? 'yes' : 'no'),
    }),
  };
  return renderColumns(columns, peers, options);
}
