import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { countersOf } from '../../src/clusters/etcd/meter.js';
import { timingsOf } from '../../src/clusters/hashicorp/meter.js';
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
  expect(countersOf(parseMetricsPage(page), 'a', 1.8e12 + 60_000)).toEqual({
    atMs: expect.any(Number),
    uptimeMs: 60_000,
    flush: { count: 10, ms: 500 },
    calls: { Range: 7 },
    usualRttMs: 204.8,
    elections: { count: 3, withinMs: 60_000 },
  });
});

test('a damaged page gives no figure that is not a number', async () => {
  await fc.assert(
    fc.property(
      fc.nat(page.length),
      fc.nat(20),
      fc.constantFrom('NaN', '+Inf', '"', '\n', '{', ' x'),
      (at, cut, text) => {
        const counters = countersOf(parseMetricsPage(page.slice(0, at) + text + page.slice(at + cut)), 'a');
        expect(JSON.stringify(counters)).not.toContain('null');
      },
    ),
  );
});

test('HashiCorp’s samples are found by name and peer, and any other JSON has none', async () => {
  const sample = { Name: 'vault.raft.replication.heartbeat', Count: 2, Sum: 5, Labels: { peer_id: 'v2' } };
  expect(timingsOf({ Samples: [sample] })).toEqual(new Map([['raft.replication.heartbeat.v2', { count: 2, ms: 5 }]]));
  await fc.assert(fc.property(fc.jsonValue(), (json) => timingsOf({ Samples: [json], Counters: json }).size === 0));
});
