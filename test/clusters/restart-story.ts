/** `cluster restart` on real servers. The restart script and a writer are the witnesses, and raftctl is not. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import { binary, ending, killAtExit } from '../harness/binary.js';
import { cleanEnvironment } from '../harness/environment.js';
import { waitUntil } from '../wait-until.js';

export interface Subject {
  readonly names: readonly string[];
  readonly folder: string;
  readonly endpoints: string;
  /** Whether the first processes tell their start. Those that `start` starts always do. */
  readonly tellsStart: boolean;
  leader(): Promise<string>;
  stop(name: string): Promise<unknown>;
  start(name: string): Promise<unknown>;
  /** Resolves only if the write is acknowledged. */
  put(key: string, on: string): Promise<unknown>;
  keys(): Promise<string[]>;
}

/** The cases share one cluster, and run in order. */
export function story(open: () => Promise<Subject>): void {
  let cluster: Subject;
  /** The work of the script for a member. The script fails if this rejects. */
  let script: (name: string) => unknown;
  const restartWatching = (time: string) => `raftctl cluster restart --stay-up ${time} --yes --json -e "$ENDPOINTS"`;
  const restart = restartWatching('500ms');
  /** The quotes, the spaces and the nested command must survive in a hint. */
  const exec = String.raw`--exec "./restart '{name}'  'a\\b; raftctl status.' \$HOME"`;

  beforeAll(async () => {
    cluster = await open();
    const server = createServer((socket) =>
      socket.once('data', async (name) => {
        const [{ status }] = await Promise.allSettled([Promise.try(script, String(name))]);
        socket.end(`${status}\n`);
      }),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const text = `#!/usr/bin/env bash
      [ "$2" = 'a\\b; raftctl status.' ] || exit 3
      echo "output for $1"
      exec 3<>/dev/tcp/127.0.0.1/${(server.address() as AddressInfo).port}
      printf %s "$1" >&3; read -r status <&3; [ "$status" = fulfilled ]`;
    writeFileSync(join(cluster.folder, 'restart'), text, { mode: 0o755 });
    expect(await shell('raftctl wait healthy --timeout 45s -e "$ENDPOINTS"').ended).toMatchObject({ exitCode: 0 });
    return async () => {
      server.close();
      await Promise.all(cluster.names.map(cluster.stop));
    };
  });

  function shell(line: string) {
    const env = { ...cleanEnvironment(cluster.folder), ENDPOINTS: cluster.endpoints };
    const raftctl = `raftctl() { exec '${process.execPath}' '${binary}' "$@"; }`;
    const child: ChildProcess = spawn('sh', ['-c', `${raftctl}\n${line}`], { cwd: cluster.folder, env });
    killAtExit(child);
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const) child[name]?.on('data', (chunk) => (output[name] += chunk));
    const ended = ending(child).then((end) => ({ ...end, ...output }));
    const document = async () => ({ ...JSON.parse((await ended).stdout), stderr: output.stderr });
    return { child, output, ended, document };
  }

  test('under a writer, one voter is down at a time, although the script returns before the stop', async () => {
    const acknowledged: string[] = [];
    let isWriting = true;
    const writer = (async () => {
      for (let count = 0; isWriting; count++) {
        const [write] = await Promise.allSettled([cluster.put(`k${count}`, cluster.names[count % 3]!), pause(20)]);
        if (write.status === 'fulfilled') acknowledged.push(`k${count}`);
      }
    })();
    const log: string[] = [];
    const restarts: Promise<void>[] = [];
    const restartLate = async (name: string) => {
      log.push(`asked ${name}`);
      await waitUntil(() => run.output.stderr.includes(`waiting: ${name} `));
      expect(await cluster.leader()).not.toBe(name);
      await cluster.stop(name);
      log.push(`down ${name}`);
      // These writes need both other voters.
      const goal = acknowledged.length + 5;
      await waitUntil(() => acknowledged.length >= goal && run.output.stderr.includes(`${name} is not back`));
      log.push(`started ${name}`);
      await cluster.start(name);
    };
    script = (name) => void restarts.push(restartLate(name));
    const run = shell(`${restart} ${exec}`);
    const { exitCode, data, stderr } = await run.document().finally(() => (isWriting = false));
    await Promise.all([writer, ...restarts]);

    expect(exitCode, stderr).toBe(0);
    const order: string[] = data.restarted.map(({ name }: { name: string }) => name);
    expect(order.toSorted()).toEqual(cluster.names);
    expect(log).toEqual(order.flatMap((name) => [`asked ${name}`, `down ${name}`, `started ${name}`]));
    expect(data.restarted).toMatchObject(order.map(() => ({ proven: cluster.tellsStart })));
    expect(stderr).toContain(`output for ${order[0]}`);
    expect(await cluster.keys()).toEqual(expect.arrayContaining(acknowledged));
  });

  test('a failure leaves one member down: a new run refuses, and the printed command continues', async () => {
    // The only endpoint of our own nodes is n1. It is to fail, so it must not lead.
    if ((await cluster.leader()) === cluster.names[0])
      await shell('raftctl leader transfer --yes -e "$ENDPOINTS"').ended;
    const leader = await cluster.leader();
    const [one = '', other = ''] = cluster.names.filter((name) => name !== leader);
    const asked: string[] = [];
    script = async (name) => {
      asked.push(name);
      await cluster.stop(name);
      if (asked.length === 1) throw new Error('a bad setting');
      await cluster.start(name);
    };
    const failed = await shell(`${restart} ${exec} --only ${one},${other}`).document();
    expect(failed).toMatchObject({
      exitCode: 12,
      data: { result: 'stopped', restarted: [], remaining: { length: 2 } },
    });

    const hint: string = failed.errors[0].hint.replace('to continue: ', '');
    const refused = await shell(hint.replace(/ --only \S+/, '')).document();
    expect(refused).toMatchObject({ exitCode: 9, errors: [{ message: expect.stringContaining(one), changed: 'no' }] });
    expect(asked).toEqual([one]);

    const resumed = await shell(hint).document();
    expect(resumed, resumed.stderr).toMatchObject({ exitCode: 0, data: { restarted: { 1: { proven: true } } } });
    expect(asked).toEqual([one, one, other]);
  });

  test('a member that crashes after its return stops the run, and no other is touched', async () => {
    const asked: string[] = [];
    script = async (one) => {
      asked.push(one);
      await cluster.stop(one);
      await cluster.start(one);
    };
    const run = shell(`${restartWatching('1m')} ${exec} --only ${cluster.names.slice(1)}`);
    await waitUntil(() => run.output.stderr.includes('watching that it stays up'));
    const [first = ''] = asked;
    await cluster.stop(first);
    const message = expect.stringContaining(`${first} has stopped again`);
    expect(await run.document()).toMatchObject({ exitCode: 12, data: { restarted: [] }, errors: [{ message }] });
    expect(asked).toEqual([first]);
    await cluster.start(first);
    expect(await shell('raftctl wait healthy --timeout 45s -e "$ENDPOINTS"').ended).toMatchObject({ exitCode: 0 });
  });

  test('Ctrl-C prints the command that continues', async () => {
    script = () => {};
    const { child, output, ended } = shell(`${restart} ${exec}`);
    await waitUntil(() => output.stderr.includes('has not restarted'));
    child.kill('SIGINT');
    const hint =
      /\nhint: to continue: raftctl cluster restart .*--exec '.*' --only \w+,\w+,\w+ --stay-up 500ms --yes --json/;
    expect(await ended).toMatchObject({ signal: 'SIGINT', stderr: expect.stringMatching(hint) });
  });
}
