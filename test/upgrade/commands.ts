import assert from 'node:assert/strict';
import { otherThan, type Side, sides } from './builds.js';
import type { MixedCluster } from './mixed-cluster.js';

/** Commands that read a cluster. The steps use others, to move the leader, compact, verify and change members. */
const readers = ['status', 'cluster health', 'doctor', 'member list', 'history', 'log list', 'kv list'];

/** Runs the everyday commands of one build. Each must succeed. */
export async function useCommands(cluster: MixedCluster, command: Side): Promise<void> {
  for (const line of readers) {
    // A busy machine may make the cluster unhealthy for a moment.
    const run = async () => (await cluster.runAs(command, line.split(' '))).json;
    await cluster.until(`a success of ${line}`, run, ({ exitCode }) => exitCode === 0);
  }
  const value = `written by the ${command} command`;
  await cluster.succeedAs(command, ['kv', 'put', 'command', value]);
  const endpoints = cluster.endpoints(cluster.running);
  for (const side of sides) {
    const { stdout } = await cluster.executeAs(side, ['kv', 'get', 'command', '--endpoints', endpoints]);
    assert.equal(stdout.trimEnd(), value);
  }
}

/**
 * Saves a backup with the command of each build, while all nodes run one. Both builds must find the same content in
 * each file. The other build must also restore the backup that the nodes' own command has saved.
 */
export async function exchangeBackups(cluster: MixedCluster, nodes: Side): Promise<void> {
  const fileOf = (command: Side) => `${nodes}-nodes-${command}-command.snap`;
  for (const command of sides) {
    const file = fileOf(command);
    await cluster.succeedAs(command, ['snapshot', 'save', file]);
    assert.deepEqual(await verify(cluster, 'new', file), await verify(cluster, 'old', file));
  }
  const drill = await cluster.executeAs(otherThan(nodes), ['snapshot', 'drill', fileOf(nodes)]);
  assert(drill.exitCode === 0, drill.stdout + drill.stderr);
}

async function verify(cluster: MixedCluster, command: Side, file: string) {
  const args = ['snapshot', 'verify', file, '--json'];
  const { files } = (await cluster.executeAs<{ files: Record<string, unknown>[] }>(command, args)).data;
  const { index, revision, keys, sha256 } = files[0] ?? {};
  assert(Number(keys) > 0, `the ${command} command finds no keys in ${file}`);
  return { index, revision, keys, sha256 };
}
