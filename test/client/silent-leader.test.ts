import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { viewCluster } from '../../src/client/cluster-view.js';
import type { Client } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import { changeMembers, listMembers, updateMember, watchChange } from '../../src/client/member-changes.js';
import type { ClientOptions } from '../../src/client/routing/options.js';
import { PeerLink } from '../../src/gen/raftctl/v1/cluster.js';
import {
  ChangeMembersRequest,
  ChangeMembersResponse,
  ChangePhase,
  ListMembersResponse,
  UpdateMemberRequest,
} from '../../src/gen/raftctl/v1/member.js';
import { errorOf, type FakeNode, startTrio, withoutLeader } from './fake-node.js';

const unknownToken = new RaftctlError('E_PERMISSION', 'the token is not one that this node knows');

let nodes: [FakeNode, FakeNode, FakeNode];
let adapter: Client;

/** Longer than a test may run, so that a busy machine cannot change a result. */
const timeoutMs = 600_000;

function connect(options: Partial<ClientOptions> = {}): Client {
  return openClient({ endpoints: [nodes[1].address], timeoutMs, dialTimeoutMs: timeoutMs, ...options });
}

beforeEach(async () => {
  nodes = await startTrio();
  adapter = connect();
});
afterEach(() => {
  vi.restoreAllMocks();
  adapter.close();
  for (const node of nodes) node.stop();
});

/** Sets whether the followers report a connection to the leader. */
function linkedToLeader(connected: boolean): void {
  for (const { status } of nodes.slice(1)) status.links = [PeerLink.fromPartial({ id: 1, connected })];
}

/** Makes the timeout of the next call expire after its first attempt, by advancing the monotonic clock. */
function expireAfterFirstAttempt(): void {
  const now = performance.now.bind(performance);
  adapter.close();
  adapter = connect({ onRetry: () => vi.spyOn(performance, 'now').mockImplementation(() => now() + timeoutMs) });
}

describe('a leader that other nodes follow, and that does not serve this client', () => {
  test('is reported as the leader, with its refusal', async () => {
    linkedToLeader(true);
    nodes[0].on('getStatus', () => unknownToken);
    const view = await viewCluster(adapter.context);
    expect([view.ledBy, view.leader, view.nodes[0]?.isRunning]).toEqual([{ id: 1, term: 1 }, undefined, true]);
    expect(view.absence).toMatchObject({
      code: 'E_PERMISSION',
      message: 'n1 leads, but does not serve this client: the token is not one that this node knows',
    });
  });

  test('is named in the error of a write that cannot connect', async () => {
    linkedToLeader(true);
    nodes[0].stop();
    expireAfterFirstAttempt();
    const error = await errorOf(adapter.kv.put('key', '1'));
    expect(error.code).toBe('E_CONN_REFUSED');
    expect(error.message).toMatch(/^node 1 leads, but does not serve this client: /);
  });

  test('is skipped by a read that any node can serve', async () => {
    linkedToLeader(true);
    nodes[0].stop();
    nodes[1].on('listMembers', () => ListMembersResponse.fromPartial({ members: [{ id: 2 }] }));
    expect((await listMembers(adapter.context)).members).toMatchObject([{ id: 2 }]);
  });

  test('is dead if the nodes that name it have lost the connection to it', async () => {
    linkedToLeader(false);
    nodes[0].stop();
    const view = await viewCluster(adapter.context);
    expect([view.ledBy, view.absence?.code, view.nodes[0]?.isRunning]).toEqual([undefined, 'E_NO_LEADER', false]);
  });
});

test('voters that only other nodes reach count for the quorum', async () => {
  withoutLeader(nodes);
  nodes[0].stop();
  nodes[2].stop();
  nodes[1].status.links = [1, 3].map((id) => PeerLink.fromPartial({ id, connected: true }));
  expect((await viewCluster(adapter.context)).absence?.code).toBe('E_NO_LEADER');
  nodes[1].status.links = [];
  expect((await viewCluster(adapter.context)).absence?.code).toBe('E_NO_QUORUM');
});

test('a clock that is set back does not make a call wait longer', async () => {
  expireAfterFirstAttempt();
  const now = Date.now;
  nodes[0].on('put', () => {
    vi.spyOn(Date, 'now').mockImplementation(() => now() - 3_600_000);
    return new RaftctlError('E_NO_LEADER', 'no leader', { retryable: true });
  });
  expect((await errorOf(adapter.kv.put('key', '1'))).code).toBe('E_NO_LEADER');
});

test('a client that has seen a new leader does not return to the old one, which answers sooner', async () => {
  for (const { status } of nodes.slice(1))
    Object.assign(status, { leader: 2, hardState: { term: 2, vote: 2, commit: 0 } });
  await viewCluster(adapter.context);
  const polledAgain = new Promise<void>((resolve) => {
    let polls = 0;
    nodes[0].on('getStatus', () => {
      if (++polls === 2) resolve();
      return { status: nodes[0].status };
    });
  });
  for (const node of nodes) node.on('listMembers', () => ListMembersResponse.create({ configIndex: node.status.id }));
  for (const node of nodes.slice(1)) node.on('getStatus', () => polledAgain.then(() => ({ status: node.status })));
  expect((await listMembers(adapter.context)).configIndex).toBe(2);
});

test.each([ChangePhase.DONE, ChangePhase.ABORTED])(
  'a change keeps its result %i if the leader is lost just after it',
  async (phase) => {
    nodes[0].onStream('watchChange', async function* () {
      yield { event: ChangeMembersResponse.create({ phase }) };
      await new Promise(() => {});
    });
    const events = watchChange(adapter.context, 'change');
    expect((await events.next()).value).toMatchObject({ phase });
    nodes[0].stop();
    expect((await events.next()).done).toBe(true);
  },
);

describe('a caller that follows a change and loses the leader', () => {
  const lost = new RaftctlError('E_OUTCOME_UNKNOWN', 'the leadership was lost', { retryable: true });

  /** The first stream breaks while the change catches up. The second finds it in this phase. */
  function resumeIn(phase: ChangePhase): void {
    let opens = 0;
    nodes[0].onStream('watchChange', async function* () {
      const isFirst = ++opens === 1;
      yield {
        event: ChangeMembersResponse.fromPartial({ phase: isFirst ? ChangePhase.CATCHING_UP : phase, plan: {} }),
      };
      if (isFirst) yield lost;
    });
  }

  test.each([ChangePhase.DONE, ChangePhase.ABORTED, ChangePhase.JOINT])(
    'reports the phase %i that the change has reached meanwhile, and the plan only once',
    async (phase) => {
      resumeIn(phase);
      const seen = [];
      for await (const event of watchChange(adapter.context, 'change'))
        seen.push([event.phase, event.plan !== undefined]);
      expect(seen).toEqual([
        [ChangePhase.CATCHING_UP, true],
        [phase, false],
      ]);
    },
  );

  test.each([
    ['mine', undefined],
    ['theirs', 'theirs'],
  ])('names the change %s in its retry only if another caller began it', async (changeId, named) => {
    const joined: (string | undefined)[] = [];
    nodes[0].onStream('changeMembers', async function* ({ joinedChangeId }: ChangeMembersRequest) {
      yield ChangeMembersResponse.create({ changeId, phase: ChangePhase.CATCHING_UP });
      if (joined.push(joinedChangeId) === 1) yield lost;
    });
    for await (const _ of changeMembers(adapter.context, ChangeMembersRequest.create({ requestId: 'mine' })));
    expect(joined).toEqual([undefined, named]);
  });

  test.each([
    ['unknown', true],
    ['no', undefined],
  ] as const)('tells its retry whether the request may have arrived: changed is %s', async (changed, expected) => {
    const flags: (boolean | undefined)[] = [];
    nodes[0].onStream('changeMembers', async function* ({ answerLost }: ChangeMembersRequest) {
      const done = ChangeMembersResponse.create({ phase: ChangePhase.DONE });
      yield flags.push(answerLost) === 1
        ? new RaftctlError('E_NO_LEADER', 'not now', { changed, retryable: true })
        : done;
    });
    await changeMembers(adapter.context, ChangeMembersRequest.create()).next();
    expect(flags).toEqual([undefined, expected]);
  });

  test('stops looking for the next leader as soon as the signal is aborted', async () => {
    resumeIn(ChangePhase.DONE);
    const stop = new AbortController();
    const stopAndHang = () => new Promise<never>(() => stop.abort());
    const events = watchChange(adapter.context, 'change', stop.signal, () => {
      for (const node of nodes) node.on('getStatus', stopAndHang);
    });
    await events.next();
    expect((await events.next()).done).toBe(true);
  });

  test('reports the outage between the events', async () => {
    resumeIn(ChangePhase.DONE);
    const seen: unknown[] = [];
    const events = watchChange(adapter.context, 'change', undefined, ({ code }) => seen.push(code));
    for await (const { phase } of events) seen.push(phase);
    expect(seen).toEqual([ChangePhase.CATCHING_UP, lost.code, ChangePhase.DONE]);
  });
});

test.each<[string, (adapter: Client) => Promise<unknown>]>([
  ['updateMember', (adapter) => updateMember(adapter.context, UpdateMemberRequest.create({ id: 1, zone: 'paris' }))],
  ['undrain', (adapter) => adapter.undrain(1)],
  ['setElections', (adapter) => adapter.setElections(1, 'enabled')],
])('%s is not sent again after a lost answer, because it could overwrite a later decision', async (method, call) => {
  nodes[0].on(method, () => new RaftctlError('E_STOPPED', 'stopping', { changed: 'unknown', retryable: true }));
  expect((await errorOf(call(adapter))).code).toBe('E_OUTCOME_UNKNOWN');
  expect(nodes[0].requests(method)).toHaveLength(1);
});
