import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from '@prometheus-io/client';
import { TIMEOUT_MS_MAX } from '../../base/limits.js';
import type { Logger } from '../../base/logger.js';
import type { NodeStatus } from '../../gen/raftctl/v1/cluster.js';
import type { Metrics } from '../../node/ports.js';
import { CallMetrics, secondsBuckets } from './call-metrics.js';
import { addStatusGauges } from './status-gauges.js';

/** Errors of proposals that the client can avoid neither with another request nor at another node. */
const clusterFaults = ['E_NO_QUORUM', 'E_NO_SPACE', 'E_OUTCOME_UNKNOWN', 'E_OVERLOADED'];

/** The same limit as in etcd. */
const slowApplyMs = 100;

/** Default metrics whose names `promtool check metrics` refuses. Other metrics show the same. */
const misnamed = [
  ...['handles', 'requests', 'resources'].map((kind) => `nodejs_active_${kind}_total`),
  ...['summary', 'histogram'].map((type) => `nodejs_eventloop_utilization_${type}`),
];

/** All nodes of a program share these metrics, because their observers and timers cannot be stopped. */
let processRegistry: Registry | undefined;

function collectProcessMetrics(): Registry {
  const register = new Registry();
  collectDefaultMetrics({ register, eventLoopUtilizationTimeout: TIMEOUT_MS_MAX });
  return register;
}

/** The metrics of a node. They never contain client names or keys. */
export class PrometheusMetrics implements Metrics {
  readonly registry = new Registry();
  readonly calls = new CallMetrics(this.registry);
  #proposalsPending = 0;
  readonly #proposalSeconds = this.#histogram('proposal_seconds', 'Time from receiving a proposal to applying it.');
  readonly #proposalsFailed = this.#counter('proposals_failed_total', 'Proposals that ended with an error.', ['code']);
  readonly #flushSeconds = this.#histogram('flush_seconds', 'Time to flush a batch of writes to disk.');
  readonly #flushedEntries = this.#counter('flushed_entries_total', 'Log entries written and flushed.');
  readonly #flushedBytes = this.#counter('flushed_bytes_total', 'Bytes of log entries written and flushed.');
  readonly #applySeconds = this.#histogram('apply_seconds', 'Time to apply a batch of entries.');
  readonly #slowApplies = this.#counter('slow_applies_total', `Batches that took over ${slowApplyMs} ms to apply.`);
  readonly #applied = this.#counter('applied_entries_total', 'Log entries applied.');
  readonly #received = this.#counter('messages_received_total', 'Raft messages that came from peers.');
  readonly #sent = this.#counter('messages_sent_total', 'Raft messages handed to the transport.');
  readonly #leaderChanges = this.#counter('leader_changes_total', 'Newly elected leaders that this node has seen.');
  readonly #snapshotSeconds = this.#histogram('snapshot_seconds', 'Time to write a snapshot.');
  readonly #snapshotBytes = this.#counter('snapshot_created_bytes_total', 'Bytes of snapshots made by this node.');
  readonly #snapshotSentBytes = this.#counter('snapshot_sent_bytes_total', 'Bytes of snapshots sent to peers.');
  readonly #snapshotsInstalled = this.#counter('snapshots_installed_total', 'Snapshots of others installed here.');

  /** Adds the metrics that are read at each scrape, and returns the function that renders all. Call it once. */
  page(status: () => NodeStatus, logger: Logger): () => Promise<string> {
    const { registry } = this;
    const help = 'Proposals that wait for their outcome.';
    const pending = new Gauge({ name: 'raftctl_proposals_pending', help, registers: [registry] });
    const dropped = this.#counter('log_lines_dropped_total', 'Log lines that could not be written.');
    const setStatus = addStatusGauges(registry);
    // Prometheus sees the first failure as an increase only if the series existed before.
    for (const code of clusterFaults) this.#proposalsFailed.inc({ code }, 0);
    processRegistry ??= collectProcessMetrics();
    for (const { name } of processRegistry.getMetricsAsArray()) {
      const metric = processRegistry.getSingleMetric(name);
      if (metric !== undefined && !misnamed.includes(name)) registry.registerMetric(metric);
    }
    return () => {
      setStatus(status());
      pending.set(this.#proposalsPending);
      dropped.reset();
      dropped.inc(logger.droppedLines ?? 0);
      return registry.metrics();
    };
  }

  proposalsStarted(count: number): void {
    this.#proposalsPending += count;
  }
  proposalEnded(code: string | undefined): void {
    this.#proposalsPending--;
    if (code !== undefined) this.#proposalsFailed.inc({ code });
  }
  proposalApplied(elapsedMs: number, count: number): void {
    for (let done = 0; done < count; done++) this.#proposalSeconds.observe(elapsedMs / 1000);
  }
  flushed(elapsedMs: number, entries: number, bytes: number): void {
    this.#flushSeconds.observe(elapsedMs / 1000);
    this.#flushedEntries.inc(entries);
    this.#flushedBytes.inc(bytes);
  }
  entriesApplied(elapsedMs: number, count: number): void {
    this.#applySeconds.observe(elapsedMs / 1000);
    if (elapsedMs > slowApplyMs) this.#slowApplies.inc();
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

  #counter(name: string, help: string, labelNames: string[] = []): Counter<string> {
    return new Counter({ name: `raftctl_${name}`, help, labelNames, registers: [this.registry] });
  }

  #histogram(name: string, help: string): Histogram {
    return new Histogram({ name: `raftctl_${name}`, help, buckets: secondsBuckets, registers: [this.registry] });
  }
}
