import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { KvValue } from '../harness/documents.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { runShell } from '../harness/shell.js';

/** A command in a PID namespace of its own sees no process of the node, like a command in another container. */
const otherContainer = 'unshare --pid --fork --mount-proc';
const isPermitted = spawnSync('unshare', ['--pid', '--fork', '--mount-proc', 'true']).status === 0;
const skipped = isPermitted ? '' : ' (skipped: unshare is not permitted here)';

describe.skipIf(!isPermitted)(`the data directory of a running node, from another container${skipped}`, () => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.start({ ids: [1], voters: [1] });
  });
  afterAll(() => cluster.close());

  /** Runs a command in a new namespace. `unshare` cannot run the shell function `raftctl`, so it starts a shell. */
  const beside = (command: string) =>
    runShell(`export -f raftctl; ${otherContainer} bash -c '${command}'`, cluster.folder);

  test('is refused to every command and to a second node, and nothing that was acknowledged is lost', async () => {
    await cluster.succeed(['kv', 'put', 'before', '1']);
    const directory = `--data-dir ${cluster.dataDir(1)}`;
    for (const command of [
      `offline info ${directory}`,
      `offline fsck ${directory}`,
      `recover collect ${directory} --out facts.json`,
      `node start --id 1 ${directory} --listen 127.0.0.1:0`,
    ]) {
      const { exitCode, stderr } = await beside(`raftctl ${command}`);
      expect([exitCode, stderr], command).toEqual([10, expect.stringContaining('E_DATA_DIR_LOCKED')]);
    }
    // This write is only in the journal when the node is killed.
    await cluster.succeed(['kv', 'put', 'after', '2']);
    await cluster.kill(1);
    await cluster.startNode(1);
    await cluster.succeed(['wait', 'leader', '--timeout', '30s']);
    for (const [key, value] of [
      ['before', '1'],
      ['after', '2'],
    ] as const) {
      expect((await cluster.succeed<KvValue>(['kv', 'get', key])).value).toBe(value);
    }
  });
});
