import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { afterThisTest } from '../clean-up.js';
import { checkout, hasPrograms } from '../harness/environment.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { faults } from './faults.js';
import { alertNames } from './prometheus.js';

function expectAccepted(command: string, input = ''): void {
  const { status, stdout, stderr, error } = spawnSync('promtool', command.split(' '), { cwd: checkout, input });
  expect(status, error?.message ?? `${stdout}${stderr}`).toBe(0);
}

describe.runIf(hasPrograms('promtool'))('promtool', () => {
  test('accepts the metrics of a leader', async () => {
    const running = new InProcessCluster();
    afterThisTest(() => running.close());
    const nodes = await Promise.all([1, 2].map((id) => running.startNode(id, { metrics: '127.0.0.1:0' })));
    await running.bootstrapOverGrpc(nodes);
    const leader = await running.writeOnLeader(nodes, 'a');
    expectAccepted('check metrics', await (await fetch(`http://${leader.metricsAddress}/metrics`)).text());
  });

  test('finds that each alert fires on time, and not before', () => {
    expectAccepted('check rules contrib/monitoring/alerts.yml');
    expectAccepted('test rules test/monitoring/alerts-test.yml');
  });
});

test('each alert has a unit test and a real fault', () => {
  const unitTests = readFileSync(new URL('alerts-test.yml', import.meta.url), 'utf8');
  expect(new Set(unitTests.match(/(?<=alertname: Raftctl)\w+/g))).toEqual(new Set(alertNames));
  expect(new Set(Object.values(faults).flatMap(({ fires }) => fires))).toEqual(new Set(alertNames));
});
