import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { OrderProcess } from '../../bench/order-process.js';
import type { CrowdReport } from '../../bench/overload/crowd.js';
import type { FloodReport } from '../../bench/overload/flood.js';
import type { OverloadOrder } from '../../bench/overload/generator.js';
import type { ClusterStatus } from '../harness/documents.js';
import { ProcessCluster } from '../harness/process-cluster.js';

const MIB = 1024 ** 2;
/** Memory limit for the program, the requests, and uncollected garbage. */
const memoryBytesMax = 700 * MIB;
/** The node's default connection limit. */
const connectionsMax = 1000;
/** Connections over the limit, which stay open briefly to receive a refusal. */
const extraMax = 512;
const generator = fileURLToPath(new URL('../../dist/bench/overload/generator.js', import.meta.url));
const usual = { connections: 200, callsPerConnection: 10, rounds: 1, valueBytes: 64, reads: 0, deadlineMs: 60_000 };

let cluster: ProcessCluster;
let load: OrderProcess<OverloadOrder>;
let before: ClusterStatus;
let leaderId: number;
beforeAll(async () => {
  // An election timeout of two seconds tolerates a busy machine. Without pacing, a burst stalls the leader for longer.
  cluster = await ProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3], flags: ['--election-ticks', '20'] });
  before = await cluster.succeed<ClusterStatus>(['status']);
  leaderId = before.leader?.id ?? 0;
  load = new OrderProcess(generator);
});
afterAll(async () => {
  await load.stop();
  await cluster.close();
});

const flood = (order: Partial<typeof usual>) =>
  load.ask<FloodReport>({ kind: 'flood', address: cluster.address(leaderId), ...usual, ...order });

function expectAnsweredOrRefused({ outcomes }: FloodReport, calls: number): void {
  const { ok = 0, E_OVERLOADED = 0, ...others } = outcomes;
  expect(others).toEqual({});
  expect(ok + E_OVERLOADED).toBe(calls);
  expect(ok).toBeGreaterThan(0);
}

/** Checks that leader and term are unchanged, that memory stayed within the limit, and that writes work. */
async function expectStable(): Promise<void> {
  const { leader } = await cluster.succeed<ClusterStatus>(['status']);
  expect(leader).toMatchObject({ id: leaderId, term: before.leader?.term });
  expect(await cluster.node(leaderId).peakMemoryBytes()).toBeLessThan(memoryBytesMax);
  await cluster.succeed(['kv', 'put', 'after', '1']);
}

test('thousands of concurrent calls on 200 connections are answered or refused, without an election', async () => {
  expectAnsweredOrRefused(await flood({ callsPerConnection: 15 }), 3000);
  await expectStable();
}, 90_000);

test('floods of the smallest and the largest values are answered or refused', async () => {
  expectAnsweredOrRefused(await flood({ connections: 20, rounds: 3, valueBytes: 1 }), 600);
  const valueBytes = MIB - 1024;
  expectAnsweredOrRefused(await flood({ connections: 12, callsPerConnection: 4, valueBytes }), 48);
  await expectStable();
}, 120_000);

test('idle connections do not lock out active clients', async () => {
  const address = cluster.address(leaderId);
  await load.ask({ kind: 'crowd', address, connections: 2000, doing: 'idle', callsPerConnection: 0 });
  await cluster.until(
    'served by the node that has the crowd',
    () => cluster.run<ClusterStatus>(['status'], [leaderId]),
    ({ exitCode }) => exitCode === 0,
  );
  expect((await load.ask<CrowdReport>({ kind: 'leave' })).open).toBeLessThanOrEqual(connectionsMax + extraMax);
  await expectStable();
}, 90_000);

test('watchers that never read and requests that never end do not block other clients', async () => {
  const address = cluster.address(leaderId);
  await load.ask({ kind: 'crowd', address, connections: 30, doing: 'watchers', callsPerConnection: 10 });
  await load.ask({ kind: 'crowd', address, connections: 20, doing: 'halting', callsPerConnection: 60 });
  await cluster.until(
    'taking writes beside the crowd',
    () => cluster.run(['kv', 'put', 'beside', '1']),
    ({ exitCode }) => exitCode === 0,
  );
  await load.ask({ kind: 'leave' });
  await expectStable();
}, 90_000);
