import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { onTerminal } from './terminal.js';

describe('top on a real terminal', () => {
  let cluster: InProcessCluster;
  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
    await cluster.succeed(['leader', 'transfer', '1']);
    await cluster.succeed(['kv', 'put', 'a', '1']);
  });
  afterAll(() => cluster.close());

  test('selects a node, and shows its details and its what-if view', async () => {
    const shown = await onTerminal(['top', '-e', cluster.address(1)], cluster.folder, [
      { once: /> 1 +n1 +leader[\s\S]*FLAGS|FLAGS[\s\S]*> 1 +n1 +leader/, keys: '\u001b[B' },
      { once: /> 2 +n2/, keys: '\r' },
      { once: /node {5}2 {2}n2[\s\S]*load {5}fsync p99 \d[\s\S]*cpu/, keys: 'w' },
      { once: /what if n2 were down: Writes continue; the next failure stops them[\s\S]*writes yes/, keys: 'w' },
      { once: /RTT.* CPU/, keys: 'q' },
    ]);
    expect(shown).toContain('tracker  replicate');
    // The terminal is restored.
    expect(shown.trimEnd().endsWith('\u001b[?25h\u001b[?1049l')).toBe(true);
  });

  test('draws charts, and explains them', async () => {
    const shown = await onTerminal(['top', '-e', cluster.address(1)], cluster.folder, [
      { once: /writes +[\d.]+\/s[\s\S]*fsync p99 +\d/, keys: '?' },
      { once: /the cluster had no quorum/, keys: 'q' },
    ]);
    expect(shown).toContain('no election or outage since');
  });

  test('--json prints the status once, with the figures of the charts', async () => {
    expect(await cluster.succeed(['top', '--interval', '1s'], [1])).toMatchObject({
      health: 'healthy',
      watched: {
        entriesPerSecond: expect.any(Number),
        latency: { of: 'fsync-p99', ms: expect.any(Number) },
        lag: expect.any(Number),
        incidents: [],
      },
    });
  });

  test('node show and node list also report disk latency', async () => {
    const show = await cluster.runText(['node', 'show', '2'], [1]);
    expect(show.stdout).toMatch(/^LOAD +fsync p99 \S+ +apply p99 \S+ +cpu \S+ +memory \d+ MiB$/m);
    const list = await cluster.runText(['node', 'list', '-o', 'wide'], [1]);
    expect(list.stdout).toMatch(/FSYNC-P99 +APPLY-P99 +CPU +CLOCK\n1 /);
    const { nodes } = await cluster.succeed<{ nodes: { fsyncP99Ms: number | null }[] }>(['node', 'list'], [1]);
    for (const { fsyncP99Ms } of nodes) expect(fsyncP99Ms).toBeGreaterThan(0);
  });
});
