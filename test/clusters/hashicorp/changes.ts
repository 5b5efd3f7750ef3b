/** Helpers for the tests of member changes on Vault, Nomad and Consul. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { poll, type Servers } from './servers.js';

/** Types `member` commands, with all servers as endpoints. */
export function memberCommands(servers: Servers) {
  // A busy machine must not make a server look dead.
  Object.assign(servers.env, { RAFTCTL_DIAL_TIMEOUT: '10s', RAFTCTL_TIMEOUT: '30s' });
  // The variable names one server, which may be the one that a test stops.
  delete servers.env[servers.variables.address];
  const words = (line: string) => ['member', ...line.split(' '), '-e', servers.endpoints];
  return {
    async run(line: string, exitCode = 0) {
      const run = await servers.raftctl(words(line));
      expect(run.exitCode, `${line}\n${run.stdout}${run.stderr}`).toBe(exitCode);
      return run;
    },
    /** For a command that waits for the operator. */
    start(line: string) {
      const child = servers.startRaftctl(words(line));
      let stderr = '';
      child.stderr?.on('data', (chunk) => (stderr += chunk));
      const ended = once(child, 'close');
      return {
        kill: () => child.kill('SIGKILL'),
        /** Returns all that it has said up to then. */
        async says(text: string) {
          await poll(() => stderr.includes(text) || child.exitCode !== null);
          expect(stderr).toContain(text);
          return stderr;
        },
        async succeeds() {
          expect((await ended)[0], stderr).toBe(0);
          return stderr;
        },
      };
    },
    /** `NAME=ADDRESS` of a server that is not started yet. */
    joiner: async (name: string) => `${name}=${(await servers.reserve(name)).raftAddress}`,
  };
}

/** The product itself must list exactly these voters. It answers only if it has a leader. */
export async function expectVoters(servers: Servers, names: readonly string[]): Promise<void> {
  await servers.leader();
  const listed = (await servers.peers()).map(({ name, isVoter }) => (isVoter ? name : `${name} (learner)`));
  expect(listed.sort()).toEqual(names.toSorted());
}

/** Adds a server through a member file. A second run must recognise it. */
export async function expectAdditionByFile(servers: Servers, name: string): Promise<void> {
  const { run, start } = memberCommands(servers);
  const before = (await servers.peers()).map((peer) => peer.name);
  await run('export members.yaml');
  const path = join(servers.home, 'members.yaml');
  const entry = `  - {name: ${name}, address: "${(await servers.reserve(name)).raftAddress}"}\n`;
  writeFileSync(path, readFileSync(path, 'utf8').replace('learners:', `${entry}learners:`));
  const change = start('apply -f members.yaml --yes');
  expect(await change.says(`${name} has not joined`)).toMatch(/1 {2}operator +start .*\n.*2 {2}cluster +promote/);
  await servers.join(name);
  await change.succeeds();
  await expectVoters(servers, [...before, name]);
  await run('diff -f members.yaml --detailed-exitcode');
  expect((await run('apply -f members.yaml')).stdout).toContain('nothing to change');
}

/** Kills a follower. The removal of the other one must be refused, and the cluster must still commit. */
export async function expectRefusalWithOneDown(servers: Servers): Promise<{ dead: string; all: string[] }> {
  const { run } = memberCommands(servers);
  const all = (await servers.peers()).map(({ name }) => name);
  const [dead = '', live = ''] = await servers.followers();
  await servers.kill(dead);
  const { stdout, stderr } = await run(`remove ${live} --yes`, 9);
  expect(stderr).toMatch(new RegExp(`writes would stop.*first start or\\s+remove ${dead}`, 's'));
  expect(stdout).toMatch(/after 1 .* stopped/);
  await expectVoters(servers, all);
  return { dead, all };
}
