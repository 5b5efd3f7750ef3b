import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import type { Logger } from '../../base/logger.js';
import { type NodeStatus, Role } from '../../gen/raftctl/v1/cluster.js';
import type { Metrics } from '../../node/ports.js';

const secondsBuckets = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10];

/** The metrics of a node. They never contain client names or keys. */
export class PrometheusMetrics implements Metrics {
  readonly registry = new Registry();
  readonly #proposalSeconds = this.#histogram('proposal_seconds', 'From taking a proposal to its answer.');
  readonly #refusedTotal = this.#counter('refused_total', 'Calls that were refused, by error code.', ['code']);
  readonly #flushSeconds = this.#histogram('flush_seconds', 'Until the writes of a turn are flushed.');
  readonly #flushedEntries = this.#counter('flushed_entries_total', 'Log entries written and flushed.');
  readonly #flushedBytes = this.#counter('flushed_bytes_total', 'Bytes of log entries written and flushed.');
  readonly #applied = this.#counter('applied_entries_total', 'Log entries applied.');
  readonly #received = this.#counter('messages_received_total', 'Raft messages that came from peers.');
  readonly #sent = this.#counter('messages_sent_total', 'Raft messages handed to the transport.');
  readonly #leaderChanges = this.#counter('leader_changes_total', 'Changes of the leader, as this node sees it.');
  readonly #snapshotSeconds = this.#histogram('snapshot_seconds', 'Until a snapshot of this node is on disk.');
  readonly #snapshotBytes = this.#counter('snapshot_created_bytes_total', 'Bytes of snapshots made by this node.');
  readonly #snapshotSentBytes = this.#counter('snapshot_sent_bytes_total', 'Bytes of snapshots sent to peers.');
  readonly #snapshotsInstalled = this.#counter('snapshots_installed_total', 'Snapshots of others installed here.');

  /** Adds the metrics that are read at each scrape: node status, dropped log lines, and Node's process metrics. */
  observe(status: () => NodeStatus, logger: Logger): void {
    const dropped: Counter = new Counter({
      name: 'raftctl_log_lines_dropped_total',
      help: 'Log lines that were dropped because they could not be written.',
      registers: [this.registry],
      collect() {
        dropped.reset();
        dropped.inc(logger.droppedLines ?? 0);
      },
    });
    collectDefaultMetrics({ register: this.registry });
    addStatusGauges(this.registry, status);
  }

  proposalApplied(elapsedMs: number, count: number): void {
    for (let done = 0; done < count; done++) this.#proposalSeconds.observe(elapsedMs / 1000);
  }
  refused(code: string): void {
    this.#refusedTotal.inc({ code });
  }
  flushed(elapsedMs: number, entries: number, bytes: number): void {
    this.#flushSeconds.observe(elapsedMs / 1000);
    this.#flushedEntries.inc(entries);
    this.#flushedBytes.inc(bytes);
  }
  entriesApplied(count: number): void {
    this.#applied.inc(count);
  }
  messagesReceived(count: number): void {
    this.#received.inc(count);
  }
  messagesSent(count: number): void {
    this.#sent.inc(count);
  }
  leaderChanged(): void {
    this.#leaderChanges.inc();
  }
  snapshotCreated(elapsedMs: number, bytes: number): void {
    this.#snapshotSeconds.observe(elapsedMs / 1000);
    this.#snapshotBytes.inc(bytes);
  }
  snapshotSent(bytes: number): void {
    this.#snapshotSentBytes.inc(bytes);
  }
  snapshotInstalled(): void {
    this.#snapshotsInstalled.inc();
  }

  #counter(name: string, help: string, labelNames: string[] = []): Counter {
    return new Counter({ name: `raftctl_${name}`, help, labelNames, registers: [this.registry] });
  }

  #histogram(name: string, help: string): Histogram {
    return new Histogram({ name: `raftctl_${name}`, help, buckets: secondsBuckets, registers: [this.registry] });
  }
}

/** Name, help and value of each gauge. A missing value counts as 0. */
const nodeGauges: readonly [string, string, (status: NodeStatus) => number | boolean | undefined][] = [
  ['term', 'Current term.', ({ hardState }) => hardState?.term],
  ['leader', 'Id of the known leader; 0 if there is none.', ({ leader }) => leader],
  ['is_leader', 'Whether this node is the leader.', ({ role }) => role === Role.LEADER],
  ['config_index', 'Index of the last applied change of the members.', ({ configIndex }) => configIndex],
  ['voters', 'Voters of the applied configuration.', ({ confState }) => confState?.voters.length],
  ['learners', 'Learners of the applied configuration.', ({ confState }) => confState?.learners.length],
  ['joint', 'Whether the configuration is joint.', ({ confState }) => Boolean(confState?.votersOutgoing.length)],
  ['log_first_index', 'First index of the log.', ({ log }) => log?.first],
  ['log_last_index', 'Last index of the log.', ({ log }) => log?.last],
  ['log_bytes', 'Bytes of the entries in the log, about.', ({ log }) => log?.bytes],
  ['commit_index', 'Highest index known to be committed.', ({ log }) => log?.commit],
  ['applied_index', 'Highest index that is applied.', ({ log }) => log?.applied],
  ['persisted_index', 'Highest index that is flushed.', ({ log }) => log?.persisted],
  ['snapshot_index', 'Index of the newest snapshot.', ({ snapshots }) => snapshots[0]?.index],
  ['db_bytes', 'Bytes of the data file.', ({ storage }) => storage?.dbBytes],
  ['disk_free_bytes', 'Bytes that are free beside the data file.', ({ storage }) => storage?.diskFreeBytes],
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

/** Gauges of each peer; only the leader knows progress. */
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

function addStatusGauges(registry: Registry, status: () => NodeStatus): void {
  const add = (name: string, help: string, labelNames: string[], update: (gauge: Gauge) => void) => {
    const collect = () => {
      gauge.reset();
      update(gauge);
    };
    const gauge: Gauge = new Gauge({ name: `raftctl_${name}`, help, labelNames, registers: [registry], collect });
  };
  for (const [name, help, read] of nodeGauges) add(name, help, [], (gauge) => gauge.set(Number(read(status()) ?? 0)));
  for (const [name, help, read] of peerGauges) {
    add(name, help, ['peer'], (gauge) => {
      for (const [peer, value] of read(status())) gauge.set({ peer: String(peer) }, value);
    });
  }
  add('build_info', 'Version and identity of this node.', ['version', 'node', 'cluster', 'state_machine'], (gauge) => {
    const { version, id, clusterId, stateMachine } = status();
    gauge.set({ version, node: String(id), cluster: clusterId, state_machine: stateMachine }, 1);
  });
}
