import { setTimeout as pause } from 'node:timers/promises';
import type { RaftctlError } from '../../base/errors.js';
import { formatLatency, orUnknown } from '../../base/units.js';
import { counted } from '../../base/words.js';
import type { ClusterView, NodeView } from '../../client/index.js';
import { membersIn } from '../../clusters/raftctl/diagnosis/configuration.js';
import { flappingLinks, flapsText, linkProblem } from '../../clusters/raftctl/diagnosis/network-rules.js';
import { compareTimeouts, judgeTimeout } from '../../clusters/raftctl/diagnosis/region-rules.js';
import type { Finding } from '../../model/observation.js';
import { escapeControl } from '../../output/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../../output/table.js';
import { type CheckResult, checkError, judge, judgeWord, toThousandths } from './checks.js';

/** `data` of `check net`. */
export type CheckNetData = ReturnType<typeof toCheckNetData>;
type Link = ReturnType<typeof toLink>;

const sampleIntervalMs = 50;
const samplesMin = 3;
/** A long run samples less often, because each view takes over 10 kB. */
const samplesMax = 3000;

/** Takes views of the cluster for a while. The first one is dropped, because it includes the time to connect. */
export async function sampleViews(getView: () => Promise<ClusterView>, durationMs: number): Promise<ClusterView[]> {
  await getView();
  const views: ClusterView[] = [];
  const untilMs = performance.now() + durationMs;
  while (performance.now() < untilMs || views.length < samplesMin) {
    views.push(await getView());
    await pause(Math.max(sampleIntervalMs, durationMs / samplesMax));
  }
  return views;
}

/** Judges the links from this machine to each member, and between all members. @param views oldest first */
export function toCheckNetData(views: readonly ClusterView[]) {
  const members = views.slice(-1).flatMap(membersIn);
  const fromHere = members.map((member) => toLink(undefined, member, views));
  const between = members.flatMap((from, at) => members.slice(at + 1).map((to) => toLink(from, to, views)));
  const statuses = members.flatMap(({ status }) => status ?? []);
  const electionTimeoutMs = Math.min(...statuses.map((status) => status.electionTimeoutMs));
  const heartbeatIntervalMs = Math.max(...statuses.map((status) => status.heartbeatIntervalMs));
  const results = [...judgeLinks(fromHere, between), ...views.slice(-1).flatMap(judgeTimeouts)];
  return { electionTimeoutMs, heartbeatIntervalMs, looks: views.length, links: [...fromHere, ...between], results };
}

function* judgeLinks(fromHere: Link[], between: Link[]): Iterable<CheckResult> {
  const countUp = (links: Link[]) => links.filter(({ connected }) => connected).length;
  const slowest = (links: Link[]) => links.flatMap(({ rttMs }) => rttMs ?? []).sort((a, b) => b - a)[0];
  const diagnose = 'find out why those nodes do not answer here: raftctl doctor';
  yield judge('nodes-reached', countUp(fromHere), 'count', { least: fromHere.length, advice: diagnose });
  yield judge('rtt-from-here', slowest(fromHere), 'ms');
  if (between.length > 0) {
    // The links of a missing node need no advice of their own.
    const allAnswer = countUp(fromHere) === fromHere.length;
    const connect = allAnswer ? 'let each node reach all others at their addresses in: raftctl member list' : null;
    yield judge('links-up', countUp(between), 'count', { least: between.length, advice: connect });
  }
  const inspect = 'connections break and come back: check the network between those nodes, and their load';
  const broken = [...fromHere, ...between].filter(({ lost, flaps }) => lost > 0 || flaps);
  yield judge('links-lost', countUp(broken), 'count', { most: 0, advice: inspect });
}

/** The findings of `status` and `doctor` about election timeouts, as rows. */
function judgeTimeouts(view: ClusterView): CheckResult[] {
  const [trip, mixed] = [judgeTimeout(view), compareTimeouts(view)];
  return [
    ...(trip ? [withFinding(judge('rtt-between-nodes', trip.rttMs, 'ms', { most: trip.limitMs }), trip.finding)] : []),
    ...(mixed ? [withFinding(judgeWord('election-timeouts', 'mixed', null), mixed)] : []),
  ];
}

/** Lets a finding decide a row. The row fails only if the finding is critical. */
function withFinding(row: CheckResult, finding: Finding | undefined): CheckResult {
  const pass = finding?.severity !== 'acts-now';
  return { ...row, pass, warning: finding?.what ?? null, advice: finding?.next?.[0] ?? null };
}

/** Sums up both directions of a link. @param from undefined for this machine */
function toLink(from: NodeView | undefined, to: NodeView, views: readonly ClusterView[]) {
  const samples = views.map((view) =>
    from ? [...seenBy(from.id, to.id, view), ...seenBy(to.id, from.id, view)] : [seenFromHere(to.id, view)],
  );
  const failures = samples.flatMap((ends) => ends.find(({ connected }) => !connected) ?? []);
  const latest = samples.at(-1) ?? [];
  const rtts = samples.flat().flatMap(({ connected, rttMs }) => (connected ? (rttMs ?? []) : []));
  const flapping = views
    .flatMap(flappingLinks)
    .findLast(({ a, b }) => [a, b].every((id) => id === from?.id || id === to.id));
  const medianMs = rtts.sort((a, b) => a - b)[Math.floor(rtts.length / 2)];
  return {
    from: from?.id ?? null,
    to: to.id,
    fromName: from?.name ?? 'here',
    toName: to.name,
    rttMs: medianMs === undefined ? null : toThousandths(medianMs),
    /** The number of samples without a connection. */
    lost: failures.length,
    /** Null unless the link keeps breaking. The count may have begun before this check. */
    flaps: flapping?.flaps ?? null,
    /** Null if neither end answers. */
    connected: latest.length === 0 ? null : latest.every(({ connected }) => connected),
    /** The ends that do not hear the other one; null is this machine. */
    unheardBy: latest.filter(({ connected }) => !connected).map(({ by }) => by),
    error: failures.at(-1)?.error ?? null,
  };
}

function seenFromHere(to: number, { nodes }: ClusterView) {
  const node = nodes.find(({ id }) => id === to);
  return {
    by: null,
    connected: node?.status !== undefined,
    rttMs: node?.rttMs,
    error: node?.error?.message ?? 'no answer',
  };
}

function seenBy(from: number, to: number, { nodes }: ClusterView) {
  const status = nodes.find(({ id }) => id === from)?.status;
  if (status === undefined) return [];
  const { connected = false, rttMs, error, dialError } = status.links.find(({ id }) => id === to) ?? {};
  const dialProblem = dialError === undefined ? undefined : `${status.name} cannot connect: ${dialError}`;
  const problem = connected ? (linkProblem(status, { id: to }) ?? dialProblem) : error || 'not connected';
  return [{ by: from, connected: problem === undefined, rttMs, error: problem }];
}

/** The error to exit with, unless the network is good enough. */
export function checkNetError({ results, links }: CheckNetData): RaftctlError | undefined {
  const silent = links.flatMap(({ from, connected, toName }) => (from === null && !connected ? toName : [])).join(', ');
  const message = silent ? `no answer from ${silent}` : 'the network is not good enough for the cluster';
  const error = checkError(message, results);
  return error?.with({ facts: [...error.facts, ...problemsOf(links)] });
}

/** A matrix of the round trips, as the node of each row sees them, followed by the problems. */
export async function netLinksText({ links }: CheckNetData, options: TableOptions): Promise<string> {
  const nodes = links.filter(({ from }) => from === null);
  const cell = (row: number | null, column: number) => {
    const link = links.find(({ from, to }) => (from === row && to === column) || (from === column && to === row));
    if (link === undefined) return '-';
    if (nodes.some(({ to, connected }) => to === row && !connected)) return '?';
    return link.unheardBy.includes(row) ? 'DOWN' : orUnknown(link.rttMs, formatLatency);
  };
  const rows = [{ to: null, toName: 'here' }, ...nodes].map((row) => [
    row.toName,
    ...nodes.map(({ to }) => cell(row.to, to)),
  ]);
  const width = options.width ?? usualWidth;
  const problems = problemsOf(links).map((problem) => fitSentence(`! ${escapeControl(problem)}`, width, '  '));
  return [
    await renderTable(['FROM/TO', ...nodes.map(({ toName }) => escapeControl(toName))], rows, options),
    ...problems,
  ].join('\n');
}

/** A node without any working link is one problem, not one for each link. */
function problemsOf(links: readonly Link[]): string[] {
  const isDown = (id: number) => links.every(({ from, to, connected }) => (from !== id && to !== id) || !connected);
  return links.flatMap(({ from, to, fromName, toName, connected, lost, flaps, error }) => {
    if (from === null && isDown(to)) return `${toName} is unreachable: ${error}`;
    if (connected && flaps) return `${fromName} - ${toName}: ${flapsText(flaps)}`;
    if ((connected && lost === 0) || isDown(to) || (from !== null && isDown(from))) return [];
    const reason = error ?? 'neither of them answers';
    return `${fromName} - ${toName}: ${connected ? `up again after ${counted(lost, 'failed sample')}: ` : ''}${reason}`;
  });
}
