import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterStatus, Configuration, ErrorDocument } from '../harness/documents.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { Load, missingWrites } from './load.js';
import { localPairs } from './plain-client.js';

interface ChangeStatus {
  readonly id: string;
  readonly result: string;
  readonly text: string;
  readonly stuck: boolean;
  readonly canAbort: boolean;
  readonly advice: readonly string[];
  readonly quorums: readonly { readonly set: string; readonly missing: readonly number[] }[];
}

interface Doctor {
  readonly findings: readonly {
    readonly id: string;
    readonly evidence: readonly string[];
    readonly next: readonly string[];
    readonly nodes: readonly number[];
  }[];
}

/** A change depends on a node that turns out to be unusable. The existing voters must keep working. */
describe('a new voter that never arrives', () => {
  const old = [1, 2, 3];
  /** These nodes are not running, have another cluster's disk, have a wiped disk, and are suspended. */
  const [absent, foreign, emptied, frozen] = [4, 5, 6, 7] as const;
  let cluster: ProcessCluster;
  let load: Load;

  beforeAll(async () => {
    cluster = await ProcessCluster.prepare({ ids: [...old, absent, foreign, emptied, frozen] });
    await Promise.all(old.map((id) => cluster.startNode(id)));
    await cluster.bootstrap(old);
    load = Load.start(
      old.map((id) => cluster.address(id)),
      2,
    );
    await load.acknowledges(50);
  });
  afterAll(() => cluster.close());

  const config = async (): Promise<Configuration> => (await cluster.succeed<ClusterStatus>(['status'], old)).config;
  const run = <Data>(...args: string[]) => cluster.run<Data>(args, old);
  const add = (id: number, ...flags: string[]) =>
    run('member', 'change', '--yes', '--voters', `1,2,${id}`, '--peer', `${id}=${cluster.address(id)}`, ...flags);
  const remove = (id: number) => cluster.succeed(['member', 'remove', '--yes', String(id)], old);
  const causes = async () => {
    const { events } = await cluster.succeed<{ events: { cause: string }[] }>(['history'], old);
    return events.map(({ cause }) => cause);
  };

  /** Checks that the change failed before the joint phase, and that the new node is still a learner. */
  async function expectHeld(outcome: { exitCode: number; json: { errors: readonly ErrorDocument[] } }, id: number) {
    const [error] = outcome.json.errors;
    expect({ exitCode: outcome.exitCode, error }).toMatchObject({ exitCode: 1, error: { code: 'E_CHANGE_FAILED' } });
    expect(error?.message).toMatch(new RegExp(`node ${id} has made no progress for [\\d.]+m?s`));
    expect(await config()).toMatchObject({ joint: false, voters: old, learners: [id] });
    const record = await run<ChangeStatus>('member', 'change', 'status');
    expect([record.exitCode, record.json.data?.result]).toEqual([1, 'failed']);
    await load.acknowledges(20);
  }

  test('stays a learner if nothing listens at its address', async () => {
    await expectHeld(await add(absent, '--stall', '1s'), absent);
    await remove(absent);
  });

  test('with the disk of another cluster is refused if it is running, and stays a learner if it starts later', async () => {
    await cluster.startNode(foreign);
    await cluster.succeed(['cluster', 'bootstrap', '--peer', `${foreign}=${cluster.address(foreign)}`], [foreign]);
    const before = await config();
    const refused = await add(foreign);
    expect([refused.exitCode, refused.json.errors[0]]).toMatchObject([3, { code: 'E_WRONG_CLUSTER', changed: 'no' }]);
    expect(await config()).toEqual(before);

    await cluster.kill(foreign);
    const change = add(foreign, '--stall', '5s');
    await cluster.until('added', config, ({ learners }) => learners.includes(foreign));
    await cluster.startNode(foreign);
    await expectHeld(await change, foreign);
    await remove(foreign);
  });

  test('with a removed id and an empty disk is refused before anything changes', async () => {
    await cluster.startNode(emptied);
    await cluster.succeed(['member', 'add', '--yes', cluster.address(emptied), '--voter'], old);
    await remove(emptied);
    await cluster.kill(emptied);
    cluster.wipe(emptied);
    await cluster.startNode(emptied);
    const refused = await add(emptied);
    expect([refused.exitCode, refused.json.errors[0]?.code]).toEqual([9, 'E_REFUSED']);
    expect(refused.json.errors[0]?.message).toContain('now has another data directory');
    expect(await config()).toMatchObject({ joint: false, voters: old, learners: [] });
  }, 120_000);

  test('stays a learner if it is suspended, and cannot be promoted', async () => {
    await cluster.startNode(frozen);
    cluster.node(frozen).freeze();
    const held = await add(frozen, '--stall', '1s');
    await expectHeld(held, frozen);
    expect(held.json.errors[0]?.message).toMatch(/no answer/);
    const refused = await run('member', 'promote', '--yes', String(frozen));
    expect([refused.exitCode, refused.json.errors[0]?.code]).toEqual([9, 'E_REFUSED']);
    expect(refused.json.errors[0]?.facts.join()).toContain(`n${frozen} has an empty log`);
    await load.acknowledges(20);
    // This covers the earlier tests too.
    expect(await causes()).not.toContain('entered-joint');
  });

  const change = ['member', 'change', '--yes', '--voters', `1,${absent},${frozen}`, '--explicit-leave'];
  const risks = ['--accept-risk', 'learner-ready,incoming-quorum-live'];

  test('cannot be forced in with --accept-risk if it has never received an entry', async () => {
    const peer = ['--peer', `${absent}=${cluster.address(absent)}`];
    await cluster.succeed(['member', 'change', '--yes', '--learners', `${absent},${frozen}`, ...peer], old);
    const refused = await run(...change, ...risks);
    expect([refused.exitCode, refused.json.errors[0]?.code]).toEqual([9, 'E_REFUSED']);
    expect(refused.json.errors[0]?.facts.join()).toContain(`n${absent} has an empty log`);
    expect(await config()).toMatchObject({ joint: false, voters: old, learners: [absent, frozen] });
    await load.acknowledges(20);
  });

  test('can be forced in if it once caught up: writes stop, and the commands name the missing nodes and the remedy', async () => {
    await cluster.startNode(absent);
    cluster.node(frozen).thaw();
    const caughtUp = [absent, frozen].map((id) => `node=${id}:caught-up`);
    await cluster.succeed(['wait', ...caughtUp, '--timeout', '30s'], old);
    await cluster.kill(absent);
    cluster.node(frozen).freeze();
    const refused = await cluster.until(
      'missed',
      () => run(...change, '--dry-run'),
      ({ json }) => (json.errors[0]?.facts.length ?? 0) === 2,
    );
    expect([refused.exitCode, refused.json.errors[0]?.code]).toEqual([9, 'E_REFUSED']);
    await load.acknowledges(20);

    const taken = await run(...change, ...risks);
    // The old voters alone commit the joint configuration. The leader reports it before it steps down.
    expect(taken.exitCode, taken.stdout + taken.stderr).toBe(0);
    const { json } = await cluster.until(
      'stuck',
      () => run<ChangeStatus>('member', 'change', 'status'),
      // The link to the frozen node closes later than that to the killed one.
      ({ exitCode, json }) => exitCode === 5 && json.data?.quorums[0]?.missing.length === 2,
    );
    expect(json.errors[0]).toMatchObject({
      code: 'E_CHANGE_STUCK',
      message: expect.stringContaining(`it waits for n${absent}, n${frozen}`),
    });
    expect(json.data).toMatchObject({ stuck: true, canAbort: false, result: 'running' });
    expect(json.data?.quorums).toMatchObject([
      { set: 'incoming', missing: [absent, frozen] },
      { set: 'outgoing', missing: [] },
    ]);
    const helps = `start or reconnect one of n${absent} at ${cluster.address(absent)}, n${frozen} at ${cluster.address(frozen)}`;
    expect(json.data?.advice.join('\n')).toContain(helps);

    const doctor = await run<Doctor>('doctor');
    expect(doctor.exitCode).toBe(5);
    const findings = new Map(doctor.json.data?.findings.map((finding) => [finding.id, finding]));
    expect(findings.get('joint-without-majorities')).toMatchObject({
      nodes: [absent, frozen],
      next: expect.arrayContaining([`start n${absent} or n${frozen}`]),
    });
    expect(findings.get('change-stuck')?.evidence[0]).toContain(`missing ${absent},${frozen}`);
  }, 120_000);

  test('can be rolled back in one step when one missing node returns, and no write is lost', async () => {
    cluster.node(frozen).thaw();
    await cluster.succeed(['wait', 'leader', '--timeout', '30s'], old);
    const aborted = await cluster.succeed<ChangeStatus>(['member', 'change', 'abort'], old);
    expect(aborted).toMatchObject({ result: 'aborted' });
    expect((await causes()).filter((cause) => cause === 'rolled-back')).toHaveLength(1);
    expect(await config()).toMatchObject({ joint: false, voters: old, learners: [absent, frozen] });
    await load.acknowledges(20);
    await load.stop();
    const { leader } = await cluster.succeed<ClusterStatus>(['status'], old);
    const pairs = await localPairs(cluster.address(leader?.id ?? 1));
    expect(missingWrites(load.acknowledged.values(), pairs)).toEqual([]);
  });
});
