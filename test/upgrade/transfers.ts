import type { Side } from './builds.js';
import type { MixedCluster } from './mixed-cluster.js';

/** A snapshot that one node has sent, and another has installed. */
export interface Transfer {
  readonly from: number;
  readonly index: number;
}

/** Compacts the logs of the running nodes with the command of one build, until none has the entry `index`. */
export async function compactPast(cluster: MixedCluster, command: Side, index: number): Promise<void> {
  // The leader keeps the entries of a stopped node until it has noticed the stop.
  const compact = async () => {
    await cluster.succeedAs(command, ['snapshot', 'trigger', ...cluster.running.map(String)]);
    const logs = await Promise.all(cluster.running.map((node) => cluster.client.readLog({ node, last: 1 })));
    return logs.map(({ firstIndex }) => firstIndex);
  };
  await cluster.until(`compacted past ${index}`, compact, (firsts) => firsts.every((first) => first > index));
}

/**
 * Waits for the proof that a node has installed a snapshot since it started. Its log must name the sender and the
 * index, and the log of the sender's running process must agree. So the build of that process has sent it.
 */
export async function untilTransferred(cluster: MixedCluster, to: number): Promise<Transfer> {
  const find = async () =>
    fieldsOf(cluster, to, 'receiving a snapshot')
      .map((fields) => ({ from: fields['from'] ?? 0, index: fields['index'] ?? 0 }))
      .filter(({ index }) => fieldsOf(cluster, to, 'installs a snapshot').some((line) => line['index'] === index))
      .filter(({ from, index }) =>
        fieldsOf(cluster, from, 'sending a snapshot').some((line) => line['to'] === to && line['index'] === index),
      );
  const what = `in the logs that node ${to} has installed a snapshot`;
  const [transfer] = await cluster.until(what, find, ({ length }) => length > 0);
  return transfer as Transfer;
}

/** The numbers in each line with this message, in the log of a node's last process. */
function fieldsOf(cluster: MixedCluster, id: number, message: string): Partial<Record<string, number>>[] {
  const lines = cluster.node(id).stderr.split('\n');
  return lines
    .filter((line) => line.includes(` ${message} `))
    .map((line) =>
      Object.fromEntries(line.matchAll(/ (\w+)=(\d+)\b/g).map(([, name, value]) => [name, Number(value)])),
    );
}
