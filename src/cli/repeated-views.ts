import { setTimeout as pause } from 'node:timers/promises';
import type { ClusterView, NodeView } from '../client/index.js';
import { setOf, toConfigData } from './cluster/configuration.js';

/** Time between two looks. */
const pauseMs = 50;
/** So many looks are taken at the least: one may be an accident. */
const looksMin = 3;

/** Looks at the whole cluster again and again for so long. The first look is not among the answers: it is the one that dials. */
export async function lookRepeatedly(look: () => Promise<ClusterView>, durationMs: number): Promise<ClusterView[]> {
  await look();
  const views: ClusterView[] = [];
  const untilMs = performance.now() + durationMs;
  while (performance.now() < untilMs || views.length < looksMin) {
    views.push(await look());
    await pause(pauseMs);
  }
  return views;
}

/** Nodes that belong to the configuration, without others that answered. */
export function membersIn({ nodes, configIndex, confState }: ClusterView): readonly NodeView[] {
  const config = toConfigData(configIndex, confState);
  return nodes.filter(({ id }) => setOf(id, config) !== '-');
}

/** The one in the middle; undefined of none. */
export function medianOf(values: readonly number[]): number | undefined {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)];
}
