import { afterEach, describe, expect, it, vi } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { ChangePhase } from '../../src/gen/raftctl/v1/member.js';
import { seededPart } from '../harness/environment.js';
import { put } from './calls.js';
import { begin, change, peers, sets } from './changes/changes.js';
import { tickMs } from './cluster-clock.js';
import { cluster, inZones, leaderAfter, leads, node, prefer, update } from './zones.js';

afterEach(() => cluster.close());

/** Each node counts its own returns, so all step-downs of node 3 must choose the same successor. */
async function stepDownToOne(): Promise<void> {
  for (const id of [1, 2]) await cluster.untilCaughtUp(cluster.at(3), id);
  expect(await node(3).stepDown(0)).toMatchObject({ to: 1 });
}

describe('the preferred zone', () => {
  it.each([
    ['has a broken link', 'cut'],
    ['cannot be dialled', 'blockDialling'],
  ] as const)('does not lead in a plan while its voter %s', async (_, fault) => {
    await inZones('abcc');
    cluster.network[fault](3, 2);
    await prefer('b');
    const [first] = await change(cluster.at(1), { voters: sets(1, 2, 3), dryRun: true });
    expect(first?.plan?.latency?.leaderAfter).toBe(1);
  });

  it('gets the leadership back only after the members have dialled its voter', async () => {
    await inZones('abc');
    await cluster.crash(2);
    await prefer('b');
    cluster.network.untested.add(2);
    await cluster.start(2);
    expect(await leaderAfter(15)).toBe(1);
    cluster.network.untested.clear();
    await leads(2);
  });

  it('gets the leadership at once, and again after a failure, once it has stayed healthy', async () => {
    await inZones('abc');
    expect(await prefer('c')).toEqual({ previous: '', leader: 3, leaderZone: 'c' });
    for (let flap = 0; flap < 3; flap++) {
      await cluster.crash(3);
      await leaderAfter(1);
      await cluster.start(3);
      expect(await leaderAfter(6)).not.toBe(3);
    }
    await leads(3);
    expect(node(3).status().preferredZone).toBe('c');
  });

  it('gets no hand-over while its voter lacks an old entry', async () => {
    await inZones('abc');
    cluster.network.lose(MessageType.APPEND, 3);
    await put(cluster.at(1), 'a');
    await leaderAfter(2);
    const transfer = vi.spyOn(node(1)['context'].core, 'transferLeader');
    expect(await prefer('c')).toMatchObject({ leader: 1 });
    expect(transfer).not.toHaveBeenCalled();
    cluster.network.heal();
    await leads(3);
  });

  it('gets the leadership at once if its voter catches up in a moment', async () => {
    await inZones('abc');
    cluster.network.lose(MessageType.APPEND, 3);
    await put(cluster.at(1), 'a');
    await leaderAfter(2);
    const preferred = prefer('c');
    await cluster.until(() => node(1).status().preferredZone === 'c' || undefined);
    cluster.network.heal();
    expect(await preferred).toMatchObject({ leader: 3 });
  });

  it('waits longer after each return', async () => {
    await inZones('abc');
    await prefer('c');
    await stepDownToOne();
    expect(await leaderAfter(13)).toBe(3);
    await stepDownToOne();
    expect(await leaderAfter(13)).not.toBe(3);
    await leads(3);
  });

  it('has its remaining wait in the status of the leader, until its voter fails', async () => {
    await inZones('abc');
    await prefer('c');
    await stepDownToOne();
    const firstMs = await cluster.until(() => node(1).status().zoneReturnMs);
    await leaderAfter(2);
    expect(node(1).status().zoneReturnMs).toBeLessThan(firstMs);
    await cluster.crash(3);
    await leaderAfter(1);
    expect(node(1).status().zoneReturnMs).toBeUndefined();
  });

  it('does not wait longer after each drain', async () => {
    await inZones('abc');
    await prefer('c');
    for (let round = 0; round < 2; round++) {
      for (const id of [1, 2]) await cluster.untilCaughtUp(cluster.at(3), id);
      expect(await node(3).drain()).toMatchObject({ leader: 1 });
      await leaderAfter(1);
      await node(3).undrain();
      expect(await leaderAfter(13)).toBe(3);
    }
  });

  it('must have a member, and can be cleared', async () => {
    await inZones('abc');
    await expect(prefer('x')).rejects.toThrow('no member is in zone "x"; there are a, b, c');
    await prefer('a');
    expect(await prefer('')).toMatchObject({ previous: 'a' });
    await node(1).stepDown(0);
    expect(await leaderAfter(13)).not.toBe(1);
  });

  it('waits while its voter is drained', async () => {
    await inZones('abc');
    await prefer('a');
    await node(1).drain();
    expect(await leaderAfter(13)).not.toBe(1);
    await node(1).undrain();
    await leads(1);
  });

  it('waits while its voter reaches only the leader', async () => {
    await inZones('aabbc');
    for (const id of [2, 3, 4]) cluster.network.cut(5, id);
    await prefer('c');
    const { hardState } = node(1).status();
    await leaderAfter(13);
    expect(node(1).status()).toMatchObject({ leader: 1, hardState: { term: hardState?.term } });
    cluster.network.heal();
    await leads(5);
  });

  it('waits for a running change', async () => {
    await inZones('abc');
    const id = await begin(cluster.at(1), { voters: sets(1, 2, 3, 4), peers: peers(4) }, ChangePhase.CATCHING_UP);
    await prefer('c');
    expect(await leaderAfter(13)).toBe(1);
    await node(1).abortChange({ id, by: '', reason: '' });
    await leads(3);
  });

  it('yields to a named leader, even after a failed transfer, until it is set again', async () => {
    await inZones('abc');
    await prefer('a');
    await node(1).transferLeader(2, undefined);
    cluster.network.lose(MessageType.TIMEOUT_NOW, 3);
    await expect(node(2).transferLeader(3, undefined)).rejects.toMatchObject({ code: 'E_TRANSFER_TIMEOUT' });
    expect(await leaderAfter(13)).toBe(2);
    expect(await prefer('a')).toMatchObject({ leader: 1 });
  });

  it('yields to the leader that a change names', async () => {
    await inZones('aabc');
    await prefer('a');
    await begin(cluster.at(1), { voters: sets(1, 3, 4), leaderAfter: 4 });
    await leads(4);
    expect(await leaderAfter(15)).toBe(4);
  });

  it('is not overridden by a transfer that failed', async () => {
    await inZones('abc');
    await prefer('a');
    cluster.network.lose(MessageType.TIMEOUT_NOW, 2);
    await expect(node(1).transferLeader(2, undefined)).rejects.toMatchObject({ code: 'E_TRANSFER_TIMEOUT' });
    cluster.network.heal();
    await leaderAfter(1);
    expect(await node(1).stepDown(0)).toMatchObject({ to: 2 });
    expect(await leaderAfter(13)).toBe(1);
  });

  it('is left alone while its voter is too far from a majority', async () => {
    await inZones('abc');
    cluster.network.rttMs = (from, to) => ([from, to].includes(3) ? 20 * tickMs : 10);
    expect(await prefer('c')).toMatchObject({ leader: 1 });
    expect(await leaderAfter(13)).toBe(1);
    cluster.network.rttMs = () => 10;
    await leads(3);
  });

  // 80 failures last longer than the time after which attempts are forgotten.
  it.each(seededPart([80, 4], 2))(
    'keeps the longer wait for as long as it keeps failing, %i times',
    async (failures) => {
      await inZones('abc');
      await prefer('c');
      await stepDownToOne();
      await leads(3);
      await stepDownToOne();
      for (let failure = 0; failure < failures; failure++) {
        cluster.network.blockDialling(2, 3);
        await leaderAfter(1);
        cluster.network.heal();
        expect(await leaderAfter(7)).not.toBe(3);
      }
      expect(await leaderAfter(7)).not.toBe(3);
      await leads(3);
    },
  );
});

describe('a voter that is over an election timeout behind', () => {
  async function withLaggingThree() {
    await inZones('abc');
    await update({ id: 3, priority: 10 });
    await cluster.untilCaughtUp(cluster.at(1), 3);
    cluster.network.lose(MessageType.APPEND, 3);
    await put(cluster.at(1), 'a');
    await leaderAfter(1.2);
    return vi.spyOn(node(1)['context'].core, 'transferLeader');
  }

  it('is refused as a named leader, without a pause of the writes', async () => {
    const transfer = await withLaggingThree();
    await expect(node(1).transferLeader(3, undefined)).rejects.toMatchObject({ code: 'E_TARGET_LAG', changed: 'no' });
    expect(transfer).not.toHaveBeenCalled();
  });

  it('is not tried by a drain, whatever its priority', async () => {
    const transfer = await withLaggingThree();
    await node(1).drain();
    expect(transfer.mock.calls).toEqual([[2]]);
  });

  it('fails the plan of a change that names it, and is not tried if that risk is accepted', async () => {
    const transfer = await withLaggingThree();
    const wanted = { learners: sets(4), peers: peers(4), leaderAfter: 3 };
    const facts = [expect.stringContaining('n3, the successor, lags more than')];
    await expect(change(cluster.at(1), wanted)).rejects.toMatchObject({ facts });
    const events = await change(cluster.at(1), { ...wanted, acceptRisks: ['leader-removed'] });
    expect(events.at(-1)?.text).toBe('done: node 1 leads instead of node 3');
    expect(transfer).not.toHaveBeenCalled();
  });

  it('is reported as lagging in a plan, and as not live only after it has stopped', async () => {
    await withLaggingThree();
    await cluster.until(
      () =>
        node(1)
          .status()
          .progress.find(({ id }) => id === 3)?.farBehind,
    );
    const wanted = { learners: sets(4), peers: peers(4), leaderAfter: 3 };
    const refusal = (reason: string) => ({ facts: [expect.stringContaining(`n3, the successor, ${reason}`)] });
    await expect(change(cluster.at(1), wanted)).rejects.toMatchObject(refusal('answers, but does not keep up'));
    await cluster.crash(3);
    await leaderAfter(2);
    await expect(change(cluster.at(1), wanted)).rejects.toMatchObject(refusal('is not live'));
  });
});
