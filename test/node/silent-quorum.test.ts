import { afterEach, describe, expect, it } from 'vitest';
import { put } from './calls.js';
import { cluster, inZones, node } from './zones.js';

afterEach(() => cluster.close());

describe('a leader whose voters fall silent', () => {
  /** Returns how long node 1 keeps leading, with this many writes of 250 kB in flight. */
  async function leadsForSeconds(writes: number): Promise<number> {
    await put(cluster.at(1), 'before');
    for (const id of [2, 3]) cluster.network.silence(id, 1);
    const fromMs = cluster.clock.nowMs;
    const puts = Array.from({ length: writes }, () => put(cluster.at(1), 'key', 'x'.repeat(250_000)));
    const outcomes = Promise.allSettled(puts);
    await cluster.until(() => !node(1).isLeader() || undefined);
    const elapsedMs = cluster.clock.nowMs - fromMs;
    expect((await outcomes).filter(({ status }) => status === 'fulfilled')).toEqual([]);
    return Math.round(elapsedMs / 1000);
  }

  it.each([
    { zones: 'acc', writes: 0, seconds: 0 },
    { zones: 'acc', writes: 3, seconds: 3 },
    { zones: 'acc', writes: 20, seconds: 10 },
    { zones: 'abb', writes: 3, seconds: 0 },
  ])('without node 3, waits $seconds s for $writes writes in $zones', async ({ zones, writes, seconds }) => {
    await inZones(zones);
    for (const id of [1, 2]) cluster.network.cut(id, 3);
    expect(await leadsForSeconds(writes)).toBe(seconds);
  });

  it('reports that it waits, until a voter answers again', async () => {
    await inZones('acc');
    for (const id of [1, 2]) cluster.network.cut(id, 3);
    await put(cluster.at(1), 'before');
    expect(node(1).awaitsQuorum()).toBe(false);
    const term = node(1).term();
    cluster.network.silence(2, 1);
    const puts = Array.from({ length: 20 }, () => put(cluster.at(1), 'key', 'x'.repeat(250_000)));
    await cluster.until(() => node(1).awaitsQuorum() || undefined);
    cluster.network.heal();
    await Promise.all(puts);
    await cluster.until(() => !node(1).awaitsQuorum() || undefined);
    expect(node(1).term()).toBe(term);
  });

  it('does not wait if the others can elect a leader without it', async () => {
    await inZones('acc');
    expect(await leadsForSeconds(3)).toBe(0);
  });

  it('does not wait if a peer reaches the voter that it has lost', async () => {
    await inZones('acc');
    cluster.network.cut(1, 3);
    expect(await leadsForSeconds(3)).toBe(0);
  });
});
