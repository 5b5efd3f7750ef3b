import { setTimeout as pause } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import type { Client, ClusterView } from '../../client/index.js';
import { type ClusterStatusData, type NodeData, toStatusData } from '../cluster/cluster-data.js';
import { changeCauses, leadershipCauses, networkCauses } from '../findings/cluster-causes.js';
import type { Examination, Finding } from '../findings/finding.js';
import { identityCauses, nodeCauses } from '../findings/node-causes.js';
import { escapeControl, type Style } from '../terminal/style.js';
import { fitParts, fitSentence } from '../terminal/table.js';
import { counted } from '../terminal/units.js';

/** `data` of `doctor`. */
export interface DoctorData {
  /** What was looked at. */
  readonly looked: { readonly nodes: number; readonly reachable: number; readonly leader: number | null };
  /** What acts now first; empty where nothing was found. */
  readonly findings: readonly RankedFinding[];
}

/** A finding and its place, from 1. */
export interface RankedFinding extends Finding {
  readonly rank: number;
}

/** Causes before effects: a finding of an earlier kind often explains those of later ones. */
const order = [leadershipCauses, changeCauses, identityCauses, networkCauses, nodeCauses];

/** All causes that an examination shows, ranked: what acts now first, and of that causes before effects. */
export function diagnose(examination: Examination): DoctorData {
  const found = order.flatMap((causes) => causes(examination));
  const ranked = [...found.filter(actsNow), ...found.filter((finding) => !actsNow(finding))];
  const { nodes, leader } = examination.data;
  return {
    looked: {
      nodes: nodes.length,
      reachable: nodes.filter(({ reachable }) => reachable).length,
      leader: leader?.id ?? null,
    },
    findings: ranked.map((finding, at) => ({ rank: at + 1, ...finding })),
  };
}

function actsNow({ severity }: Finding): boolean {
  return severity === 'acts-now';
}

/** What the command ends with; undefined where nothing acts now. */
export function doctorError({ findings }: DoctorData): RaftctlError | undefined {
  const now = findings.filter(actsNow);
  if (now.length === 0) return undefined;
  return new RaftctlError('E_UNHEALTHY', `${now.length} of ${findings.length} findings act now`, {
    facts: now.map(({ what }) => what),
  });
}

/** Time between two looks where something may stand still. */
const secondLookMs = 1500;
/** Events that are asked for. */
const eventsMax = 200;

/** Looks at the cluster, a second time where something is on its way, and asks what it remembers; changes nothing. */
export async function examine(client: Client, first: ClusterView): Promise<Examination> {
  const before = toStatusData(first, new Date());
  const moving = before.nodes.some(
    ({ progress }) => progress?.recentActive && (progress.state !== 'replicate' || progress.lag !== 0),
  );
  if (moving) await pause(secondLookMs);
  const view = moving ? await client.view() : first;
  const now = new Date();
  const data = toStatusData(view, now);
  const request = { since: 0, types: [], limit: eventsMax };
  return {
    view,
    data,
    before: moving ? before : undefined,
    change: data.change === null ? undefined : await ifKnown(client.changes.get(data.change)),
    events: (await ifKnown(client.listEvents(request)))?.events,
    now,
    misplaced: await findMisplaced(client, view, data),
  };
}

/** Looks for nodes that go by another address than the cluster has: it is right if they answer there as well. */
async function findMisplaced(client: Client, view: ClusterView, { nodes }: ClusterStatusData): Promise<NodeData[]> {
  const elsewhere = view.nodes.flatMap(({ id, status }) =>
    (status?.saysAddress === undefined ? [] : [status]).map((said) => ({ id, said })),
  );
  const answers = elsewhere.map(async ({ id, said }) => ({ id, answer: await ifKnown(client.identify(said.address)) }));
  const silent = (await Promise.all(answers)).filter(({ id, answer }) => answer?.id !== id).map(({ id }) => id);
  return nodes.filter(({ id }) => silent.includes(id));
}

/** An answer that helps, and that can be done without. */
async function ifKnown<Answer>(asked: Promise<Answer>): Promise<Answer | undefined> {
  try {
    return await asked;
  } catch (thrown) {
    if (thrown instanceof RaftctlError) return undefined;
    throw thrown;
  }
}

/** What a doctor has found, for people: each with its evidence and what to do. */
export function doctorText({ looked, findings }: DoctorData, style: Style, width: number | undefined): string {
  const { nodes, reachable, leader } = looked;
  const seen = `${counted(nodes, 'node')} looked at, ${reachable} in reach, ${leader === null ? 'nobody leads' : `node ${leader} leads`}`;
  if (findings.length === 0) return `nothing found: ${seen}`;
  return [...findings.map((finding) => findingText(finding, style, width)), seen].join('\n\n');
}

function findingText(
  { rank, severity, what, evidence, next }: RankedFinding,
  style: Style,
  width: number | undefined,
): string {
  const sign = severity === 'acts-now' ? style.red('ACTS NOW') : style.yellow('warning ');
  const lines = [`${rank}  ${sign}  ${fitSentence(escapeControl(what), width && width - 13, ' '.repeat(13))}`];
  for (const line of evidence) lines.push(`   ${fitSentence(escapeControl(line), width && width - 3, '     ')}`);
  const [first, ...others] = next.map(escapeControl);
  if (first !== undefined) lines.push(fitParts([`   next: ${first}`, ...others], width, ' · ', '         '));
  return lines.join('\n');
}
