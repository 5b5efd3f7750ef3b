import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { afterThisTest } from '../../clean-up.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { play, transcriptsOf } from './play.js';
import { commandIdOf, commands, type Stage, Terminal } from './terminal.js';

const ids = [1, 2, 3, 4, 5];
/** The election timeout is long, so that a busy machine does not change the leader. A sole voter cannot lose it. */
const config = { tickMs: 50, electionTicks: 60 };
const configAlone = { ...config, electionTicks: 10 };

/** Five addresses, `<n1>` to `<n5>`. The first is the endpoint. No node runs until the transcript starts it. */
async function ownNodes(): Promise<Stage> {
  const cluster = await InProcessCluster.prepare({ ids });
  afterThisTest(() => cluster.close());
  const start = (options: object) => (words: string[]) =>
    Promise.all(words.map((id) => cluster.startNode(Number(id), { config, ...options })));
  return {
    folder: cluster.folder,
    env: { RAFTCTL_ENDPOINTS: cluster.address(1), RAFTCTL_CONFIG: join(cluster.folder, 'config.yaml') },
    placeholders: new Map([...ids.map((id) => [`<n${id}>`, cluster.address(id)] as const), ['<dir>', cluster.folder]]),
    actions: {
      start: start({}),
      'start-alone': start({ config: configAlone }),
      'start-register': start({ config: configAlone, stateMachine: 'register' }),
      'start-joining': start({ join: [cluster.address(1)] }),
      stop: (words) => cluster.stop(...words.map(Number)),
    },
  };
}

for (const path of transcriptsOf('nodes')) {
  test(basename(path), async () => play(path, new Terminal(await ownNodes())));
}

test('every command has a transcript', () => {
  const text = transcriptsOf('nodes').map((path) => readFileSync(path, 'utf8'));
  const steps = text.join('').matchAll(/^(?:eventually )?raftctl (.*)\n----$/gm);
  const shown = new Set(steps.map(([, line = '']) => commandIdOf(line.split(' '))));
  expect([...commands.keys()].filter((id) => !shown.has(id))).toEqual([]);
});
