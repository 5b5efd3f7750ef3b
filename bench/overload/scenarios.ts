import type { AttackOrder } from './attack.js';
import type { CrowdOrder } from './crowd.js';
import type { FloodOrder } from './flood.js';

const KIB = 1024;
const deadlineMs = 60_000;

/** Load on the leader, optionally with a crowd or an attack at the same time. */
export interface Scenario {
  readonly name: string;
  readonly crowd?: Omit<CrowdOrder, 'kind' | 'address'>;
  readonly attack?: AttackOrder['doing'];
  readonly flood: Omit<FloodOrder, 'kind' | 'address'>;
}

/** The baseline: a load that the cluster handles well. */
const baseline = {
  connections: 8,
  callsPerConnection: 16,
  rounds: 30,
  valueBytes: 256,
  reads: 0,
  deadlineMs,
};

export const scenarios: readonly Scenario[] = [
  { name: 'baseline: 128 writes in flight', flood: baseline },
  {
    name: 'a burst: 2,000 writes over 200 connections at once',
    flood: { ...baseline, connections: 200, callsPerConnection: 10, rounds: 1 },
  },
  {
    name: 'ten times as much: 1,280 writes in flight, refused ones repeated at once',
    flood: { ...baseline, connections: 80, rounds: 20 },
  },
  {
    name: 'a hundred times as much: 12,800 writes and reads',
    flood: { ...baseline, connections: 200, callsPerConnection: 64, rounds: 1, reads: 0.25 },
  },
  {
    name: 'tiny: 1 byte, 2,000 in flight',
    flood: { ...baseline, connections: 100, callsPerConnection: 20, rounds: 3, valueBytes: 1 },
  },
  {
    name: 'giant: 1 MiB, 400 in flight',
    flood: { ...baseline, connections: 50, callsPerConnection: 8, rounds: 1, valueBytes: KIB ** 2 - KIB },
  },
  {
    name: 'with 3,000 idle connections',
    crowd: { doing: 'idle', connections: 3000, callsPerConnection: 0 },
    flood: { ...baseline, rounds: 10 },
  },
  {
    name: 'with 500 watchers that never read',
    crowd: { doing: 'watchers', connections: 50, callsPerConnection: 10 },
    flood: { ...baseline, rounds: 10 },
  },
  {
    name: 'with 5,000 requests that never end',
    crowd: { doing: 'halting', connections: 50, callsPerConnection: 100 },
    flood: { ...baseline, rounds: 10 },
  },
  {
    name: 'with 8,000 health checks without a message, again and again',
    attack: 'health checks',
    flood: { ...baseline, rounds: 10 },
  },
  {
    name: 'with health checks with messages of 4 MiB',
    attack: 'large messages',
    flood: { ...baseline, rounds: 10 },
  },
  {
    name: 'with 1,010 connections that never finish their preface',
    attack: 'slow connections',
    flood: { ...baseline, rounds: 10 },
  },
  {
    name: 'with 360 constant readers of history and status',
    attack: 'reads',
    flood: { ...baseline, rounds: 10 },
  },
];
