/** Steps that the tests of Vault, Nomad and Consul share. */
import { randomBytes } from 'node:crypto';
import { globSync, rmSync } from 'node:fs';
import { expect } from 'vitest';
import type { DoctorData } from '../../../src/diagnosis/assess.js';
import type { StatusData } from '../../../src/diagnosis/status-data.js';
import { poll, type Servers } from './servers.js';

/** Runs raftctl on these endpoints. The exported address is unset, because its server may be gone for good. */
function run<Data>(servers: Servers, endpoints: string, ...args: string[]) {
  return servers.raftctl<Data>([...args, '--json', '-e', endpoints], { [servers.variables.address]: undefined });
}

export async function status(servers: Servers, endpoints = servers.endpoints, ...flags: string[]) {
  const { json } = await run<StatusData & { health: string }>(servers, endpoints, 'status', ...flags);
  if (json.data === null) throw new Error(JSON.stringify(json.errors));
  const { data } = json;
  return { ...data, row: (name: string) => data.nodes.find((node) => node.name === name) };
}

export async function findings(servers: Servers, endpoints = servers.endpoints) {
  return (await run<DoctorData>(servers, endpoints, 'doctor')).json.data?.findings ?? [];
}

export const untilHealthy = (servers: Servers) => poll(async () => (await status(servers)).health === 'healthy');

/** The leader goes on answering until its lease ends, and the ports of frozen servers stay open. */
export async function frozenFollowersProveNothing(servers: Servers): Promise<void> {
  const [leader, followers] = [await servers.leader(), await servers.followers()];
  for (const name of followers) servers.freeze(name);
  const views = await Promise.all([status(servers), status(servers, servers.member(leader).url)]);
  for (const name of followers) servers.thaw(name);
  expect(views.map(({ quorum }) => quorum.state)).not.toContain('proven');
  await untilHealthy(servers);
}

/** With one endpoint, the leader vouches for the other servers, but not with stale news. */
export async function oneEndpointIsEnough(servers: Servers): Promise<void> {
  const { url } = servers.member(await servers.leader());
  const [one = '', other = ''] = await servers.followers();
  await poll(async () => (await status(servers, url)).health === 'healthy');
  servers.freeze(one);
  const hung = await status(servers, url);
  expect(hung).toMatchObject({ health: 'degraded', quorum: { state: 'proven', tolerates: 0 } });
  expect((await run(servers, url, 'node', 'ok-to-stop', other)).exitCode).toBe(5);
  expect((await findings(servers)).flatMap(({ next }) => next).join()).not.toContain('add an address');
  await servers.kill(one);
  expect((await status(servers, url)).row(one)).toMatchObject({ liveness: 'down', seenBy: 'port' });
  await servers.restart(one);
  await untilHealthy(servers);
}

/** A follower with a broken disk still answers heartbeats. It lacks so few entries that autopilot calls it healthy. */
export async function stalledVoterDoesNotCount(servers: Servers): Promise<void> {
  const [leader, [broken = '', sound = '']] = [await servers.leader(), await servers.followers()];
  // A server that misses the default of 2 s counts as silent, and then no quorum is proven. Here no server hangs.
  const patient = ['--dial-timeout', '30s'];
  const stalled = async (...args: string[]) => {
    const { json } = await servers.raftctl<DoctorData>(['doctor', '--json', ...patient, ...args]);
    return json.data?.findings.filter(({ id }) => id === 'stalled-node').map(({ what }) => what.split(' ')[0]);
  };
  // The second look has only the figures of autopilot.
  const looks = () =>
    Promise.all([stalled('-e', servers.endpoints), stalled('-e', servers.member(leader).url, '--no-discover')]);
  // After an election, autopilot needs some rounds until it vouches for anyone.
  await poll(async () => (await status(servers, servers.member(leader).url)).health === 'healthy');
  let isWriting = true;
  const writer = poll(() => servers.write(leader).then(() => !isWriting));
  const underWrites = await looks().finally(() => (isWriting = false));
  await writer;
  expect(underWrites).toEqual([[], []]);

  const expectExit = async (expected: number, ...args: string[]) => {
    const { exitCode, stdout, stderr } = await run(servers, servers.endpoints, ...args, ...patient);
    expect(exitCode, `raftctl ${args.join(' ')}\n${stdout}${stderr}`).toBe(expected);
  };
  // Vault exits if it cannot apply an entry that it has stored.
  await expectExit(0, 'wait', `node=${broken}:caught-up`, '--timeout', '45s');
  servers.breakDisk(broken);
  await servers.write(leader);
  expect(await looks()).toEqual([[broken], [broken]]);
  const degraded = await status(servers, servers.endpoints, ...patient);
  expect(degraded).toMatchObject({ health: 'degraded', quorum: { state: 'proven', tolerates: 0 } });
  await Promise.all([
    expectExit(5, 'node', 'ok-to-stop', sound),
    expectExit(0, 'node', 'ok-to-stop', broken),
    expectExit(9, 'member', 'remove', sound, '--yes'),
  ]);
  await servers.kill(sound);
  await expectExit(6, 'status');
  await Promise.all([broken, sound].map((name) => servers.restart(name)));
  await untilHealthy(servers);
}

/**
 * A server with a gossip key that the others lack follows in Raft, and answers each client with an error.
 * @param withoutGossip a token that may not read gossip
 */
export async function wrongGossipKeyIsFound(servers: Servers, withoutGossip?: string): Promise<void> {
  const [lonely = '', sound = ''] = await servers.followers();
  servers.gossipKeys.set(lonely, randomBytes(32).toString('base64'));
  await servers.kill(lonely);
  // With a shorter log, it cannot win an election at its start.
  await servers.write(await servers.leader());
  await servers.start(lonely);
  // No server hangs here, so no verdict should depend on the speed of this machine.
  const patiently = <Data>(...args: string[]) =>
    run<Data>(servers, servers.endpoints, ...args, '--dial-timeout', '30s');
  const found = await poll(async () => {
    const { json } = await patiently<DoctorData>('doctor');
    return json.data?.findings.find(({ id }) => id === 'not-serving');
  });
  expect(found.what).toMatch(new RegExp(`^${lonely} is cut off from the gossip`));
  await expect(servers.write(lonely)).rejects.toThrow(/leader/);
  const commands = [
    ['cluster', 'health'],
    ['leader', 'transfer', lonely, '--yes'],
    ['cluster', 'restart', '--exec', ': {name}', '--only', sound, '--dry-run'],
  ];
  const results = await Promise.all(commands.map((args) => patiently(...args)));
  const errors = JSON.stringify(results.map(({ json }) => json.errors));
  expect(
    results.map(({ exitCode }) => exitCode),
    errors,
  ).toEqual([5, 9, 9]);
  expect(results[1]?.json.errors[0]?.message).toContain('must not lead');

  if (withoutGossip !== undefined) {
    const args = ['doctor', '--json', '-e', servers.endpoints];
    const { json } = await servers.raftctl<DoctorData>(args, { [servers.variables.token]: withoutGossip });
    const what = expect.stringContaining(`${lonely} cannot forward calls`);
    expect(json.data?.findings).toContainEqual(expect.objectContaining({ what }));
  }

  servers.gossipKeys.delete(lonely);
  await servers.kill(lonely);
  for (const file of globSync(`${servers.member(lonely).dataDir}/**/*.keyring`)) rmSync(file);
  await servers.restart(lonely);
  await untilHealthy(servers);
}

/** The servers' certificates are about to expire. Those that are not endpoints show theirs on the Raft port. */
export async function raftPortsShowCertificates(servers: Servers): Promise<void> {
  const found = (await findings(servers, servers.members[0]?.url)).map(({ what }) => what).join();
  for (const { name } of servers.members.slice(1)) expect(found).toContain(`the peer certificate of ${name} expires`);
}

/** Kills two servers for good, and types the commands of `doctor`. @param fill replaces the blanks in a command */
export async function peersFileRecovers(servers: Servers, fill = (command: string, _survivor: string) => command) {
  const [survivor = '', follower = ''] = await servers.followers();
  await Promise.all([await servers.leader(), follower].map((name) => servers.kill(name)));
  const hasRecipe = ({ next }: DoctorData['findings'][number]) => next.join().includes('peers.json');
  const { next } = await poll(async () => (await findings(servers)).find(hasRecipe));
  const commands = next.flatMap((step) => /^on \S+: (.*)/.exec(step)?.[1] ?? []);
  expect(commands).toEqual([expect.stringMatching(/^cp -a /), expect.stringMatching(/peers\.json$/)]);
  await servers.kill(survivor);
  for (const command of commands) expect(await servers.shell(fill(command, survivor))).toMatchObject({ exitCode: 0 });
  await servers.restart(survivor);
  expect(await servers.leader()).toBe(survivor);
  expect((await status(servers)).quorum).toMatchObject({ state: 'proven', sets: [{ size: 1 }] });
}
