import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { countersOf } from '../../src/clusters/etcd/meter.js';
import { samplesOf, timedBy } from '../../src/clusters/hashicorp/meter.js';
import { parseMetricsPage } from '../../src/clusters/probing/prometheus.js';

const page = `# HELP etcd_disk_wal_fsync_duration_seconds The latency.
etcd_disk_wal_fsync_duration_seconds_sum 0.5
etcd_disk_wal_fsync_duration_seconds_count 10
etcd_network_peer_round_trip_time_seconds_bucket{To="a",le="0.0008"} 2
etcd_network_peer_round_trip_time_seconds_bucket{To="a",le="0.2048"} 10
etcd_network_peer_round_trip_time_seconds_bucket{To="a",le="+Inf"} 10
etcd_server_leader_changes_seen_total 4
grpc_server_started_total{grpc_method="Range",grpc_service="etcdserverpb.KV"} 7
grpc_server_started_total{grpc_method="Status",grpc_service="etcdserverpb.Maintenance"} 9
process_start_time_seconds 1.8e+09
`;

test('etcd’s page gives its counters, and the first leader is not an election', () => {
  expect(countersOf(parseMetricsPage(page), { id: 'a', term: 3 }, 1.8e12 + 60_000)).toEqual({
    atMs: expect.any(Number),
    uptimeMs: 60_000,
    flush: { count: 10, ms: 500 },
    calls: { Range: 7 },
    usualRttMs: 204.8,
    elections: { count: 3, withinMs: 60_000, changesMax: 1 },
  });
});

test('a damaged page gives no figure that is not a number', async () => {
  await fc.assert(
    fc.property(
      fc.nat(page.length),
      fc.nat(20),
      fc.constantFrom('NaN', '+Inf', '"', '\n', '{', ' x'),
      (at, cut, text) => {
        const counters = countersOf(parseMetricsPage(page.slice(0, at) + text + page.slice(at + cut)), { id: 'a' });
        expect(JSON.stringify(counters)).not.toContain('null');
      },
    ),
  );
});

test.each(['vault.', 'eu.prod.vault.', ''])('HashiCorp’s samples are found with the prefix "%s"', (prefix) => {
  const [Name, Labels] = [`${prefix}raft.replication.heartbeat`, { peer_id: 'v2' }];
  const samples = samplesOf({ Samples: [{ Name, Labels, Count: 2, Sum: 6, Max: 4, Rate: 0.1 }] });
  expect(samples.get('raft.replication.heartbeat.v2')).toEqual({ count: 2, sum: 6, max: 4 });
  expect(samples.spanMs).toBe(60_000);
});

test('any other JSON has no samples', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), (json) => timedBy(samplesOf({ Samples: [json], Counters: json }), 'v2') === undefined),
  );
});

test('however many appends are empty, a slow disk of a follower is found or not checked, and a fast one is fast', async () => {
  const sampleOf = (name: string, values: readonly number[]) => ({
    ...{ Name: `vault.raft.${name}`, Count: values.length, Max: Math.max(...values) },
    Sum: values.reduce((sum, value) => sum + value, 0),
  });
  const link = { rttMs: fc.integer({ min: 1, max: 300 }), jitterMs: fc.integer({ min: -10, max: 10 }) };
  const load = { writes: fc.integer({ min: 1, max: 200 }), empty: fc.nat(200), flushMs: fc.constantFrom(2, 216) };
  await fc.assert(
    fc.property(fc.record({ ...link, ...load }), ({ rttMs, jitterMs, writes, empty, flushMs }) => {
      const appendMs = Math.max(0, rttMs + jitterMs);
      const appends = [...Array(writes).fill(appendMs + flushMs), ...Array(empty).fill(appendMs)];
      const Samples = [
        sampleOf('replication.heartbeat.v2', [rttMs]),
        sampleOf('replication.appendEntries.rpc.v2', appends),
        sampleOf('leader.dispatchLog', Array(writes).fill(1)),
      ];
      const { flush, gaps } = timedBy(samplesOf({ Samples }), 'v2') ?? {};
      if (flush === undefined) expect([flushMs, gaps]).toEqual([216, { 'disk speed': expect.any(String) }]);
      else expect(flush.ms / flush.count >= 50).toBe(flushMs === 216);
    }),
  );
});
