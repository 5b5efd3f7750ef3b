import { afterEach, describe, expect, it } from 'vitest';
import type { LostEntries } from '../../src/base/peer-facts.js';
import type { PeerIdentity } from '../../src/node/ports.js';
import { admit, makeHello } from '../../src/transport/hello.js';
import { cluster, message, Nodes } from './network.js';

const nodes = new Nodes();
afterEach(() => nodes.stop());

const directory = (digit: string) => digit.repeat(32);

/** A node whose log ends at `last`. */
function endingAt(last: () => number): Partial<PeerIdentity> {
  return {
    instance: directory('2'),
    committed: { index: last(), term: 1 },
    lost: (remembered) =>
      remembered !== undefined && remembered.index > last()
        ? { first: last() + 1, last: remembered.index, byOthers: false }
        : undefined,
  };
}

describe('a node that comes back', () => {
  it('learns its last commit from its peers, and refuses them if it has lost that entry', async () => {
    let last = 9;
    const peer = nodes.make(1, { identity: { instanceOf: () => directory('2') } });
    const node = nodes.make(2, { identity: endingAt(() => last) });
    await cluster(peer, node);
    peer.transport.send([message(1, 2)]);
    await node.until(() => node.received.length > 0);
    await node.restart();
    node.transport.setPeers([peer.member]);
    await node.until(() => node.link(1).connected);
    expect(node.lost).toEqual([]);

    last = 7;
    await node.restart();
    node.transport.setPeers([peer.member]);
    await node.until(() => node.lost.length > 0);
    expect(node.lost[0]).toEqual({ first: 8, last: 9, byOthers: false });
    await peer.until(() => peer.link(2).error.startsWith('refused'));
    expect(peer.link(2).error).toBe('refused: node 2 has lost entries 8 to 9: replace it');
  });

  /** The verdict of node 2, whose log ends at 7, on a hello that remembers entry 9. */
  async function hears(speaker: Partial<PeerIdentity>, hearer: Partial<PeerIdentity> = {}): Promise<LostEntries[]> {
    const lost: LostEntries[] = [];
    const { identity } = nodes.make(1, { identity: { instanceOf: () => directory('2'), ...speaker } });
    const { identity: own } = nodes.make(2, { identity: { ...endingAt(() => 7), ...hearer } });
    const never = () => Promise.reject(new Error('not asked for'));
    await admit(makeHello(identity, 2, { index: 9, term: 1, instance: directory('2') }), own, {
      ...{ onMessages() {}, onUnreachable() {}, onSnapshotReceived() {}, onSnapshotOffered: never, onAdopt: never },
      onLost: (found) => void lost.push(found),
    });
    return lost;
  }

  it('ignores claims from non-members, and claims about another data directory', async () => {
    expect(await hears({})).toHaveLength(1);
    expect(await hears({}, { isKnown: () => false })).toEqual([]);
    expect(await hears({ instanceOf: () => directory('3') })).toEqual([]);
  });
});
