/** Membership changes on real etcd. The stories mostly wait for etcd's 5 s of health, so they run at the same time. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, type TestContext, vi } from 'vitest';
import { runsAllCases, seededPart } from '../../harness/environment.js';
import { waitUntil } from '../../wait-until.js';
import { describeWith } from '../describe-with.js';
import { type EtcdCluster, startEtcd } from './cluster.js';

vi.setConfig({ maxConcurrency: 6 });

async function setUp({ onTestFinished }: TestContext, options: Parameters<typeof startEtcd>[0] = {}) {
  const etcd = await startEtcd(options, (stop) => onTestFinished(async () => void (await stop())));
  // A busy machine must not make a member look dead.
  Object.assign(etcd.env, { RAFTCTL_DIAL_TIMEOUT: '10s', RAFTCTL_TIMEOUT: '30s' });
  const { peerUrl } = await etcd.reserve('new');
  const member = async (line: string, exitCode = 0) => {
    const run = await etcd.raftctl(['member', ...line.split(' ')]);
    expect(run.exitCode, `${line}\n${run.stdout}${run.stderr}`).toBe(exitCode);
    return run;
  };
  return { etcd, member, peerUrl };
}

/** Starts a command, and resolves when it waits for the new member. */
async function untilWaiting(etcd: EtcdCluster, line: string) {
  const child = etcd.startRaftctl(['member', ...line.split(' ')]);
  let stderr = '';
  child.stderr?.on('data', (chunk) => {
    stderr += chunk;
  });
  const ended = once(child, 'close').then(([exitCode]) => ({ exitCode, stderr }));
  await waitUntil(() => stderr.includes('has not started') || child.exitCode !== null, { interval: 50 });
  expect(stderr).toContain('has not started');
  return { child, ended, flags: [...stderr.matchAll(/^ {4}(--\S+) (\S+)/gm)].flatMap((match) => match.slice(1)) };
}

async function expectMembers(etcd: EtcdCluster, names: readonly string[]): Promise<void> {
  await vi.waitFor(
    async () => {
      const listed = (await etcd.memberList()).map(({ name, isLearner }) => (isLearner ? `${name} (learner)` : name));
      expect(listed.sort()).toEqual(names.toSorted());
    },
    { timeout: 45_000, interval: 200 },
  );
}

/**
 * Writes every 100 ms, through the spare member after a failure. The result waits for one more write, checks that none
 * is lost, and reports the longest pause since its last call (`--reporter=verbose` shows it).
 */
function startWriter(etcd: EtcdCluster, name: string, { onTestFinished, annotate }: TestContext, spare = name) {
  let [through, lastMs, longestMs] = [name, performance.now(), 0];
  const written: string[] = [];
  let isWriting = true;
  const writing = (async () => {
    for (let count = 0; isWriting; count++) {
      const request = {
        method: 'POST',
        body: JSON.stringify({ key: btoa(`w${count}`) }),
        signal: AbortSignal.timeout(500),
      };
      const answer = await fetch(`${etcd.member(through).clientUrl}/v3/kv/put`, request)
        .then((it) => it.text())
        .catch(() => '');
      if (answer.includes('revision')) {
        written.push(`w${count}`);
        longestMs = Math.max(longestMs, performance.now() - lastMs);
        lastMs = performance.now();
      } else through = through === name ? spare : name;
      await pause(100);
    }
  })();
  onTestFinished(() => {
    isWriting = false;
    return writing;
  });
  return async () => {
    const { length } = written;
    await waitUntil(() => written.length > length + 1, { interval: 50 });
    const acknowledged = expect.arrayContaining([...written]);
    const request = { method: 'POST', body: JSON.stringify({ key: btoa('w'), range_end: btoa('x') }) };
    const answer = await fetch(`${etcd.member(name).clientUrl}/v3/kv/range`, request);
    const { kvs } = (await answer.json()) as { kvs: { key: string }[] };
    expect(kvs.map(({ key }) => atob(key))).toEqual(acknowledged);
    await annotate(`longest pause between writes: ${Math.round(longestMs)} ms`);
    longestMs = 0;
  };
}

/** Makes the command stop itself whenever it has announced a step, just before it sends the call. */
const stopAtSteps = `--import=data:text/javascript,${encodeURIComponent(`
  const write = process.stderr.write.bind(process.stderr);
  process.stderr.write = (text, ...rest) => {
    const result = write(text, ...rest);
    if (/^step /.test(text)) process.kill(process.pid, 'SIGSTOP');
    return result;
  };`)}`;

/**
 * Types a command until it succeeds. At each step the command is killed first. When it gets there again, one of the
 * victims is killed and restarted: the leader, if possible. Returns the steps that have had both faults.
 */
async function runWithFaults(etcd: EtcdCluster, first: string, victims: readonly string[]): Promise<string[]> {
  const [reached, survived] = [new Set<string>(), new Set<string>()];
  for (let line = first; ;) {
    const child = etcd.startRaftctl(['member', ...line.split(' '), '--yes'], { NODE_OPTIONS: stopAtSteps });
    const ended = once(child, 'close');
    let stderr = '';
    for await (const text of createInterface(child.stderr!)) {
      stderr += `${text}\n`;
      const [, step, action, name = ''] = /^step \d+ of \d+: ((\w+) (\w+))/.exec(text) ?? [];
      if (step === undefined) continue;
      if (!reached.has(step)) {
        reached.add(step);
        child.kill('SIGKILL');
        if (action === 'promote') await etcd.join(name);
        continue;
      }
      const leader = await etcd.leader();
      const victim = victims.includes(leader) ? leader : victims[0]!;
      await etcd.kill(victim);
      child.kill('SIGCONT');
      await etcd.restart(victim);
      survived.add(step);
    }
    const [exitCode] = await ended;
    if (exitCode === 0) return [...survived];
    // The cluster cannot tell a removed member from a typing error, so the hint says how to go on.
    const [, instead, flag] = /if it is removed already(?:: raftctl member (.*)|, add (--\S+))/.exec(stderr) ?? [];
    if (instead ?? flag) {
      line = instead ?? `${line} ${flag}`;
      continue;
    }
    // If a restart is slow, the command must refuse to go on.
    if (exitCode !== null) expect(stderr).toMatch(/less safe than planned|failed: (quorum-live|voters-connected)/);
  }
}

describeWith('etcd', 'changes of the members of etcd', () => {
  for (const members of seededPart([5, 3], 2)) {
    it.concurrent(`replaces the leader of ${members}, though the command is killed`, async (test) => {
      const { etcd, member, peerUrl } = await setUp(test, { members });
      const [old, others] = [await etcd.leader(), await etcd.followers()];
      const expectWrites = startWriter(etcd, others[0]!, test);
      const line = `replace ${old} --with new=${peerUrl} --yes`;
      // The leader vouches for the members that the command cannot reach. A follower cannot, so they do not count.
      const through = (name: string) => `${line} --dry-run --no-discover -e ${etcd.member(name).clientUrl}`;
      expect((await member(through(old))).stdout).toMatch(new RegExp(`now +\\S+ +${members} `));
      const { stdout } = await member(through(others[0]!), members === 3 ? 0 : 9);
      expect(stdout).toContain('not known to replicate');
      expect(stdout).toContain('1  move the leadership, then add new');
      const { child, ended, flags } = await untilWaiting(etcd, line);
      child.kill('SIGKILL');
      expect((await ended).stderr).toContain('moving the leadership');
      await etcd.restart('new', flags);
      await member(line);
      await expectMembers(etcd, [...others, 'new']);
      expect((await member(line)).stdout).toContain('nothing to change');
      await expectWrites();
    });

    it.concurrent(`replaces a live member of ${members}, with the leader killed before each step`, async (test) => {
      const { etcd, member, peerUrl } = await setUp(test, { members });
      const names = (await etcd.memberList()).map(({ name }) => name).filter((name) => name !== 'infra1');
      const expectWrites = startWriter(etcd, 'infra2', test);
      const killLeader = async () => {
        const { id } = (await etcd.memberList()).find(({ name }) => name === 'infra3')!;
        const body = JSON.stringify({ targetID: BigInt(`0x${id}`).toString() });
        for (let leader = await etcd.leader(); leader !== 'infra3'; leader = await etcd.leader()) {
          await fetch(`${etcd.member(leader).clientUrl}/v3/maintenance/transfer-leadership`, { method: 'POST', body });
        }
        await etcd.kill('infra3');
        await expectWrites();
      };
      const line = `replace infra1 --with new=${peerUrl} --yes`;
      await killLeader();
      // Only a recent etcd adds a member now, and only to the larger cluster. The dry run knows which it is.
      const { exitCode } = await etcd.raftctl(['member', ...line.split(' '), '--dry-run']);
      if (exitCode === 0) expect((await member(`${line} --no-wait`, 8)).stderr).toContain('new has not started');
      else expect((await member(line, 9)).stderr).toContain('first start or remove infra3');
      await etcd.restart('infra3');

      const { ended, flags } = await untilWaiting(etcd, line);
      await killLeader();
      await etcd.restart('new', flags);
      expect(await ended).toEqual({ exitCode: 9, stderr: expect.stringContaining('less safe than planned') });
      await expectMembers(etcd, [...names, 'infra1', 'new']);
      await etcd.restart('infra3');

      await killLeader();
      expect((await member(line)).stderr).toContain('no answer from infra3');
      await expectMembers(etcd, [...names, 'new']);
      await expectWrites();
    });

    it.concurrent(`replaces a dead member of ${members} in place, while another one is killed and restarted`, async (test) => {
      const { etcd, member } = await setUp(test, { members });
      const before = await etcd.memberList();
      const [old, [witness = '', victim = '']] = [await etcd.leader(), await etcd.followers()];
      const expectWrites = startWriter(etcd, witness, test);
      const id = (await etcd.memberList()).find(({ name }) => name === old)?.id;
      const line = `replace ${id} --with ${old}=${etcd.member(old).peerUrl} --yes`;
      await etcd.kill(old);
      // The state after a command that was killed after its first step. The smaller cluster runs all steps.
      let next = line;
      if (members === 5) {
        await member(`remove ${old} --yes`);
        await etcd.restart(victim);
        // With --yes, nothing shows that the id is no typing error. So the hint names the step that is left.
        const { stderr } = await member(line, 1);
        next = `${/removed already: raftctl member (.*)/.exec(stderr)?.[1]} --yes`;
      }
      const { ended } = await untilWaiting(etcd, next);
      await etcd.restart(victim);
      await etcd.join(old);
      expect(await ended).toEqual({ exitCode: 0, stderr: expect.anything() });
      expect((await member(line)).stdout).toContain('nothing to change');
      await expectMembers(
        etcd,
        before.map(({ name }) => name),
      );
      await expectWrites();
    });
  }

  it.concurrent('saves a plan, asks before it runs, and applies it again, with TLS and a password', async (test) => {
    const { etcd, member, peerUrl } = await setUp(test, { tls: true, password: 'secret' });
    await member('plan --remove infra1 --out stale.json');
    await etcd.kill('infra3');
    const { stdout } = await member(`plan --replace infra3 --with new=${peerUrl} --out plan.json`);
    expect(stdout).toMatch(/1 {2}remove infra3\n.*2 {2}add new .*\n.*3 {2}promote new/);
    expect(stdout).toMatch(/now +2\/3 +2 +0 .*\n +after 1 +2\/2 +2 +0 .*\n.*\n +after 3 +2\/3 +3 +1 /);
    await member('apply stale.json --yes', 10);
    await member('apply plan.json --dry-run --require-tolerance 1', 5);
    expect((await member('remove infra1 --yes', 9)).stderr).toContain('writes would stop');
    expect((await member('apply plan.json', 11)).stderr).toMatch(/cluster [0-9a-f]+ \(from ETCDCTL_ENDPOINTS\)/);
    await expectMembers(etcd, ['infra1', 'infra2', 'infra3']);
    const { child, flags } = await untilWaiting(etcd, 'apply plan.json --yes');
    child.kill('SIGKILL');
    await etcd.restart('new', flags);
    await member('apply plan.json --yes');
    expect(JSON.parse((await member('apply plan.json --json')).stdout).data.unchanged).toBe(true);
    await expectMembers(etcd, ['infra1', 'infra2', 'new']);
  });

  it.concurrent('adds a learner again after a wrong peer URL, and promotes it only while it runs', async (test) => {
    const { etcd, member, peerUrl } = await setUp(test, { members: 1 });
    const id = (await member('add new=http://127.0.0.1:1 --yes -q')).stdout.trim();
    expect((await member('add other=127.0.0.1:2 --yes', 9)).stderr).toContain('learner-limit');
    await member(`update ${id} --address ${peerUrl} --yes`, 9);
    await member(`remove ${id} --yes`);
    await member(`add new=${peerUrl} --yes`);
    await expectMembers(etcd, ['infra1', ' (learner)']);
    expect((await member(`add ${peerUrl} --name new`)).stdout).toContain('--initial-cluster-state existing');
    await etcd.join('new');
    await etcd.kill('new');
    expect((await member('promote new --yes --no-wait', 8)).stderr).toContain('new does not answer');
    await etcd.restart('new');
    await member('promote new --yes');
    await expectMembers(etcd, ['infra1', 'new']);
  });

  it.concurrent('moves the peer URL of a second voter only after the first listens at its own', async (test) => {
    const { etcd, member, peerUrl } = await setUp(test);
    await member(`update infra1 --address ${peerUrl} --yes`);
    const second = `update infra2 --address ${(await etcd.reserve('later')).peerUrl} --yes`;
    expect((await member(second, 9)).stderr).toContain('first restart infra1');
    const { stdout } = await member('add other=127.0.0.1:2 --dry-run');
    expect(stdout).toMatch(/may not reach infra1: it does not listen/);
    await etcd.restart('infra1', ['--listen-peer-urls', peerUrl]);
    await member(second);
  });

  it.concurrent('prints flags that start a member, though two others have the same name', async (test) => {
    const { etcd, peerUrl } = await setUp(test);
    await etcd.restart('infra3', ['--name', 'infra2']);
    await waitUntil(async () => (await etcd.memberList()).every(({ name }) => name !== 'infra3'));
    const { ended, flags } = await untilWaiting(etcd, `add new=${peerUrl} --voter --yes`);
    await etcd.restart('new', flags);
    expect(await ended).toEqual({ exitCode: 0, stderr: expect.stringContaining('names-unique') });
    await expectMembers(etcd, ['infra1', 'infra2', 'infra2', 'new']);
  });

  it.concurrent('keeps the name from the file for a member that has not started', async (test) => {
    const { etcd, member, peerUrl } = await setUp(test, { members: 1 });
    await member('export m.yaml');
    await member(`add new=${peerUrl} --yes`);
    await etcd.shell(`sed -i 's|^voters:|&\\n  - { name: new, address: "${peerUrl}" }|' m.yaml`);
    const { commands } = JSON.parse((await member('diff -f m.yaml --json')).stdout).data;
    expect(commands).toEqual([expect.stringContaining(`--peer new=${peerUrl}`)]);
    expect((await member('plan -f m.yaml')).stdout).toContain('promote new when');
  });

  it.concurrent('does not make a member with the alarm CORRUPT the leader', async (test) => {
    const { etcd, member } = await setUp(test);
    const [leader, [corrupt = '', sound]] = [await etcd.leader(), await etcd.followers()];
    const { id } = (await etcd.memberList()).find(({ name }) => name === corrupt)!;
    const body = JSON.stringify({ action: 'ACTIVATE', alarm: 'CORRUPT', memberID: BigInt(`0x${id}`).toString() });
    await fetch(`${etcd.member(leader).clientUrl}/v3/maintenance/alarm`, { method: 'POST', body });
    const { stderr } = await etcd.raftctl(['leader', 'transfer', corrupt, '--yes']);
    expect(stderr).toMatch(/^warning: alarm CORRUPT for .*is corrupt/ms);
    expect((await member(`remove ${leader} --yes`)).stderr).toContain(`moving the leadership to ${sound}`);
  });

  it.concurrent('gives a script the flags of a new voter that it does not wait for', async (test) => {
    const { member, peerUrl } = await setUp(test);
    const { stdout } = await member(`add new=${peerUrl} --voter --yes --no-wait --json`, 8);
    expect(JSON.parse(stdout).data.start).toMatchObject([
      { name: 'new', flags: { 'initial-cluster-state': 'existing' } },
    ]);
  });

  it.concurrent('moves and drops a voter that never started, grows to five, and shrinks to three', async (test) => {
    const { etcd, member, peerUrl } = await setUp(test);
    const add = ['member', 'add', 'ghost', '--peer-urls=http://127.0.0.1:1'];
    await waitUntil(() => etcd.etcdctl(add).catch(() => ''), { interval: 1000 });
    const ghost = async () => (await etcd.memberList()).find(({ isStarted }) => !isStarted);
    const { id } = await waitUntil(ghost);
    await member(`update ${id} --address 127.0.0.1:2`, 11);
    await member(`update ${id} --address 127.0.0.1:2 --yes`);
    await waitUntil(async () => (await ghost())?.peerUrl === 'http://127.0.0.1:2');
    const peers = `--peer new=${peerUrl} --peer newer=${(await etcd.reserve('newer')).peerUrl}`;
    const line = `change --voters infra1,infra2,infra3,new,newer ${peers} --yes`;
    await Promise.all([member(line), etcd.join('new').then(() => etcd.join('newer'))]);
    expect((await member(line)).stdout).toContain('nothing to change');
    // The only endpoint leaves too.
    const run = await etcd.raftctl(['member', 'remove', 'infra1', 'infra2', '--yes'], {
      ETCDCTL_ENDPOINTS: etcd.member('infra1').clientUrl,
    });
    expect(run.exitCode, run.stderr).toBe(0);
    await expectMembers(etcd, ['infra3', 'new', 'newer']);
  });
});

describeWith('etcd', 'changes with faults at every step', () => {
  it.concurrent('applies a member file that replaces two voters, and continues after an interruption', async (test) => {
    const { etcd, member, peerUrl } = await setUp(test);
    await member('export old.yaml');
    const added = `  - {name: new, address: "${peerUrl}"}\n  - {name: next, address: "${(await etcd.reserve('next')).peerUrl}"}\n`;
    const kept = readFileSync(join(etcd.home, 'old.yaml'), 'utf8').replace(/.*\n.*name: infra[23]\n.*\n/g, '');
    writeFileSync(join(etcd.home, 'members.yaml'), kept.replace('learners:', `${added}learners:`));
    expect(await etcd.shell('raftctl member apply -f - <members.yaml')).toMatchObject({ exitCode: 11 });
    const line = 'apply -f members.yaml --yes --prune';
    (await untilWaiting(etcd, line)).child.kill('SIGKILL');
    await Promise.all([member(line), etcd.join('new').then(() => etcd.join('next'))]);
    await expectMembers(etcd, ['infra1', 'new', 'next']);
    await member('diff -f members.yaml --detailed-exitcode');
    expect((await member('apply -f members.yaml')).stdout).toContain('nothing to change');
    expect((await member('apply -f old.yaml --yes', 9)).stderr).toContain('the file may be outdated');
  });

  for (const members of seededPart([5, 3], 2)) {
    it.concurrent(`finishes each plan for ${members}, with the command and a member killed at each step`, {
      timeout: 600_000,
    }, async (test) => {
      const { etcd } = await setUp(test, { members });
      const staying = (await etcd.memberList()).map(({ name }) => name).filter((name) => name !== 'infra3');
      const expectWrites = startWriter(etcd, 'infra1', test, 'infra2');
      const joiner = async (name: string) => `${name}=${(await etcd.reserve(name)).peerUrl}`;
      const change = async (line: string, steps: string, others: readonly string[]) => {
        expect(new Set(await runWithFaults(etcd, line, staying))).toEqual(new Set(steps.split(', ')));
        await expectMembers(etcd, [...staying, ...others]);
        await expectWrites();
      };
      await change(`replace infra3 --with ${await joiner('p')}`, 'add p, promote p, remove infra3', ['p']);
      // The first plan has each kind of step.
      if (!runsAllCases) return;
      await etcd.kill('p');
      await change(`replace p --with ${await joiner('q')}`, 'remove p, add q, promote q', ['q']);
      await change(`change --voters ${staying},r --peer ${await joiner('r')}`, 'add r, promote r, remove q', ['r']);
      await change(`add ${await joiner('s')} --voter`, 'add s, promote s', ['r', 's']);
      await change('remove r s', 'remove r, remove s', []);
    });
  }
});
