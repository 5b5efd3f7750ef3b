import { setTimeout as pause } from 'node:timers/promises';
import { optional } from '../../base/errors.js';
import { formatLatency, formatOffset, orUnknown } from '../../base/units.js';
import { counted } from '../../base/words.js';
import type { ClusterView, NodeStatus } from '../../client/index.js';
import type { Adapter } from '../../clusters/adapter.js';
import { type Assessment, assess, type DoctorData } from '../../diagnosis/assess.js';
import { statusesOf, toStatusData } from '../../diagnosis/cluster-data.js';
import { escapeControl, type Style } from '../terminal/style.js';
import { fitParts, fitSentence, renderTable, type TableOptions } from '../terminal/table.js';

/** The time that a lagging node gets to show progress. */
const progressMs = 1500;
const eventsMax = 200;

/**
 * Assesses the cluster with more facts than `status` has: a second view, the history, and the running change.
 * @param discover whether it may dial other addresses than the endpoints
 */
export async function examine(client: Adapter, first: ClusterView, discover: boolean): Promise<Assessment> {
  const { nodes, change: changeId } = toStatusData(first, new Date());
  const isCatchingUp = nodes.some(
    ({ progress }) => progress?.recentActive && (progress.state !== 'replicate' || progress.lag !== 0),
  );
  if (isCatchingUp) await pause(progressMs);
  // A second view reads the clocks more exactly, and tells one late answer from a node that has just begun to hang.
  // A node that is known to be down is not worth another dial timeout.
  const isSlow = nodes.some(({ running, error }) => !running && error?.code === 'E_CONN_TIMEOUT');
  const second = isCatchingUp || !isSlow ? await client.view() : first;
  const change = changeId === null ? undefined : await optional(client.changes?.get(changeId));
  const history = await optional(client.listEvents?.({ since: 0, types: [], limit: eventsMax }));
  const suspects = discover ? await findMisplaced(client, statusesOf(second)) : [];
  // A suspect may have failed since the last view.
  const view = suspects.length > 0 ? await client.view() : second;
  const misplaced = statusesOf(view).filter(({ id }) => suspects.some((suspect) => suspect.id === id));
  const earlier = isCatchingUp ? first : undefined;
  return assess(view, { extra: { earlier, change, events: history?.events, misplaced } });
}

/** The nodes that answered at an endpoint, but do not answer at their address in the member list. */
async function findMisplaced(client: Adapter, nodes: readonly NodeStatus[]): Promise<NodeStatus[]> {
  const answers = await Promise.all(nodes.map(({ address }) => optional(client.identify?.(address))));
  const silent = nodes.filter(({ id }, at) => answers[at]?.id !== id);
  // If no listed address answers, this client is outside the network of the cluster.
  return silent.length < nodes.length ? silent : silent.filter(({ saysAddress }) => saysAddress !== undefined);
}

/** Each finding with its evidence and next steps. */
export function doctorText({ looked, findings }: DoctorData, style: Style, width: number | undefined): string {
  const leader = looked.leaderName === null ? 'no leader' : `${escapeControl(looked.leaderName)} leads`;
  const summary = `${counted(looked.nodes, 'node')} checked, ${looked.reachable} reachable, ${leader}`;
  if (findings.length === 0) return `nothing found: ${summary}`;
  const blocks = findings.map(({ rank, severity, what, evidence, next }) => {
    const label = severity === 'acts-now' ? style.red('CRITICAL') : style.yellow('warning ');
    return [
      fitSentence(`${rank}  ${label}  ${escapeControl(what)}`, width, ' '.repeat(13)),
      ...evidence.map((line) => fitSentence(`   ${escapeControl(line)}`, width, '     ')),
      ...next.map((step, at) => stepText(`   ${at === 0 ? 'next:' : '     '} ${escapeControl(step)}`, width)),
    ].join('\n');
  });
  return [...blocks, summary].join('\n\n');
}

/** Wraps a step, but never the command at its end, so that it can be copied. */
function stepText(step: string, width: number | undefined): string {
  const [words = '', ...commands] = step.split(/ (?=raftctl )/);
  return fitParts([...words.split(' '), ...commands], width, ' ', ' '.repeat(11));
}

/** All clocks as a table. */
export function clocksText({ clocks, reference }: DoctorData, options: TableOptions): Promise<string> {
  const rows = clocks.map(({ node, name, aheadMs, uncertainMs }) => {
    if (node !== null && node === reference) return [name, 'reference', '-'];
    return [name, orUnknown(aheadMs, formatOffset), orUnknown(uncertainMs, formatLatency)];
  });
  return renderTable(['CLOCK', 'AHEAD', 'UNCERTAINTY'], rows, options);
}
