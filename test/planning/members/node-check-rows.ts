import { DATA_FORMAT, sameReleaseHint } from '../../../src/base/peer-facts.js';
import { SpaceLevel } from '../../../src/gen/raftctl/v1/member.js';
import type { CheckId, PlanningFacts, SaidFacts } from '../../../src/planning/members/index.js';
import { type healthy, member, type Wanted } from './facts.js';

/** Check, configuration, what is different from a healthy cluster, what is wanted, and the verdict. */
export type CheckRow = [CheckId, Parameters<typeof healthy>[0], Partial<PlanningFacts>, Wanted, string];

const three = { voters: [1, 2, 3] };

/** Id of a data directory. */
export const directory = (digit: string) => digit.repeat(32);
/** Voter `id` left at index 90. */
export const left = (id: number, instance?: string): Partial<PlanningFacts> => ({
  removed: [{ member: { ...member(id), instance, hasVoted: true }, removedIndex: 90, removedMs: 0 }],
});
/** The facts that node `id` reports. */
export const says = (id: number, said: SaidFacts): Partial<PlanningFacts> => ({ said: new Map([[id, said]]) });
const release = (version: string, dataFormat: number | undefined): SaidFacts => ({
  version,
  abilities: { dataFormat, features: [], certificateNames: [] },
});
const running = (stateMachine: string): SaidFacts => ({
  abilities: { dataFormat: DATA_FORMAT, features: [], certificateNames: [], stateMachine },
});
const ticking = (tickMs: number): SaidFacts => ({
  abilities: { dataFormat: DATA_FORMAT, features: [], certificateNames: [], tickMs, electionTicks: 10 },
});
const zones = (byId: Record<number, string>): Partial<PlanningFacts> => ({
  members: Object.entries(byId).map(([id, zone]) => ({ ...member(Number(id)), zone })),
});

/** Node n lies on a line, at a round trip of `placesMs[n - 1]` from its start. */
const along = (...placesMs: number[]): Partial<PlanningFacts> => ({
  distances: new Map(
    placesMs.map((here, at) => [
      at + 1,
      placesMs.map((there, to) => ({ id: to + 1, baseRttMs: Math.abs(here - there) })),
    ]),
  ),
});
const twoLearners = { ...three, learners: [4, 5] };
const short = 'the election timeout of 1.0s is short for the round trip of';
const restart = 'first restart the nodes one at a time with --tick';

/** Cases for the checks of identity and resources. */
export const nodeCheckRows: CheckRow[] = [
  [
    'election-timeout',
    twoLearners,
    along(0, 1, 2, 600, 599),
    { voters: [4, 5] },
    `fail: ${short} 600ms between n1 and n4, so elections could keep failing; ${restart} 500ms, then again with --tick 700ms; a silent leader is then replaced after 7.0s to 14.0s instead of 1.0s to 2.0s`,
  ],
  [
    'election-timeout',
    twoLearners,
    { ...along(0, 1, 2, 240, 3), live: new Set([1, 2, 4]) },
    { voters: [1, 2, 4] },
    `warn: ${short} 240ms between n1 and n4; once all voters are live, restart the nodes one at a time with --tick 300ms; a silent leader is then replaced after 3.0s to 6.0s instead of 1.0s to 2.0s`,
  ],
  [
    'election-timeout',
    twoLearners,
    along(300, 301, 302, 0, 600),
    { voters: [4, 5] },
    `fail: ${short} 600ms between n4 and n5, so elections could keep failing; ${restart} 500ms, then again with --tick 700ms; a silent leader is then replaced after 7.0s to 14.0s instead of 1.0s to 2.0s`,
  ],
  ['election-timeout', three, {}, { voters: [1] }, 'ok: no round trip between the new voters is known'],
  [
    'election-timeout',
    twoLearners,
    says(4, ticking(30)),
    { voters: [1, 2, 4] },
    'warn: the leader has an election timeout of 1.0s, but n4 has 300ms; restart it with --tick 100ms --election-ticks 10',
  ],
  // During a rolling change of the tick, a new voter may have either value.
  [
    'election-timeout',
    twoLearners,
    { said: new Map([2, 4].map((id) => [id, ticking(300)])) },
    { voters: [1, 2, 4] },
    'ok: no round trip between the new voters is known',
  ],
  [
    'election-timeout',
    twoLearners,
    along(0, 1, 2, 100, 900),
    { voters: [1, 2, 4] },
    'ok: the election timeout of 1.0s suits the known round trips of up to 100ms',
  ],
  [
    'election-timeout',
    twoLearners,
    along(0, 1, 2, 240, 3),
    { voters: [1, 2, 4] },
    `warn: ${short} 240ms between n1 and n4; ${restart} 300ms; a silent leader is then replaced after 3.0s to 6.0s instead of 1.0s to 2.0s`,
  ],
  [
    'election-timeout',
    twoLearners,
    along(0, 1, 230, 240, 3),
    { voters: [1, 2, 4] },
    `ok: ${short} 240ms between n1 and n4, as it is now`,
  ],
  [
    'election-timeout',
    twoLearners,
    along(0, 1, 230, 600, 3),
    { voters: [1, 2, 4] },
    `warn: ${short} 600ms between n1 and n4; ${restart} 500ms, then again with --tick 700ms; a silent leader is then replaced after 7.0s to 14.0s instead of 1.0s to 2.0s`,
  ],
  [
    'election-timeout',
    twoLearners,
    along(0, 1, 2, 600, 3),
    { voters: [1, 4] },
    `fail: ${short} 600ms between n1 and n4, so elections could keep failing; ${restart} 500ms, then again with --tick 700ms; a silent leader is then replaced after 7.0s to 14.0s instead of 1.0s to 2.0s`,
  ],

  ['id-reuse', three, left(9), { learners: [4], peers: [4] }, 'ok: 1 id added, none of which was a voter before'],
  ['id-reuse', three, left(3), { voters: [1, 3] }, 'ok: 0 ids added, none of which was a voter before'],
  [
    'id-reuse',
    three,
    left(4, directory('4')),
    { learners: [4], peers: [4] },
    'ok: 4 was a voter before: it may return with its own data directory only',
  ],
  [
    'id-reuse',
    three,
    { ...left(4, directory('4')), ...says(4, { instance: directory('4') }) },
    { learners: [4], peers: [4] },
    'ok: 4 was a voter before: it may return with its own data directory only',
  ],
  [
    'id-reuse',
    three,
    { ...left(4, directory('4')), ...says(4, { instance: directory('f') }) },
    { learners: [4], peers: [4] },
    'fail: 4 was a voter, and left at index 90; it comes back with another data directory: a new node needs an unused id',
  ],
  [
    'id-reuse',
    three,
    left(4),
    { learners: [4], peers: [4] },
    'fail: 4 was a voter, and left at index 90; its data directory is unknown or from before a recovery: a new node needs an unused id',
  ],

  ['node-identity', three, {}, { voters: [1, 3] }, 'ok: 0 new nodes, of no other cluster'],
  [
    'node-identity',
    three,
    says(3, { isWiped: true }),
    { voters: [1, 2, 3] },
    'warn: n3 runs without its data directory: start it with the old one, or run raftctl member replace 3 --with HOST:PORT',
  ],
  [
    'node-identity',
    three,
    says(3, { isWiped: true }),
    { voters: [1, 2] },
    'ok: 0 new nodes, of no other cluster; n3 runs without its data directory, and leaves',
  ],
  ['node-identity', three, {}, { learners: [4], peers: [4] }, 'ok: 4 did not report this yet'],
  [
    'node-identity',
    three,
    says(4, { clusterId: '', incarnation: 1 }),
    { learners: [4, 5], peers: [4, 5] },
    'ok: 1 new node, of no other cluster; 5 did not report this yet',
  ],
  [
    'node-identity',
    three,
    says(4, { clusterId: 'f'.repeat(32), incarnation: 1 }),
    { learners: [4], peers: [4] },
    `fail: n4 belongs to another cluster, ${'f'.repeat(32)}`,
  ],
  [
    'node-identity',
    three,
    { ...says(4, { clusterId: 'c', incarnation: 1 }), clusterId: 'c', incarnation: 2 },
    { learners: [4], peers: [4] },
    'fail: n4 has incarnation 1, but the cluster is at 2: reset it, and use a new id',
  ],

  [
    'version-compat',
    three,
    says(4, release('1.0.0', DATA_FORMAT)),
    { learners: [4], peers: [4] },
    `ok: 1 new node, with data format ${DATA_FORMAT}`,
  ],
  [
    'version-compat',
    three,
    says(4, release('0.3.0', undefined)),
    { learners: [4], peers: [4] },
    `fail: n4 (0.3.0) has data format 3 or older, but the leader (0.3.1) has data format ${DATA_FORMAT}: ${sameReleaseHint}`,
  ],
  [
    'version-compat',
    three,
    {
      said: new Map([
        [1, running('kv')],
        [4, running('jobs')],
      ]),
    },
    { learners: [4], peers: [4] },
    'fail: n4 runs the state machine jobs, but the cluster runs kv',
  ],
  // The version of an existing member is not checked.
  [
    'version-compat',
    three,
    says(3, release('1.0.0', 99)),
    { voters: [1, 3] },
    `ok: 0 new nodes, with data format ${DATA_FORMAT}`,
  ],

  [
    'preferred-zone',
    three,
    { ...zones({ 1: 'a', 2: 'b', 3: 'c' }), preferredZone: 'c' },
    { voters: [1, 2, 4], peers: [4] },
    'warn: no voter remains in the preferred zone c; no zone is set for voter 4',
  ],
  [
    'leader-removed',
    three,
    { ...zones({ 1: 'a', 2: 'b', 3: 'c' }), preferredZone: 'c' },
    { voters: [1, 2, 4], peers: [4] },
    'ok: the leader, n1, stays a voter',
  ],
  ['preferred-zone', three, {}, { voters: [1, 3] }, 'ok: no zone is preferred'],
  ['zone-spof', three, {}, { voters: [1, 3] }, 'ok: the zones of the new voters are not known'],
  [
    'zone-spof',
    three,
    zones({ 1: 'a', 2: 'b', 3: 'c' }),
    { voters: [1, 2, 3], learners: [4], peers: [4] },
    'ok: no zone is a single point of failure for the new voters {1,2,3}',
  ],
  [
    'zone-spof',
    { voters: [1, 2, 3], learners: [4] },
    zones({ 1: 'a', 2: 'b', 3: 'c', 4: 'a' }),
    { voters: [1, 2, 4] },
    'warn: zone a has nodes 1,4 of the new voters {1,2,4}: it becomes a single point of failure',
  ],
  [
    'zone-spof',
    { voters: [1, 2, 3], learners: [4] },
    zones({ 1: 'a', 2: 'b', 3: 'c', 4: 'a' }),
    { voters: [1, 2, 3, 4] },
    'warn: zone a has nodes 1,4 of the new voters {1,2,3,4}: it becomes a single point of failure',
  ],
  [
    'zone-spof',
    three,
    zones({ 1: 'a', 2: 'a', 3: 'b' }),
    { voters: [1, 3] },
    'ok: zone a has node 1 of the new voters {1,3}; one zone is already a single point of failure',
  ],

  ['disk-space', three, {}, { voters: [1, 3] }, 'ok: no snapshot has to be sent'],
  ['disk-space', three, {}, { learners: [4], peers: [4] }, 'ok: the free space of 4 is not known; 8.0 KiB are needed'],
  [
    'disk-space',
    three,
    says(4, { diskFreeBytes: 8192 }),
    { learners: [4], peers: [4] },
    'ok: all nodes that need a snapshot have space for it',
  ],
  [
    'disk-space',
    three,
    says(4, { diskFreeBytes: 8191 }),
    { learners: [4, 5], peers: [4, 5] },
    'fail: n4 has 8.0 KiB free, and needs 8.0 KiB for its reserve and a snapshot of 4.0 KiB',
  ],
  [
    'disk-space',
    three,
    says(4, { diskFreeBytes: 8192, appendReserveBytes: 1024 }),
    { learners: [4], peers: [4] },
    'fail: n4 has 8.0 KiB free, and needs 9.0 KiB for its reserve and a snapshot of 4.0 KiB',
  ],

  ['disk-traffic', three, {}, { voters: [1, 3] }, 'ok: no snapshot has to be sent'],
  ['disk-traffic', three, { firstIndex: 1 }, { learners: [4], peers: [4] }, 'ok: no snapshot has to be sent'],
  [
    'disk-traffic',
    three,
    {},
    { learners: [4], peers: [4] },
    'ok: n1 must send a snapshot of 4.0 KiB to 4, 4.0 KiB in all',
  ],
  [
    'disk-traffic',
    three,
    { snapshotBytes: 851443712 },
    { learners: [4, 5], peers: [4, 5] },
    'warn: n1 must send a snapshot of 812 MiB to 4,5, 1.6 GiB in all: 25.4s at the limit of 64 MiB/s, but 22m42s on a line of 10 Mbit/s',
  ],

  [
    'tolerance-loss',
    { voters: [1, 2, 3, 4] },
    { said: new Map([2, 3].map((id) => [id, { space: SpaceLevel.LOW }])) },
    three,
    'warn: failure tolerance drops 1 -> 0: with voters 1,2,3, losing n1 stops writes; free disk space on n2, so that it can lead',
  ],
  [
    'tolerance-loss',
    { voters: [1, 2, 3, 4, 5] },
    { distances: new Map([2, 3].map((id) => [id, [{ id: 1 }, { id: 4 }, { id: 5 }]])) },
    three,
    'warn: failure tolerance drops 1 -> 0: during the change, losing n1 stops writes; let the voters reach each other: raftctl check net',
  ],
  [
    'tolerance-loss',
    { voters: [1, 2, 3], learners: [4] },
    { distances: new Map([2, 4].map((id) => [id, [{ id: 1 }, { id: 3 }]])) },
    { voters: [1, 2, 4] },
    'warn: failure tolerance drops 1 -> 0: during the change, losing n1 stops writes; let the voters reach each other: raftctl check net',
  ],
  [
    'tolerance-loss',
    { voters: [1, 2, 3, 4, 5] },
    { said: new Map([3, 4, 5].map((id) => [id, { space: SpaceLevel.LOW }])) },
    three,
    'warn: once all live voters can lead, the failure tolerance is 1 instead of 2',
  ],
  [
    'clock-skew',
    three,
    { said: new Map([0, -5000, -5000].map((clockOffsetMs, at) => [at + 1, { clockOffsetMs, rttMs: 2 }])) },
    { voters: [1, 3] },
    'warn: the clock of n1 is 5.0s ahead of the others: timestamps will be inconsistent',
  ],
  ['clock-skew', three, {}, { voters: [1, 3] }, 'ok: 0 clocks compared, no skew found'],
  // A slow announcement makes a correct clock seem behind, but never ahead.
  ['clock-skew', three, says(3, { clockOffsetMs: -3900 }), { voters: [1, 3] }, 'ok: 1 clock compared, no skew found'],
  [
    'clock-skew',
    three,
    says(3, { clockOffsetMs: 900 }),
    { voters: [1, 3] },
    "warn: the clock of n3 is 900ms ahead of the leader's: timestamps will be inconsistent",
  ],
  [
    'clock-skew',
    three,
    says(3, { clockOffsetMs: -1300, rttMs: 2 }),
    { voters: [1, 3] },
    "warn: the clock of n3 is 1.3s behind the leader's: timestamps will be inconsistent",
  ],
  [
    'clock-skew',
    three,
    says(3, { clockOffsetMs: 700, rttMs: 2 }),
    { voters: [1, 3] },
    "warn: the clock of n3 is 700ms ahead of the leader's: timestamps will be inconsistent",
  ],
  [
    'clock-skew',
    three,
    says(3, { clockOffsetMs: -61_500 }),
    { voters: [1, 3] },
    "warn: the clock of n3 is 1m02s behind the leader's: timestamps will be inconsistent",
  ],
  ['clock-skew', three, says(2, { clockOffsetMs: 5000 }), { voters: [1, 3] }, 'ok: 0 clocks compared, no skew found'],
];
