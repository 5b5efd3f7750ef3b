import { Counter, Gauge, type Registry } from '@prometheus-io/client';
import { readRevisions } from '../../kv/machine/index.js';
import type { NodeApi } from '../../node/api.js';
import type { EtcdServices } from '../../server/etcd/index.js';

/** Adds the metrics of the key-value store. They are read at each scrape, so they cost a write nothing. */
export function addKvMetrics(registry: Registry, node: NodeApi, { watches: hub, leases }: EtcdServices): void {
  const options = (name: string, help: string) => ({ name: `raftctl_${name}`, help, registers: [registry] });
  const gauge = (name: string, help: string, read: () => number) =>
    new Gauge({
      ...options(name, help),
      collect() {
        try {
          this.set(read());
        } catch {
          // A node that is out of service cannot read its store, but its other metrics are needed.
        }
      },
    });
  const counter = (name: string, help: string, read: () => number) =>
    new Counter({
      ...options(name, help),
      collect() {
        this.reset();
        this.inc(read());
      },
    });
  const revisions = () => readRevisions(node.machineView());

  gauge('kv_revision', 'Revision of the key-value store.', () => revisions().revision);
  gauge('kv_compacted_revision', 'Revisions below this one cannot be read.', () => revisions().compacted);

  gauge('watches', 'Open watches of keys.', () => hub.watches.total);
  gauge('watch_streams', 'Open streams that carry watches of keys.', () => hub.streams.total);
  gauge('watch_streams_lagging', 'Streams with a watch that has not caught up.', () => hub.laggingStreams);
  counter('watch_events_total', 'Events sent to watches.', () => hub.counts.events);
  counter('watches_compacted_total', 'Watches ended because their revision is compacted.', () => hub.counts.compacted);

  counter('leases_expired_total', 'Leases that this node has expired as the leader.', () => leases.expired);
}
