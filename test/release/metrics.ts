import { poll } from '../../src/base/poll.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

/** The metrics that a real leader serves, with their types and labels. Those of Node itself are left out. */
export async function metricLines(): Promise<string[]> {
  const cluster = new InProcessCluster();
  try {
    const nodes = await Promise.all([1, 2].map((id) => cluster.startNode(id, { metrics: '127.0.0.1:0' })));
    await cluster.bootstrapOverGrpc(nodes);
    const { metricsAddress } = await cluster.writeOnLeader(nodes, 'a');
    const scrape = async () => linesOf(await (await fetch(`http://${metricsAddress}/metrics`)).text());
    const lines = await poll(scrape, { intervalMs: 50, timeoutMs: 45_000 });
    if (lines === undefined) throw new Error('a metric of the leader has no sample, so its labels are unknown');
    return lines;
  } finally {
    await cluster.close();
  }
}

/** Undefined until each metric has a sample, because only samples show the labels. */
function linesOf(page: string): string[] | undefined {
  const lines: string[] = [];
  for (const [, name, type] of page.matchAll(/^# TYPE (raftctl_\w+) (\w+)$/gm)) {
    const sample = new RegExp(`^${name}(?:_count)?[{ ].*`, 'm').exec(page)?.[0];
    if (sample === undefined) return undefined;
    const labels = sample.match(/\w+(?==")/g) ?? [];
    lines.push(`metric ${name} ${type}`, ...labels.map((label) => `metric ${name} label ${label}`));
  }
  return lines;
}
