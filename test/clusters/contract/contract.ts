/** The verdicts that every kind of cluster must give. The cases of a kind share one cluster, and run in order. */
import { beforeAll, expect, test } from 'vitest';
import type { CheckData } from '../../../src/cli/access/certificate-check.js';
import type { DoctorData } from '../../../src/diagnosis/assess.js';
import type { StatusData } from '../../../src/diagnosis/status-data.js';
import { poll } from '../hashicorp/servers.js';
import { keysContract } from './keys.js';
import type { Subject } from './subjects.js';

/** @param isWhole false for Consul, which shares with Nomad the code of the cases about access */
export function contract(start: () => Promise<Subject>, { isWhole = true, hasKeys = false } = {}): void {
  const aboutAccess = isWhole ? test : () => {};
  let cluster: Subject;
  type Options = Parameters<Subject['run']>[1];
  const status = (options?: Options, ...flags: string[]) =>
    cluster.run<StatusData & { health: string }>(['status', '--json', ...flags], options);
  const doctor = async () => (await cluster.run<DoctorData>(['doctor', '--json'])).json.data?.findings ?? [];
  const exitOf = async (...args: string[]) => (await cluster.run(args)).exitCode;
  const untilHealthy = async () => expect(await exitOf('wait', 'healthy', '--timeout', '45s')).toBe(0);
  const roles = async () => {
    const leader = await cluster.leader();
    const [one = '', other = ''] = cluster.names.filter((name) => name !== leader);
    return { leader, one, other };
  };

  beforeAll(async () => {
    cluster = await start();
    await untilHealthy();
    return () => Promise.all(cluster.names.map(cluster.kill));
  });

  test('healthy: every member answers, and one may stop but not two', async () => {
    const { leader, one, other } = await roles();
    const { data } = await status();
    expect(data).toMatchObject({ health: 'healthy', quorum: { state: 'proven', tolerates: 1 } });
    expect(
      data.nodes
        .filter(({ reachable }) => reachable)
        .map(({ name }) => name)
        .sort(),
    ).toEqual(cluster.names);
    expect(data.nodes.find(({ id }) => id === data.leader?.id)?.name).toBe(leader);
    expect((await cluster.run(['leader', 'show'])).stdout).toContain(leader);
    expect((await cluster.run(['member', 'list'])).stdout).toContain(other);
    expect(await exitOf('node', 'ok-to-stop', one)).toBe(0);
    expect(await exitOf('what-if', '--down', `${one},${other}`)).toBe(5);
  });

  test('top: the kind tells a write rate, a latency and a lag', async () => {
    const figure = expect.any(Number);
    // A snapshot between the two looks leaves the rate unknown.
    await expect
      .poll(async () => (await cluster.run(['top', '--json', '--interval', '1s'])).json, { timeout: 30_000 })
      .toMatchObject({
        errors: [],
        data: { watched: { entriesPerSecond: figure, latency: { ms: figure }, lag: figure } },
      });
  });

  aboutAccess('TLS: doctor names each certificate that is about to expire, and nothing critical', async () => {
    const findings = await doctor();
    const expiring = findings.filter(({ what }) => /certificate.* expires in 4d/.test(what));
    for (const name of cluster.names) expect(expiring.map(({ what }) => what).join()).toContain(name);
    expect(findings.filter(({ severity }) => severity === 'acts-now')).toEqual([]);
  });

  aboutAccess('TLS: certificates that end soon fail certs check, and not cluster health', async () => {
    const { exitCode, json } = await cluster.run<CheckData>(['certs', 'check', '--json']);
    const { certificates = [], notChecked } = json.data ?? {};
    expect([exitCode, notChecked]).toEqual([5, []]);
    const ending = certificates.filter(({ state, uses }) => state === 'ending' && uses.includes('server'));
    expect(ending.flatMap(({ holders }) => holders).sort()).toEqual(cluster.names);
    expect(certificates.at(-1)).toMatchObject({ uses: ['authority'], state: 'ok' });
    expect(await exitOf('certs', 'check', '--within', '1d')).toBe(0);
    await poll(async () => (await exitOf('cluster', 'health')) === 0);
  });

  aboutAccess('missing rights: a change is denied, and a look is denied or true', async () => {
    const { one } = await roles();
    const { json } = await status({ isWeak: true });
    if (json.ok) expect(json.data).toMatchObject({ health: 'healthy' });
    else expect(json.errors).toMatchObject([{ code: 'E_PERMISSION', hint: expect.any(String) }]);
    const denied = await cluster.run(['member', 'remove', one, '--yes', '--json'], { isWeak: true });
    expect(denied.json.errors).toMatchObject([{ code: 'E_PERMISSION', changed: 'no' }]);
    expect((await status()).data.nodes).toHaveLength(3);
  });

  aboutAccess('only one member in reach: no member is called down, and no recovery is suggested', async () => {
    const { leader, one } = await roles();
    for (const name of [leader, one]) {
      const { json } = await status({ via: [name] }, '--no-discover');
      expect(json.data?.nodes.filter(({ liveness }) => liveness === 'down')).toEqual([]);
      expect(json.data?.quorum.state).not.toBe('lost');
      const { stdout } = await cluster.run(['doctor', '--no-discover'], { via: [name] });
      expect(stdout).not.toMatch(/writes have stopped|recover|restore|peers\.json/);
    }
  });

  if (hasKeys) keysContract(() => cluster);

  test('one down: the first look names it, and no other voter may stop', async () => {
    const { one, other } = await roles();
    await cluster.kill(one);
    const { data } = await status();
    expect(data.health).toBe('degraded');
    expect(data.nodes.filter(({ reachable }) => !reachable).map(({ name }) => name)).toEqual([one]);
    await poll(async () => (await status()).data.quorum.tolerates === 0);
    const completed = await cluster.run<{ name: string }[]>(['__members', '--json']);
    expect(completed.data.map(({ name }) => name).sort()).toEqual(cluster.names);
    const { data: risks } = await cluster.run<string[]>(['__risks', '--json']);
    const unknown = await cluster.run(['member', 'remove', one, '--dry-run', '--accept-risk', 'any', '--json']);
    expect(unknown.json.errors).toMatchObject([{ hint: `risks: ${risks.join(', ')}` }]);
    expect(await exitOf('node', 'ok-to-stop', other)).toBe(5);
    expect(await exitOf('cluster', 'health')).toBe(5);
    if (isWhole) expect(await exitOf('certs', 'check', '--within', '1d')).toBe(12);
    expect((await doctor())[0]).toMatchObject({ severity: 'acts-now', what: expect.stringContaining(one) });
    expect(await exitOf('member', 'remove', other, '--yes')).toBe(9);
    expect((await status()).data).toMatchObject({ quorum: { state: 'proven', sets: [{ size: 3 }] } });
    await cluster.restart([one]);
    await untilHealthy();
  });

  test('leader down: it is never called healthy, and another voter takes over', async () => {
    const { leader } = await roles();
    await cluster.kill(leader);
    expect((await status()).json.data?.health).not.toBe('healthy');
    expect(await exitOf('wait', 'leader', '--timeout', '45s')).toBe(0);
    const { data } = await poll(async () => {
      const result = await status();
      return result.json.ok && result;
    });
    expect(data.health).toBe('degraded');
    expect(data.nodes.find(({ id }) => id === data.leader?.id)?.name).toBe(await cluster.leader());
    await cluster.restart([leader]);
    await untilHealthy();
  });

  test('quorum lost: doctor says which members must return, and their return is enough', async () => {
    const { one, other } = await roles();
    await Promise.all([one, other].map(cluster.kill));
    expect((await status()).json.data?.health).not.toBe('healthy');
    if (cluster.hidesStatus) {
      const stderr = expect.stringMatching(/^error: cannot log in as root.*a password needs a quorum/s);
      expect(await cluster.run(['doctor'])).toMatchObject({ exitCode: 6, stderr });
    } else {
      await poll(async () => (await doctor())[0]?.id === 'no-quorum');
      expect((await status()).json.data?.quorum.state).toBe(cluster.hidesMembers ? 'unknown' : 'lost');
      expect(await exitOf('status')).toBe(6);
      const [finding] = await doctor();
      expect(finding).toMatchObject({ id: 'no-quorum', severity: 'acts-now', nodes: { length: 2 } });
      expect(finding?.next[0]).toMatch(/^start \S+ or \S+/);
    }
    await cluster.restart([one]);
    expect(await exitOf('wait', 'leader', '--timeout', '45s')).toBe(0);
  });
}
