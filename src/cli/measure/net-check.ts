import type { RaftctlError } from '../../base/errors.js';
import type { ClusterView, NodeView } from '../../client/index.js';
import { escapeControl } from '../terminal/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../terminal/table.js';
import { formatLatency, orUnknown } from '../terminal/units.js';
import { type CheckResult, checkError, judge, medianOf, membersIn, toThousandths } from './checks.js';

/** `data` of `check net`. */
export interface CheckNetData {
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** How often everybody was asked. */
  readonly looks: number;
  readonly links: readonly NetLinkData[];
  readonly results: readonly CheckResult[];
}

/** The way between two, both directions as one. */
export interface NetLinkData {
  /** Null: the machine that the command runs on. */
  readonly from: number | null;
  readonly to: number;
  readonly fromName: string;
  readonly toName: string;
  /** There and back, at the median; null where nothing came back. */
  readonly rttMs: number | null;
  /** Looks in which they were not connected. */
  readonly lost: number;
  /** Whether they are connected now; null where neither end could be asked. */
  readonly connected: boolean | null;
  /** Why they are not, or were not. */
  readonly error: string | null;
}

/** What one end says of a link at one look. */
interface Sight {
  readonly connected: boolean;
  readonly rttMs: number | undefined;
  readonly error: string;
}

/** Judges the network by what was seen of it, the last look being the last one of `views`. */
export function toCheckNetData(views: readonly ClusterView[]): CheckNetData {
  const last = views.at(-1);
  const members = last === undefined ? [] : membersIn(last);
  const fromHere = members.map((member) => linkOf(undefined, member, views));
  const between = members.flatMap((from, at) => members.slice(at + 1).map((to) => linkOf(from, to, views)));
  const statuses = members.flatMap(({ status }) => status ?? []);
  const electionTimeoutMs = Math.min(...statuses.map((status) => status.electionTimeoutMs));
  const heartbeatIntervalMs = Math.max(...statuses.map((status) => status.heartbeatIntervalMs));
  const links = [...fromHere, ...between];
  return {
    ...{ electionTimeoutMs, heartbeatIntervalMs, looks: views.length, links },
    results: judgeLinks(fromHere, between, electionTimeoutMs),
  };
}

const reachAdvice = 'let each node reach every other one at the address it has in: raftctl member list';

/** An election is a round trip, and heartbeats are: ten of them should fit an election timeout (Paper §5.6). */
function judgeLinks(
  fromHere: readonly NetLinkData[],
  between: readonly NetLinkData[],
  electionTimeoutMs: number,
): readonly CheckResult[] {
  const up = (links: readonly NetLinkData[]) => links.filter(({ connected }) => connected === true).length;
  const longest = (links: readonly NetLinkData[]) => {
    const known = links.flatMap(({ rttMs }) => rttMs ?? []);
    return known.length === 0 ? undefined : Math.max(...known);
  };
  const unit = 'count';
  const rttMs = longest(between);
  const factor = Math.ceil(((rttMs ?? 0) * 10) / electionTimeoutMs);
  const nodes = [
    judge({
      ...{ name: 'nodes-reached', value: up(fromHere), unit, least: fromHere.length },
      advice: 'start the nodes that are missing, or open the way to them from here: raftctl doctor',
    }),
    judge({ name: 'rtt-from-here', value: longest(fromHere), unit: 'ms' }),
  ];
  if (between.length === 0) return nodes;
  return [
    ...nodes,
    judge({
      ...{ name: 'links-up', value: up(between), unit, least: between.length },
      // Without a node its links are missing, too: there is nothing to be done about those alone.
      ...(up(fromHere) < fromHere.length ? {} : { advice: reachAdvice }),
    }),
    judge({
      ...{ name: 'links-lost', value: between.filter(({ lost, connected }) => lost > 0 && connected).length, unit },
      ...{
        most: 0,
        advice: 'connections break and come back: look at the network between those nodes, and their load',
      },
    }),
    judge({
      ...{ name: 'rtt-between-nodes', value: rttMs, unit: 'ms', most: electionTimeoutMs / 10 },
      ...(rttMs === undefined ? {} : { advice: `start all nodes with a --tick ${factor} times as long` }),
    }),
  ];
}

/** @param from undefined: this machine */
function linkOf(from: NodeView | undefined, to: NodeView, views: readonly ClusterView[]): NetLinkData {
  const looks = views.map((view) => (from === undefined ? seenFromHere(to.id, view) : seenBy(from.id, to.id, view)));
  const broken = looks.filter((sights) => sights.some(({ connected }) => !connected));
  const now = looks.at(-1) ?? [];
  const rttMs = medianOf(looks.flat().flatMap((sight) => (sight.connected ? (sight.rttMs ?? []) : [])));
  return {
    ...{ from: from?.id ?? null, to: to.id, fromName: from?.name ?? 'here', toName: to.name },
    rttMs: rttMs === undefined ? null : toThousandths(rttMs),
    lost: broken.length,
    connected: now.length === 0 ? null : now.every(({ connected }) => connected),
    error: broken.at(-1)?.find(({ connected }) => !connected)?.error || null,
  };
}

function seenFromHere(id: number, { nodes }: ClusterView): readonly Sight[] {
  const node = nodes.find((other) => other.id === id);
  return [{ connected: node?.status !== undefined, rttMs: node?.rttMs, error: node?.error?.message ?? 'no answer' }];
}

/** What both ends say of the link between them, as far as they could be asked. */
function seenBy(one: number, other: number, { nodes }: ClusterView): readonly Sight[] {
  const told = (by: number, of: number): readonly Sight[] => {
    const status = nodes.find(({ id }) => id === by)?.status;
    if (status === undefined) return [];
    const link = status.links.find(({ id }) => id === of);
    return [{ connected: link?.connected === true, rttMs: link?.rttMs, error: link?.error || 'not connected' }];
  };
  return [...told(one, other), ...told(other, one)];
}

/** What the command ends with; undefined where the network is good enough. */
export function checkNetError({ results, links }: CheckNetData): RaftctlError | undefined {
  const silent = links.filter(({ from, connected }) => from === null && !connected).map(({ toName }) => toName);
  const message =
    silent.length > 0 ? `no answer from ${silent.join(', ')}` : 'the network is not good enough for the cluster';
  const error = checkError(message, results);
  return error?.with({ facts: [...error.facts, ...links.flatMap(troubleOf)] });
}

/** `n1 - n3: connection refused`; nothing of a link that was up all the time. */
function troubleOf({ fromName, toName, connected, lost, error }: NetLinkData): string[] {
  if (connected && lost === 0) return [];
  return [`${fromName} - ${toName}: ${error ?? 'neither of them could be asked'}`];
}

/** All links as a table, and below it why some are missing. */
export async function netLinksText({ links, looks }: CheckNetData, options: TableOptions): Promise<string> {
  const heads = ['FROM', 'TO', 'RTT', 'LOST', 'LINK'].map((head) => ({ head }));
  const rows = links.map(({ fromName, toName, rttMs, lost, connected }) => [
    ...[fromName, toName, orUnknown(rttMs, formatLatency), lost === 0 ? '-' : `${lost} of ${looks}`],
    connected === null ? '?' : connected ? 'up' : 'DOWN',
  ]);
  const troubles = links
    .flatMap(troubleOf)
    .map((trouble) => fitSentence(`! ${escapeControl(trouble)}`, options.width ?? usualWidth, '  '));
  return [await renderTable(heads, rows, options), ...troubles].join('\n');
}
