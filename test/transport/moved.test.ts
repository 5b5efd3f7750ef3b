import { afterEach, describe, expect, it } from 'vitest';
import { PeerAddresses } from '../../src/transport/reconnect.js';
import { Nodes, type TestNode } from './network.js';

const nodes = new Nodes();
afterEach(() => nodes.stop());

describe('addresses at which a peer is dialled', () => {
  it('are the one in the member list, and the others only after a failure, in turn', () => {
    const addresses = new PeerAddresses('old:1');
    const seeds = ['seed:1', 'old:1'];
    expect(addresses.next(seeds)).toBe('old:1');
    addresses.seenAt('seen:1');
    addresses.answered(undefined, 'said:1');
    expect([addresses.next(seeds), addresses.elsewhere, addresses.forConnection]).toEqual(['old:1', 'said:1', 'old:1']);
    const tried = [1, 2, 3, 4].map(() => {
      addresses.failed();
      return addresses.next(seeds);
    });
    expect(tried).toEqual(['said:1', 'seen:1', 'seed:1', 'old:1']);
    expect(addresses.forConnection).toBe('said:1');
    addresses.answered('old:1', 'said:1');
    expect(addresses.next(seeds)).toBe('old:1');
    addresses.list('said:1');
    expect([addresses.next([]), addresses.elsewhere]).toEqual(['said:1', undefined]);
  });
});

describe('nodes that were all started at other addresses', () => {
  /** A node that knows only outdated addresses, and optionally a seed. */
  async function lost(id: number, ...seeds: string[]): Promise<TestNode> {
    const node = nodes.make(id, { seeds });
    // Advertises its real address.
    await node.start();
    Object.assign(node.identity, { address: node.member.address, hasMoved: true });
    const old = [1, 2, 3, 4].map((other) => ({ id: other, name: '', address: `127.0.0.${other}:1`, addedIndex: 1 }));
    node.transport.setPeers(old);
    return node;
  }

  it('find each other through one seed, and report their addresses', async () => {
    const first = await lost(1);
    const at = first.member.address;
    const all = [first, await lost(2, at), await lost(3, at), await lost(4, at)];
    for (const node of all) {
      for (const other of all) {
        if (node === other) continue;
        await node.until(() => node.transport.links().some(({ id, hasMoved }) => id === other.id && hasMoved === true));
        expect(node.link(other.id)).toMatchObject({ connected: true, saysAddress: other.member.address });
      }
    }
  });

  it('find one that is started last, although two have found each other before', async () => {
    const seeds: string[] = [];
    const second = nodes.make(2, { seeds });
    await second.start();
    Object.assign(second.identity, { address: second.member.address, hasMoved: true });
    second.transport.setPeers([1, 3].map((id) => ({ id, name: '', address: `127.0.0.${id}:1`, addedIndex: 1 })));
    await lost(3, second.member.address);
    await second.until(() => second.link(3).connected);
    seeds.push((await lost(1)).member.address);
    await second.until(() => second.link(1).connected);
  });

  it('refuse a second process with a copy of the data of a running node', async () => {
    const [first, second, copy] = [nodes.make(1), nodes.make(2), nodes.make(2)];
    for (const node of [first, second, copy]) {
      await node.start();
      Object.assign(node.identity, { address: node.member.address });
    }
    second.transport.setPeers([first.member]);
    await first.until(() => first.transport.links().some(({ id, connected }) => id === 2 && connected));
    copy.transport.setPeers([first.member]);
    await copy.until(() => copy.link(1).isUntried === false);
    const error = expect.stringContaining(`node 2 runs at ${second.member.address}`);
    expect(copy.link(1)).toMatchObject({ connected: false, error });
    expect(second.link(1).connected).toBe(true);
  });

  it('are not confused if an address now belongs to another node', async () => {
    const first = await lost(1);
    const second = await nodes.make(2).start();
    second.transport.setPeers([{ id: 3, name: '', address: first.member.address, addedIndex: 1 }]);
    await second.until(() => second.link(3).isUntried === false);
    expect(second.link(3)).toMatchObject({ connected: false, error: expect.stringContaining('this is node 1') });
  });
});
