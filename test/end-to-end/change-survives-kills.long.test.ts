import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { seededPart } from '../harness/environment.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { Load, missingWrites } from './load.js';
import { localPairs, PlainClient } from './plain-client.js';
import { StreamingCommand } from './streaming-command.js';

/** The process to kill: the command, the leader, or a voter with a given part in the change. */
type Victim = 'command' | 'leader' | 'remaining voter' | 'outgoing voter' | 'incoming voter';

/** The victim is killed as soon as the command reports the phase. */
const passing: readonly (readonly [phase: string, victim: Victim])[] = [
  ['adding-learners', 'command'],
  ['adding-learners', 'leader'],
  ['adding-learners', 'remaining voter'],
  ['catching-up', 'command'],
  ['catching-up', 'leader'],
  ['catching-up', 'incoming voter'],
  ['entering-joint', 'command'],
  ['entering-joint', 'leader'],
  ['entering-joint', 'outgoing voter'],
  ['joint', 'command'],
  ['handing-over', 'leader'],
  ['leaving-joint', 'command'],
  ['leaving-joint', 'leader'],
  ['leaving-joint', 'remaining voter'],
  ['verifying', 'command'],
  ['verifying', 'leader'],
  ['verifying', 'outgoing voter'],
];
const nodes: readonly Victim[] = ['leader', 'incoming voter'];
const allVictims: readonly Victim[] = ['command', 'leader', 'incoming voter'];

interface Sets {
  readonly voters: readonly number[];
  readonly learners: readonly number[];
}

interface ChangeRow {
  readonly id: string;
  readonly result: string;
  readonly from: Sets;
  readonly to: Sets;
}

/** The fields of a node's status that these tests use. */
interface NodeStatus {
  readonly id: number;
  readonly role: string;
  readonly confState: { readonly voters: number[]; readonly votersOutgoing: number[]; readonly learners: number[] };
}

/** The part of each node in a change that replaces one voter. */
type Roles = Readonly<Record<Exclude<Victim, 'command'>, number>> & { readonly target: readonly number[] };

/**
 * Three of four nodes are voters. Each change replaces one of them with the fourth, under constant writes. Short phases
 * are prolonged if possible: by keeping the new voter down, or with `--explicit-leave`.
 */
describe('kill -9 during a membership change', () => {
  const ids = [1, 2, 3, 4];
  let cluster: ProcessCluster;
  let load: Load;
  let clients: readonly PlainClient[];
  let asked = 0;
  const down = new Set<number>();

  beforeAll(async () => {
    cluster = await ProcessCluster.start({ ids, voters: [1, 2, 3] });
    const addresses = ids.map((id) => cluster.address(id));
    clients = addresses.map((address) => new PlainClient(address));
    load = Load.start(addresses, 2);
    await load.acknowledges(50);
  });
  afterAll(async () => {
    for (const client of clients) client.close();
    await cluster.close();
  });

  /** Waits for a leader whose configuration is not joint. */
  async function leader(): Promise<NodeStatus> {
    const statuses = await cluster.until(
      'led, and not joint',
      () => Promise.all(clients.map((client) => statusOf(client))),
      (answers) => answers.some(leadsStable),
    );
    return statuses.find(leadsStable) as NodeStatus;
  }

  async function kill(id: number): Promise<void> {
    down.add(id);
    await cluster.kill(id);
  }

  async function startAgain(): Promise<void> {
    await Promise.all([...down].map((id) => cluster.startNode(id)));
    down.clear();
  }

  async function assignRoles(phase: string): Promise<Roles> {
    const { id, confState } = await leader();
    const comes = ids.find((one) => !confState.voters.includes(one)) ?? 0;
    const [stays = 0, other = 0] = confState.voters.filter((one) => one !== id);
    const goes = phase === 'handing-over' ? id : other;
    const target = [...confState.voters.filter((one) => one !== goes), comes].sort((a, b) => a - b);
    return { leader: id, 'remaining voter': stays, 'outgoing voter': goes, 'incoming voter': comes, target };
  }

  const spawnCommand = (...args: string[]) => new StreamingCommand(args, cluster.endpoints(ids), cluster.folder);

  function begin(id: string, { target, 'incoming voter': comes }: Roles, ...flags: string[]): StreamingCommand {
    const peer = ['--peer', `${comes}=${cluster.address(comes)}`];
    return spawnCommand('member', 'change', '--yes', '--voters', target.join(), '--request-id', id, ...peer, ...flags);
  }

  async function killAndRestart(victim: Victim, command: StreamingCommand, roles: Roles): Promise<void> {
    if (victim === 'command') expect(await command.kill()).toMatchObject({ signal: 'SIGKILL' });
    else await kill(roles[victim]);
    await startAgain();
  }

  /** A command that was not killed exits with the result of its change, even if nodes were killed. */
  async function expectEnd(command: StreamingCommand, ...exitCodes: number[]): Promise<void> {
    const { exitCode } = await command.ended;
    expect(exitCodes, command.output).toContain(exitCode);
  }

  async function expectVoters(voters: readonly number[]): Promise<void> {
    const { confState } = await leader();
    expect(confState).toMatchObject({ voters: [...voters], learners: [] });
    await load.acknowledges(10);
  }

  test.each(seededPart(passing, 4))('%s: the %s is killed, and the change completes', async (phase, victim) => {
    for (;;) {
      await startAgain();
      const roles = await assignRoles(phase);
      const id = `${phase}.${victim}.${++asked}`;
      if (phase === 'catching-up' && victim !== 'incoming voter') await kill(roles['incoming voter']);
      const change = begin(id, roles);
      const told = await change.reports(phase);
      const hit = told && (victim !== 'command' || (await change.kill()).signal === 'SIGKILL');
      if (hit && victim !== 'command') await kill(roles[victim]);
      await startAgain();
      await expectEnd(hit && victim === 'command' ? spawnCommand('member', 'change', 'watch', id) : change, 0);
      await expectVoters(roles.target);
      // Try again if a leader change hid the phase, or if the command ended before the signal.
      if (hit) return;
    }
  });

  test.each(seededPart(nodes, 2))(
    'with --explicit-leave: the %s is killed, and the joint configuration can still be left',
    async (victim) => {
      await startAgain();
      const roles = await assignRoles('joint');
      const id = `left.${victim}.${++asked}`;
      const change = begin(id, roles, '--explicit-leave');
      await expectEnd(change, 0);
      await killAndRestart(victim, change, roles);
      const watch = spawnCommand('member', 'change', 'watch', id);
      await watch.phase('joint');
      await cluster.succeed(['member', 'change', 'leave', id]);
      await expectEnd(watch, 0);
      await expectVoters(roles.target);
    },
  );

  test.each(seededPart(allVictims, 3))(
    'aborting: the %s is killed, and the joint configuration is rolled back',
    async (victim) => {
      await startAgain();
      const roles = await assignRoles('aborting');
      const before = roles.target.filter((one) => one !== roles['incoming voter']).concat(roles['outgoing voter']);
      const id = `aborted.${victim}.${++asked}`;
      await expectEnd(begin(id, roles, '--explicit-leave'), 0);
      const watch = spawnCommand('member', 'change', 'watch', id);
      await watch.phase('joint');
      const abort = spawnCommand('member', 'change', 'abort', id);
      await watch.phase('aborting');
      await killAndRestart(victim, abort, roles);
      // If the election takes long, the command reports a stuck change (5) or a pending abort (8).
      if (victim !== 'command') await expectEnd(abort, 0, 5, 8);
      await expectEnd(watch, 1);
      await expectVoters(before.sort((a, b) => a - b));
    },
  );

  test('every change is recorded as done or aborted, and no acknowledged write is missing', async () => {
    await startAgain();
    await load.stop();
    const { changes } = await cluster.succeed<{ changes: ChangeRow[] }>(['member', 'change', 'list']);
    let sets: Sets = { voters: [1, 2, 3], learners: [] };
    for (const { id, from, to, result } of changes.toReversed()) {
      expect({ id, from, result }).toEqual({ id, from: sets, result: id.startsWith('aborted') ? 'aborted' : 'done' });
      if (result === 'done') sets = to;
    }
    const { id } = await leader();
    const pairs = await localPairs(cluster.address(id));
    expect(load.acknowledged.size).toBeGreaterThan(100);
    expect(missingWrites(load.acknowledged.values(), pairs)).toEqual([]);
  });
});

/** Returns undefined if the node does not respond. */
async function statusOf(client: PlainClient): Promise<NodeStatus | undefined> {
  const answer = await client
    .call<{ status: NodeStatus }>('raftctl.v1.ClusterService', 'GetStatus', {}, 1000)
    .catch(() => undefined);
  return answer?.status;
}

function leadsStable(status: NodeStatus | undefined): boolean {
  return status?.role === 'ROLE_LEADER' && status.confState.votersOutgoing.length === 0;
}
