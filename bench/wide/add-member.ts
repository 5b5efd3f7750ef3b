import { once } from 'node:events';
import { connect } from 'node:net';
import { retry } from '../../src/base/poll.js';
import type { Contender } from './contender.js';
import { post } from './gateway.js';
import { libraryOf } from './library.js';
import type { Sample } from './table.js';

const pace = { intervalMs: 10, timeoutMs: 300_000 };

/** The time in which an empty node starts, becomes a voter and serves a linearizable read. It is removed afterwards. */
export async function addMember(contender: Contender): Promise<Sample> {
  const { build } = contender.options;
  const figure = await (build === undefined ? addToEtcd(contender) : addToRaftctl(contender, build));
  await contender.ask({ job: 'kill spare' });
  return { figure, failedCalls: 0 };
}

async function addToRaftctl(contender: Contender, build: string): Promise<number> {
  const { id, address } = contender.nextSpare();
  const voters = (await contender.voters()).map((voter) => voter.id);
  const client = libraryOf(build, 'client').createClient({ endpoints: [(await contender.leader()).address] });
  try {
    await client.leader();
    const startedMs = performance.now();
    await contender.ask({ job: 'start spare', id });
    await retry(() => connectOnce(address), pace);
    await client.changeMembers({ voters: [...voters, id], peers: [{ id, address }] });
    await contender.ask({ job: 'await spare' });
    const elapsedMs = performance.now() - startedMs;
    if (!(await client.listMembers()).voters.includes(id)) throw new Error('wrong result: the node is not a voter');
    await client.changeMembers({ voters, learners: [] });
    return elapsedMs;
  } finally {
    client.close();
  }
}

async function connectOnce(address: string): Promise<void> {
  const { hostname, port } = new URL(`http://${address}`);
  const socket = connect(Number(port), hostname);
  await once(socket, 'connect').finally(() => socket.destroy());
}

async function addToEtcd(contender: Contender): Promise<number> {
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
  await contender.ask({ job: 'await spare' });
  const elapsedMs = performance.now() - startedMs;
  const { members } = await call('list', {});
  if (!members.some(({ ID, isLearner }) => ID === member.ID && !isLearner)) {
    throw new Error('wrong result: the node is not a voter');
  }
  await retry(() => call('remove', { ID: member.ID }), pace);
  return elapsedMs;
}
