import { afterEach, describe, expect, it } from 'vitest';
import type { PeerIdentity } from '../../src/node/ports.js';
import { checkHello, makeHello } from '../../src/transport/hello.js';
import { cluster, introduce, message, type NodeSetup, Nodes, RecordingLogger } from './network.js';

const nodes = new Nodes();
afterEach(() => nodes.stop());

/** Lets node 1 dial node 2 until it is refused, and returns the link's error. */
async function refusal(one: NodeSetup, two: NodeSetup): Promise<string> {
  const [dialler, hearer] = [nodes.make(1, one), nodes.make(2, two)];
  await cluster(dialler, hearer);
  dialler.transport.send([message(1, 2)]);
  await dialler.until(() => dialler.link(2).error.startsWith('refused'));
  expect(dialler.unreachable).toContain(2);
  expect(hearer.received).toEqual([]);
  return dialler.link(2).error;
}

const fresh: Partial<PeerIdentity> = { clusterId: '', incarnation: 0 };
const directory = (digit: string) => digit.repeat(32);
const learners = { isVoter: () => false };

describe('a peer is refused with a reason', () => {
  it('because it belongs to another cluster', async () => {
    expect(await refusal({}, { identity: { clusterId: 'c2' } })).toBe(
      'refused: node 2 belongs to cluster "c2", node 1 to "c1"',
    );
  });

  it.each([
    [5, '5'],
    [undefined, '3 or older'],
  ])('because its data format is %s', async (dataFormat, shown) => {
    const abilities = { dataFormat: 4, features: [], certificateNames: [] };
    const error = await refusal({ identity: { abilities: { ...abilities, dataFormat } } }, { identity: { abilities } });
    expect(error).toContain(`node 1 has data format ${shown}, but node 2 has data format 4`);
  });

  it('because it runs another state machine', async () => {
    expect(await refusal({ identity: { stateMachine: 'register' } }, {})).toContain(
      'node 2 runs state machine "kv", node 1 runs "register"',
    );
  });

  it('because it comes from before the cluster was recovered', async () => {
    expect(await refusal({}, { identity: { incarnation: 2 } })).toContain(
      'node 1 has incarnation 1, but the cluster is at 2 now',
    );
  });

  it('because it is a removed learner, and a new member at another address has its id', async () => {
    const [one, two] = [nodes.make(1), nodes.make(2)];
    await cluster(one, two);
    const member = { id: 2, address: '10.0.0.2:7400' };
    const leader = { ...one.identity, ...learners, configIndex: 9, memberAddresses: () => [member] };
    const hello = { ...makeHello(two.identity, 1), configIndex: 5 };
    expect(checkHello(hello, leader)).toMatchObject({ reason: expect.stringContaining('its id was added again') });
    expect(checkHello(hello, leader, { dialled: 2 })).toEqual({ kind: 'accepted' });
    expect(checkHello({ ...hello, address: member.address }, leader)).toEqual({ kind: 'accepted' });
  });

  it('because it is not a member', async () => {
    expect(await refusal({}, { identity: { configIndex: 7, isKnown: () => false } })).toBe(
      'refused: node 1 is not a member of the cluster since index 7 or before',
    );
  });

  it('because no member has confirmed it, even if it claims a newer configuration', async () => {
    const says = { identity: { configIndex: 2 ** 52 } };
    expect(await refusal(says, { identity: { configIndex: 7, isKnown: () => false } })).toBe(
      'refused: node 1 is not a member as far as node 2 knows, and no member has told it otherwise: if all members that it knew are gone, start node 2 with --join HOST:PORT of another one',
    );
  });

  it('because another node answers at the address that was dialled', async () => {
    const [one, three] = [nodes.make(1), nodes.make(3)];
    await cluster(one, three);
    one.transport.setPeers([{ ...three.member, id: 2 }]);
    one.transport.send([message(1, 2)]);
    await one.until(() => one.link(2).error.startsWith('refused'));
    expect(one.link(2).error).toBe('refused: this is node 3, not node 2');
  });

  it('because two nodes have one id', async () => {
    const [one, twin] = [nodes.make(1), nodes.make(1)];
    await cluster(one, twin);
    one.transport.setPeers([{ ...twin.member, id: 2 }]);
    one.transport.send([message(1, 2)]);
    await one.until(() => one.link(2).error.startsWith('refused'));
    expect(one.link(2).error).toBe('refused: node 1 speaks to itself: two nodes have one id');
  });

  it('because it is a voter without data, whichever side dials', async () => {
    const text =
      'voter 2 has no data: it is not bootstrapped yet, or has lost its data; if so, remove it and add it again as a new member';
    expect(await refusal({}, { identity: fresh })).toBe(`refused: ${text}`);
    await nodes.stop();
    const [one, two] = [nodes.make(1), nodes.make(2, { identity: fresh })];
    await cluster(one, two);
    two.transport.send([message(2, 1)]);
    await two.until(() => two.link(1).error.startsWith('refused'));
    expect(two.link(1).error).toBe(`refused: ${text}`);
  });

  it('because it is a voter that has lost its data and does not know it', () => {
    const [one, two] = [nodes.make(1), nodes.make(2, { identity: fresh })];
    expect(checkHello(makeHello(two.identity, 1), one.identity)).toMatchObject({ kind: 'refused' });
    const learner = { ...one.identity, isVoter: () => false };
    expect(checkHello(makeHello(two.identity, 1), learner)).toEqual({ kind: 'accepted' });
  });

  it('because it is a voter that has lost its data, even if a lagging node has adopted it', () => {
    const [one, two] = [nodes.make(1).identity, nodes.make(2, { identity: fresh }).identity];
    const lagging = { ...nodes.make(3).identity, isVoter: () => false };
    expect(checkHello(makeHello(lagging, 2), two)).toEqual({ kind: 'accepted' });
    const takenIn = { ...two, clusterId: 'c1', incarnation: 1, isVoter: () => false, configIndex: 0 };
    const reason = 'voter 2 has lost its data: remove it and add it again as a new member';
    expect(checkHello(makeHello(takenIn, 1), one)).toMatchObject({ kind: 'refused', reason });
    expect(checkHello(makeHello(one, 2), takenIn)).toMatchObject({ kind: 'refused', reason });
    // A new member is not a voter yet.
    const leader = { ...one, isVoter: () => false };
    expect(checkHello(makeHello(takenIn, 1), leader)).toEqual({ kind: 'accepted' });
    expect(checkHello(makeHello(leader, 2), takenIn)).toEqual({ kind: 'accepted' });
  });

  it('because it has the wrong data directory, in both dial directions', async () => {
    const logger = new RecordingLogger();
    const reason =
      'node 2 has another data directory (ffffffff, not 22222222). Was it wiped? Remove it and add it under a new id';
    const knows: NodeSetup = { logger, identity: { instanceOf: (id) => (id === 2 ? directory('2') : undefined) } };
    const wiped: NodeSetup = { logger, identity: { instance: directory('f') } };
    const [one, two] = [nodes.make(1, knows), nodes.make(2, wiped)];
    await cluster(one, two);
    for (const [from, to] of [
      [one, two],
      [two, one],
    ] as const) {
      await from.until(() => {
        from.transport.send([message(from.id, to.id)]);
        return from.link(to.id).error.startsWith('refused');
      });
      expect(from.link(to.id)).toMatchObject({ connected: false, error: `refused: ${reason}` });
    }
    expect([one.received, two.received]).toEqual([[], []]);
    const refusals = logger.lines.filter((line) => line.message === 'peer refused');
    expect(refusals.map(({ fields }) => fields)).toContainEqual({ peer: 2, reason });
    expect(refusals.map(({ fields }) => fields)).toContainEqual({ peer: 1, reason });
  });

  it('because it is fresh but has the id of a member', () => {
    const knows = { ...nodes.make(1).identity, isVoter: () => false, instanceOf: () => directory('2') };
    const wiped = {
      ...nodes.make(2).identity,
      ...fresh,
      isVoter: () => false,
      configIndex: 0,
      instance: directory('f'),
    };
    const refused = { kind: 'refused', reason: expect.stringContaining('node 2 has another data directory') };
    expect(checkHello(makeHello(knows, 2), wiped)).toMatchObject(refused);
    expect(checkHello(makeHello(wiped, 1), knows)).toMatchObject(refused);
    const { instance: _, ...silent } = makeHello(wiped, 1);
    expect(checkHello(silent, knows)).toMatchObject({ reason: expect.stringContaining('(unknown, not') });
  });

  it('regardless of its configuration index, but an outdated sender cannot judge the receiver', () => {
    const two = { ...nodes.make(2).identity, configIndex: 9, instance: directory('f') };
    const one = (configIndex: number) => ({ ...nodes.make(1).identity, configIndex, instanceOf: () => directory('2') });
    for (const [configIndex, kind] of [
      [8, 'accepted'],
      [9, 'refused'],
      [10, 'refused'],
    ] as const) {
      expect(checkHello(makeHello(two, 1), one(configIndex))).toMatchObject({ kind: 'refused' });
      expect(checkHello(makeHello(one(configIndex), 2), two)).toMatchObject({ kind });
    }
  });

  it('because neither of the two belongs to a cluster', async () => {
    const identity = { ...fresh, ...learners };
    expect(await refusal({ identity }, { identity })).toBe('refused: neither node 2 nor node 1 belongs to a cluster');
  });

  it('that is logged only once', async () => {
    const logger = new RecordingLogger();
    const [one, two] = [nodes.make(1), nodes.make(2, { logger, identity: { clusterId: 'c2' } })];
    await cluster(one, two);
    await one.until(() => {
      one.transport.send([message(1, 2)]);
      return one.unreachable.length >= 4;
    });
    expect(logger.lines.filter((line) => line.message === 'peer refused').length).toBe(1);
  });
});

describe('a link', () => {
  it('reports the data directory, version and clock offset of its peer', async () => {
    let [nowMs, jumpMs] = [0, 0];
    const startMs = Date.UTC(2030, 0);
    const [one, two] = [nodes.make(1, { clock: () => nowMs }), nodes.make(2, { identity: { version: '1.2.3' } })];
    Object.defineProperty(one.identity, 'wallClockMs', { get: () => startMs + nowMs + jumpMs });
    Object.defineProperty(two.identity, 'wallClockMs', { get: () => startMs + nowMs + 700 });
    await cluster(one, two);
    await one.until(() => one.link(2).clockOffsetMs !== undefined);
    const { instance } = two.identity;
    expect(one.link(2)).toMatchObject({ instance, version: '1.2.3', clockOffsetMs: 700 });
    // A jump of its own clock shows at once, before the next ping.
    jumpMs = 60_000;
    expect(one.link(2).clockOffsetMs).toBe(700 - jumpMs);
    await two.stop();
    await one.until(() => !one.link(2).connected);
    expect(one.link(2).instance).toBeUndefined();
    // The clock of the stopped peer runs on, and can still outvote the one that has jumped.
    nowMs += 1000;
    expect(one.link(2).wallClockMs).toBe(startMs + 1700);
  });

  it('is closed if its peer turns out to have the wrong data directory', async () => {
    const [one, two] = [nodes.make(1), nodes.make(2)];
    await cluster(one, two);
    await one.until(() => one.link(2).connected);
    Object.assign(one.identity, { instanceOf: () => two.identity.instance });
    one.transport.setPeers([two.member]);
    expect(one.link(2).connected).toBe(true);
    Object.assign(one.identity, { instanceOf: () => directory('a') });
    one.transport.setPeers([two.member]);
    expect(one.link(2)).toMatchObject({ connected: false, error: expect.stringContaining('another data directory') });
    expect(one.unreachable).toEqual([2]);
  });

  it('sends the member list on connecting and on each change', async () => {
    const members = (configIndex: number) => ({
      configIndex,
      members: [{ id: 1, instance: directory('1') }, { id: 9 }],
    });
    const [one, two] = [nodes.make(1, { identity: { members: members(1) } }), nodes.make(2)];
    await cluster(one, two);
    await two.until(() => two.told.some(({ members: told }) => told.configIndex === 1));
    Object.assign(one.identity, { configIndex: 5, members: members(5) });
    introduce(one, two);
    await two.until(() => two.told.some(({ members: told }) => told.configIndex === 5));
    expect(two.told.at(-1)).toEqual({ from: 1, members: members(5) });
  });
});

describe('a fresh node', () => {
  it('accepts any sender, but joins a cluster only after a complete snapshot', async () => {
    const joined: string[] = [];
    const onAdopt = async (clusterId: string) => void joined.push(clusterId);
    const two = nodes.make(2, { identity: { clusterId: '' }, onAdopt });
    const one = nodes.make(1, { identity: learners });
    const three = nodes.make(3, { identity: { ...learners, clusterId: 'c3', incarnation: 77 } });
    await cluster(two, one, three);
    two.transport.setPeers([]);
    one.transport.send([message(1, 2)]);
    three.transport.send([message(3, 2)]);
    await two.until(() => new Set(two.received.map(({ from }) => from)).size === 2);
    two.transport.send([message(2, 1)]);
    await one.until(() => one.received.length === 1);
    expect(joined).toEqual([]);
  });
});

it.each([
  [{ clusterId: 'c2' }, 'node 2 belongs to cluster "c2"'],
  [{ clusterId: 'c1', firstConfiguration: 'voters 2' }, 'node 2 was bootstrapped with "voters 2"'],
])('a fresh node that is bootstrapped as %o disconnects the peers of another cluster', async (own, reason) => {
  const one = nodes.make(1, { identity: { ...learners, firstConfiguration: 'voters 1' } });
  const two = nodes.make(2, { identity: { ...fresh, ...learners } });
  await cluster(one, two);
  await two.until(() => two.link(1).connected);

  Object.assign(two.identity, { ...own, incarnation: 1 });
  two.transport.setPeers([one.member, two.member]);
  expect(two.link(1)).toMatchObject({ connected: false, error: expect.stringContaining(reason) });
  await one.until(() => one.link(2).error.includes(reason));
});
