import { Gauge, type Registry } from '@prometheus-io/client';
import { whyNotReady } from '../../base/readiness.js';
import { type NodeStatus, Role } from '../../gen/raftctl/v1/cluster.js';

/** Name, help and value of each gauge. A missing value counts as 0. */
const nodeGauges: readonly [string, string, (status: NodeStatus) => number | boolean | undefined][] = [
  ['term', 'Current term.', ({ hardState }) => hardState?.term],
  ['leader', 'Id of the known leader; 0 if there is none.', ({ leader }) => leader],
  ['is_leader', 'Whether this node is the leader.', ({ role }) => role === Role.LEADER],
  ['ready', 'Whether this node is ready to serve.', (status) => whyNotReady(status).length === 0],
  // A removed node never learns that its removal has ended.
  ['change_running', 'Whether a membership change is running.', ({ change, role }) => change && role !== Role.NONE],
  ['config_index', 'Index of the last applied change of the members.', ({ configIndex }) => configIndex],
  ['voters', 'Voters of the applied configuration.', ({ confState }) => confState?.voters.length],
  ['learners', 'Learners of the applied configuration.', ({ confState }) => confState?.learners.length],
  ['joint', 'Whether the configuration is joint.', ({ confState }) => Boolean(confState?.votersOutgoing.length)],
  ['log_first_index', 'First index of the log.', ({ log }) => log?.first],
  ['log_last_index', 'Last index of the log.', ({ log }) => log?.last],
  ['log_bytes', 'Approximate bytes of the entries in the log.', ({ log }) => log?.bytes],
  ['commit_index', 'Highest index known to be committed.', ({ log }) => log?.commit],
  ['applied_index', 'Highest index that is applied.', ({ log }) => log?.applied],
  ['persisted_index', 'Highest index that is flushed.', ({ log }) => log?.persisted],
  ['snapshot_index', 'Index of the newest snapshot.', ({ snapshots }) => snapshots[0]?.index],
  ['db_bytes', 'Bytes of the data file.', ({ storage }) => storage?.dbBytes],
  ['db_used_bytes', 'Bytes of the data file that hold records.', ({ storage }) => storage?.dbUsedBytes],
  ['disk_reserve_bytes', 'With fewer free bytes, this node refuses writes.', ({ space }) => space?.reserveBytes],
  ['disk_free_bytes', 'Free bytes on the disk of the data directory.', ({ storage }) => storage?.diskFreeBytes],
  [
    'certificate_ends_timestamp_seconds',
    'Expiry of the certificate as Unix time; 0 without TLS.',
    ({ certificateEndsMs }) => (certificateEndsMs ?? 0) / 1000,
  ],
  [
    'credentials_stale',
    'Whether the current certificate, key or token files are unusable.',
    ({ credentialsProblem }) => credentialsProblem !== undefined,
  ],
  ['lost_entries', 'Lost entries; if any, replace this node.', ({ lost }) => lost && lost.last - lost.first + 1],
  ['space_level', 'Disk space: 1 ample, 2 too low for writes, 3 too low for entries.', ({ space }) => space?.level],
  ['memory_bytes', 'Memory of the process; on Linux without mapped files.', ({ load }) => load?.memoryBytes],
  ['uptime_seconds', 'Time since the node started.', ({ uptimeMs }) => uptimeMs / 1000],
];

/** Gauges of each other member; only the leader knows progress. */
const peerGauges: readonly [string, string, (status: NodeStatus) => [peer: number, value: number][]][] = [
  [
    'peer_match_index',
    'Highest index known to be on the peer; absent until it has told a new leader.',
    ({ progress }) => progress.flatMap(({ id, match }) => (match === undefined ? [] : [[id, match]])),
  ],
  ['peer_inflight', 'Appends in flight to the peer.', ({ progress }) => progress.map((p) => [p.id, p.inflight])],
  ['peer_connected', 'Whether the peer is connected.', ({ links }) => links.map((l) => [l.id, Number(l.connected)])],
  [
    'peer_rtt_seconds',
    'Round trip to the peer.',
    ({ links }) => links.flatMap(({ id, rttMs }) => (rttMs === undefined ? [] : [[id, rttMs / 1000]])),
  ],
];

/** Registers the gauges that show a node's status, and returns the function that sets them. */
export function addStatusGauges(registry: Registry): (status: NodeStatus) => void {
  const add = (name: string, help: string, labelNames: string[] = []) =>
    new Gauge({ name: `raftctl_${name}`, help, labelNames, registers: [registry] });
  const ofNode = nodeGauges.map(([name, help, read]) => ({ gauge: add(name, help), read }));
  const ofPeers = peerGauges.map(([name, help, read]) => ({ gauge: add(name, help, ['peer']), read }));
  const info = add('build_info', 'Version and identity of this node.', ['version', 'node', 'cluster', 'state_machine']);
  return (status) => {
    const { version, id, clusterId, stateMachine, members } = status;
    const isPeer = (peer: number) => peer !== id && members.some((member) => member.id === peer);
    for (const { gauge, read } of ofNode) gauge.set(Number(read(status) ?? 0));
    for (const { gauge, read } of ofPeers) {
      gauge.reset();
      for (const [peer, value] of read(status)) if (isPeer(peer)) gauge.set({ peer }, value);
    }
    info.reset();
    info.set({ version, node: id, cluster: clusterId, state_machine: stateMachine }, 1);
  };
}
