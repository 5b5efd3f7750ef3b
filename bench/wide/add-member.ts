import { once } from 'node:events';
import { connect } from 'node:net';
import { retry } from '../../src/base/poll.js';
import type { Contender } from './contender.js';
import { post } from './gateway.js';
import { libraryOf } from './library.js';
import type { Sample } from './table.js';

const pace = { intervalMs: 10, timeoutMs: 300_000 };

/** The ms from the start of an empty node until it is a voter, and until it also serves a linearizable read. */
type Times = Record<'votes' | 'serves', number>;

/** Adds a voter, and removes it again. */
export async function addMember(contender: Contender, until: keyof Times): Promise<Sample> {
  const { build } = contender.options;
  const times = await (build === undefined ? addToEtcd(contender) : addToRaftctl(contender, build));
  await contender.ask({ job: 'kill spare' });
  return { figure: times[until], failedCalls: 0 };
}

async function addToRaftctl(contender: Contender, build: string): Promise<Times> {
  const { id, address } = contender.nextSpare();
  const voters = (await contender.voters()).map((voter) => voter.id);
  const client = libraryOf(build, 'client').createClient({ endpoints: [(await contender.leader()).address] });
  try {
    await client.leader();
    const startedMs = performance.now();
    await contender.ask({ job: 'start spare', id });
    await retry(() => connectOnce(address), pace);
    await client.changeMembers({ voters: [...voters, id], peers: [{ id, address }], acceptWarnings: true });
    const votes = performance.now() - startedMs;
    await contender.ask({ job: 'await spare' });
    const serves = performance.now() - startedMs;
    if (!(await client.listMembers()).voters.includes(id)) throw new Error('wrong result: the node is not a voter');
    await client.changeMembers({ voters, learners: [], acceptWarnings: true });
    return { votes, serves };
  } finally {
    client.close();
  }
}

async function connectOnce(address: string): Promise<void> {
  const { hostname, port } = new URL(`http://${address}`);
  const socket = connect(Number(port), hostname);
  await once(socket, 'connect').finally(() => socket.destroy());
}

async function addToEtcd(contender: Contender): Promise<Times> {
  const { id, peerAddress } = contender.nextSpare();
  const { address } = await contender.leader();
  type Member = { ID: string; isLearner?: boolean };
  const call = (verb: string, body: object) =>
    post<{ member: Member; members: Member[] }>(address, `cluster/member/${verb}`, body);
  let startedMs = 0;
  // etcd refuses a change until all members have been connected for five seconds. That wait is not timed.
  const { member } = await retry(() => {
    startedMs = performance.now();
    return call('add', { peerURLs: [`http://${peerAddress}`], isLearner: true });
  }, pace);
  await contender.ask({ job: 'start spare', id });
  await retry(() => call('promote', { ID: member.ID }), pace);
  const votes = performance.now() - startedMs;
  await contender.ask({ job: 'await spare' });
  const serves = performance.now() - startedMs;
  const { members } = await call('list', {});
  if (!members.some(({ ID, isLearner }) => ID === member.ID && !isLearner)) {
    throw new Error('wrong result: the node is not a voter');
  }
  await retry(() => call('remove', { ID: member.ID }), pace);
  return { votes, serves };
}
