import { spawn } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { helpTopics } from '../../src/cli/help/topics.js';
import { binary } from '../harness/binary.js';
import { checkout, cleanEnvironment } from '../harness/environment.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

interface ShellResult {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number | null;
}

/** The script from `raftctl help scripting`. */
const [recipe = ''] = /^ {2}raftctl cluster restart .*/m.exec(helpTopics['scripting']?.text() ?? '') ?? [];
const rollingRestart = `${recipe} --stay-up 200ms`;

/**
 * Runs the documented recipes in a real shell. `ssh` is a stub that asks this test to restart the node. `jq` is a stub
 * that supports the one query that the recipes use.
 */
describe('recipes for scripts', () => {
  let cluster: InProcessCluster;
  let remote: Server;

  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3, 4], voters: [1, 2, 3] });
    const tools = join(cluster.folder, 'bin');
    mkdirSync(tools);
    const socket = join(cluster.folder, 'remote.sock');
    tool('raftctl', `exec "${process.execPath}" "${binary}" "$@"`);
    const ask = `require('net').connect('${socket}').on('data',(d)=>process.exit(Number(d))).write(process.argv[1])`;
    tool('ssh', `exec "${process.execPath}" -e "${ask}" "$1"`);
    const ids = "JSON.parse(require('fs').readFileSync(0)).data.members.forEach((m)=>console.log(m.id))";
    tool('jq', `[ "$*" = '-r .data.members[].id' ] && exec "${process.execPath}" -e "${ids}"; exit 99`);
    remote = createServer((connection) => {
      connection.on('data', (host) => {
        const id = Number(host.toString().slice(1));
        restart(id).then(
          () => connection.end('0'),
          () => connection.end('1'),
        );
      });
    }).listen(socket);

    function tool(name: string, script: string): void {
      writeFileSync(join(tools, name), `#!/bin/sh\n${script}\n`);
      chmodSync(join(tools, name), 0o755);
    }
  });
  afterAll(async () => {
    remote.close();
    await cluster.close();
  });

  /** Nodes in the order of their restart. */
  let restarted: number[] = [];
  /** Simulates a release that fails to start, while `ssh` still reports success. */
  let isBroken = false;
  async function restart(id: number): Promise<void> {
    restarted.push(id);
    await cluster.stop(id);
    if (!isBroken) await cluster.startNode(id);
  }

  function shell(script: string, env: Record<string, string> = {}): Promise<ShellResult> {
    const child = spawn('sh', ['-c', script], {
      cwd: cluster.folder,
      env: {
        ...cleanEnvironment(cluster.folder),
        PATH: [join(cluster.folder, 'bin'), process.env['PATH'] ?? ''].join(delimiter),
        XDG_CONFIG_HOME: cluster.folder,
        RAFTCTL_ENDPOINTS: cluster.endpoints([1, 2, 3]),
        ...env,
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let [stdout, stderr] = ['', ''];
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      stdout += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr += text;
    });
    return new Promise((resolve) => child.once('close', (exitCode) => resolve({ stdout, stderr, exitCode })));
  }

  test('wait for a leader, and name it', async () => {
    const { stdout, exitCode } = await shell(`
      raftctl wait leader --timeout 30s || exit
      leader=$(raftctl leader show -o name)
      echo "$leader"`);
    expect([exitCode, stdout.split('\n').at(-2)]).toEqual([0, expect.stringMatching(/^member\/[123]$/)]);
  });

  test('list the ids of the members', async () => {
    const { stdout, stderr } = await shell(`raftctl member list -o json | jq -r '.data.members[].id'`);
    expect([stdout, stderr]).toEqual(['1\n2\n3\n', '']);
  });

  test('restart all nodes one after the other, the leader last', async () => {
    const before = await shell('raftctl leader show -q');
    const { stderr, exitCode } = await shell(rollingRestart);
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: expect.not.stringContaining('error') });
    expect(restarted.toSorted()).toEqual([1, 2, 3]);
    expect(restarted.at(-1)).toBe(Number(before.stdout));
    const { nodes } = await cluster.succeed<{ nodes: { id: number; drained?: boolean }[] }>(['status']);
    expect(nodes.filter(({ drained }) => drained === true)).toEqual([]);
  });

  test('stop the restart at the first node that does not come back', async () => {
    [restarted, isBroken] = [[], true];
    const { exitCode } = await shell(`${rollingRestart} --wait-timeout 2s`);
    expect([exitCode, restarted.length]).toEqual([12, 1]);
    expect((await shell(rollingRestart)).exitCode).toBe(9);
    expect(restarted).toHaveLength(1);
    isBroken = false;
    const [lost = 0] = restarted;
    expect(await shell(`raftctl node ok-to-stop ${lost} --require-tolerance 1`)).toMatchObject({ exitCode: 5 });
    await cluster.startNode(lost);
    expect(await shell('raftctl wait healthy')).toMatchObject({ exitCode: 0 });
  });

  test('plan a change, and apply the plan', async () => {
    await shell(`raftctl member add ${cluster.address(4)} --id 4 --learner --yes`);
    const { exitCode, stderr } = await shell(
      'raftctl member plan --voters 1,3,4 --out p.json && raftctl member apply p.json --yes --reason "$CI_JOB"',
      { CI_JOB: 'job-7' },
    );
    expect({ exitCode, stderr }).toMatchObject({ exitCode: 0 });
    const { config } = await cluster.succeed<{ config: { voters: number[] } }>(['status'], [1, 3, 4]);
    expect(config.voters).toEqual([1, 3, 4]);
  });

  test('compare the members with a file', async () => {
    const same = await shell(
      'raftctl member export members.yaml && raftctl member diff -f members.yaml --detailed-exitcode',
    );
    expect(same).toMatchObject({ exitCode: 0 });
    const text = readFileSync(join(cluster.folder, 'members.yaml'), 'utf8');
    writeFileSync(join(cluster.folder, 'members.yaml'), text.replace(cluster.address(4), '127.0.0.1:1'));
    expect(await shell('raftctl member diff -f members.yaml --detailed-exitcode')).toMatchObject({ exitCode: 13 });
  });

  test('page an operator by severity', async () => {
    const page =
      'raftctl cluster health --require-tolerance 1 -q; case $? in 0) ;; 5) echo page low ;; 3|6) echo page high ;; esac';
    expect((await shell(page)).stdout).toBe('');
    await cluster.stop(4);
    expect((await shell(page)).stdout).toBe('page low\n');
    await cluster.startNode(4);
    expect(await shell('raftctl wait healthy --timeout 30s')).toMatchObject({ exitCode: 0 });
    expect((await shell(page, { RAFTCTL_ENDPOINTS: '127.0.0.1:1' })).stdout).toBe('page high\n');
  });

  test('save a snapshot each night', async () => {
    const { stdout, exitCode } = await shell(
      'raftctl snapshot save "prod-$(date +%F).snap" --reason nightly && raftctl snapshot verify prod-*.snap',
    );
    expect([exitCode, stdout]).toEqual([0, expect.stringMatching(/^saved and verified .*\nverified /s)]);
  });

  test('save on a schedule, verify, and keep the newest files', async () => {
    const save = 'raftctl snapshot save --dir saved -q --keep';
    const files = () => readdirSync(join(cluster.folder, 'saved')).sort();
    const [, second, third] = (await shell(`${save} 2 && ${save} 2 --gzip && ${save} 2`)).stdout.split('\n');
    const kept = files();
    expect(kept.map((name) => `saved/${name}`)).toEqual([second, third]);
    expect(await shell('raftctl snapshot verify saved --max-age 1h -q')).toMatchObject({
      exitCode: 0,
      stdout: `${third}\n`,
    });
    // A failed run keeps the older files and leaves no new file.
    expect(await shell(`${save} 1`, { RAFTCTL_ENDPOINTS: '127.0.0.1:1' })).toMatchObject({ exitCode: 3 });
    for (const keep of ['0', '-1', '48h']) expect((await shell(`${save}=${keep}`)).exitCode).toBe(2);
    expect(files()).toEqual(kept);
  });

  test('the systemd service and the CronJob save backups that pass the check', async () => {
    const contrib = (path: string) => readFileSync(join(checkout, 'contrib', path), 'utf8');
    const unit = contrib('systemd/raftctl-backup.service');
    const setting = (name: string) => new RegExp(`^${name}=(.*)`, 'm').exec(unit)?.[1] ?? '';
    const pod = parseAllDocuments(contrib('kubernetes/backup.yaml'))[1]?.toJS().spec.jobTemplate.spec.template.spec;
    const [{ args, volumeMounts }] = pod.containers;
    // Each may write only to this folder.
    const ofUnit = setting('ExecStart').replace(`/var/lib/${setting('StateDirectory')} `, 'timer ');
    const ofJob = `raftctl ${args.join(' ').replace(`=${volumeMounts[0].mountPath}/`, '=job/')}`;
    expect([ofUnit, ofJob].filter((command) => /[ =]\//.test(command))).toEqual([]);
    const run = await shell(`${ofUnit} && ${ofJob} && raftctl snapshot verify timer job/* --max-age 1h`);
    expect(run).toMatchObject({ exitCode: 0, stderr: '' });
  });

  test('follow events, one per line', async () => {
    const reader =
      'raftctl watch --type leader,config --since 0 -o ndjson | while read -r e; do echo "$e"; break; done';
    // The command notices the closed pipe at the next event.
    const transfer = 'until [ -s events ]; do :; done; raftctl leader transfer --auto >/dev/null';
    const { stdout } = await shell(`(${transfer}) & ${reader} | tee events; wait`);
    expect(JSON.parse(stdout)).toMatchObject({ seq: expect.any(Number), type: expect.stringMatching(/leader|config/) });
  });

  test('close the pipe early, without an error message', async () => {
    const { stderr } = await shell('raftctl status -o json | head -c1 >/dev/null');
    expect(stderr).toBe('');
  });
});
