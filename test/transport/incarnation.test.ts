import { afterEach, describe, expect, it } from 'vitest';
import { admit, makeHello } from '../../src/transport/hello.js';
import { cluster, message, Nodes } from './network.js';

const nodes = new Nodes();
afterEach(() => nodes.stop());

describe('nodes of two incarnations of a cluster', () => {
  it('refuse each other and notify the older node, in both dial directions', async () => {
    for (const [older, newer] of [
      [1, 2],
      [2, 1],
    ] as const) {
      const lost = nodes.make(older);
      const survivor = nodes.make(newer, { identity: { incarnation: 2 } });
      await cluster(lost, survivor);
      // Only a response from a dialled node is trusted, so the event reports the direction.
      await lost.until(() => lost.superseded.some(({ isDialled }) => isDialled));
      expect(lost.superseded.find(({ isDialled }) => isDialled)).toEqual({
        ...{ by: newer, incarnation: 2 },
        ...{ address: survivor.member.address, isDialled: true },
      });
      await lost.until(() => lost.link(newer).error.startsWith('refused'));
      expect(lost.link(newer).error).toContain(
        `node ${older} has incarnation 1, but the cluster is at 2 now: it was recovered without that node`,
      );
      lost.transport.send([message(older, newer)]);
      await survivor.until(() => survivor.link(older).error.startsWith('refused'));
      expect([new Set(survivor.outdated), lost.outdated]).toEqual([new Set([older]), []]);
      expect([survivor.superseded, survivor.received, lost.received]).toEqual([[], [], []]);
      await nodes.stop();
    }
  });

  it('remember the later one after its node has stopped, until the real member is back', async () => {
    const [old, copy] = [nodes.make(1), nodes.make(2, { identity: { incarnation: 2 } })];
    await cluster(old, copy);
    await old.until(() => old.link(2).laterIncarnation === 2);
    expect(copy.link(1).laterIncarnation).toBeUndefined();

    await copy.stop();
    await old.until(() => !old.link(2).error.startsWith('refused:'));
    expect(old.link(2).laterIncarnation).toBe(2);

    const real = nodes.make(2);
    await real.start();
    real.transport.setPeers([old.member]);
    await old.until(() => old.link(2).connected);
    expect(old.link(2).laterIncarnation).toBeUndefined();
  });

  it('ignore a later incarnation from a non-member or another cluster', async () => {
    const told: number[] = [];
    const lost = nodes.make(1, { identity: { isKnown: (id) => id === 2 } });
    const events = { onSuperseded: (by: number) => void told.push(by) };
    const speak = async (from: number, clusterId: string) => {
      const { identity } = nodes.make(from, { identity: { incarnation: 7, clusterId } });
      const never = () => Promise.reject(new Error('not asked for'));
      const silent = {
        onMessages() {},
        onUnreachable() {},
        onSnapshotReceived() {},
        onSnapshotOffered: never,
        onAdopt: never,
      };
      return admit(makeHello(identity, 1), lost.identity, { ...silent, ...events });
    };
    expect(await speak(3, 'c1')).toMatchObject({ kind: 'refused' });
    expect(await speak(2, 'c9')).toMatchObject({ kind: 'refused' });
    expect(told).toEqual([]);
    expect(await speak(2, 'c1')).toMatchObject({ kind: 'refused', incarnations: { speaker: 7, hearer: 1 } });
    expect(told).toEqual([2]);
  });
});
