import { expect, onTestFinished, test, vi } from 'vitest';
import type { LeaderHint } from '../../../src/base/errors.js';
import type { LeaseCheck } from '../../../src/gen/raftctl/v1/lease.js';
import type { LeaseClock } from '../../../src/kv/lease-clock.js';
import type { EtcdContext } from '../../../src/server/etcd/context.js';
import { LeaseRouter } from '../../../src/server/etcd/lease-router.js';

const leader = { id: 1, address: '10.0.0.1:7400', term: 2 };
const renewed = { ttlSeconds: 10, remainingMs: 10_000, expiring: false };

/** The router of node 2, with an election timeout of 1 s. The test sets its time, its leader and its line. */
function follower() {
  const world = { nowMs: 0, leader: undefined as LeaderHint | undefined, isLineUp: true };
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => world.nowMs);
  onTestFinished(() => clock.mockRestore());
  const onStatusChange = vi.fn<(listener: () => void) => void>();
  const onLeaderSilent = vi.fn();
  const check = async (checks: LeaseCheck[]) =>
    world.isLineUp ? checks.map(() => renewed) : Promise.reject(new Error('no answer'));
  const context: object = {
    node: { id: 2, leader: () => world.leader, onStatusChange },
    config: { electionTicks: 10, tickMs: 100 },
    dialLeases: () => ({ check, close: () => {} }),
    onLeaderSilent,
  };
  const router = new LeaseRouter(context as EtcdContext, {} as LeaseClock);
  const follow = (next: LeaderHint | undefined) => {
    world.leader = next;
    onStatusChange.mock.lastCall?.[0]();
  };
  follow(leader);
  const renew = () => router.check({ id: '1', renew: true }, { isFinished: false });
  return { world, follow, onLeaderSilent, renew };
}

test('a renewal fails early if the leader stays in office, but does not answer this node', async () => {
  const { world, renew, onLeaderSilent } = follower();
  world.isLineUp = false;
  const renewal = renew();
  world.nowMs = 3000;
  await expect(renewal).rejects.toMatchObject({ code: 'E_CONN_TIMEOUT', retryable: true });
  expect(onLeaderSilent).toHaveBeenCalledWith(leader);
});

test('a renewal outlasts a gap without a leader, even if the same leader returns', async () => {
  const { world, follow, renew } = follower();
  world.isLineUp = false;
  const renewal = renew();
  follow(undefined);
  await new Promise(setImmediate);
  Object.assign(world, { nowMs: 4000, isLineUp: true });
  follow(leader);
  expect(await renewal).toEqual(renewed);
});
