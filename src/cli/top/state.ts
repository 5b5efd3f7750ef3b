import { RaftctlError } from '../../base/errors.js';
import type { MemberId } from '../../clusters/observation.js';
import type { Assessment } from '../../diagnosis/assess.js';
import { commitOf } from '../../diagnosis/members.js';
import type { MemberRow } from '../../diagnosis/status-data.js';
import type { EventData } from '../status/events.js';

const nextSort = { id: 'lag', lag: 'role', role: 'id' } as const;
const nextFilter = { all: 'voters', voters: 'trouble', trouble: 'all' } as const;
const lagSamplesMax = 5;
const rateWindowMs = 5000;
/** The number of events that are kept. */
export const eventsMax = 50;

/** Everything that a frame is drawn from. Each input produces a new state. */
export interface TopState {
  readonly cluster?: Assessment | undefined;
  /** Why there is no `cluster`. */
  readonly problem?: RaftctlError | undefined;
  /** Oldest first, like the samples below. */
  readonly events: readonly EventData[];
  readonly lags: ReadonlyMap<MemberId, readonly number[]>;
  readonly commits: readonly { readonly atMs: number; readonly commit: number }[];
  readonly sort: keyof typeof nextSort;
  readonly filter: keyof typeof nextFilter;
  /** The cluster keeps no history. */
  readonly lacksEvents?: boolean;
  readonly paused?: boolean;
  readonly showConfig?: boolean;
  readonly selected?: MemberId | undefined;
  /** The panel that replaces the latest events. `events` takes the whole screen. */
  readonly panel?: 'node' | 'what-if' | 'events' | undefined;
}

/** The state before the first answer. */
export const emptyState: TopState = { events: [], lags: new Map(), commits: [], sort: 'id', filter: 'all' };

/** Takes a new assessment of the cluster, unless the screen is paused. */
export function seeCluster(state: TopState, cluster: Assessment | RaftctlError): TopState {
  if (state.paused) return state;
  if (cluster instanceof RaftctlError) return { ...state, cluster: undefined, problem: cluster };
  return { ...state, cluster, problem: undefined };
}

/** Takes a new event. */
export function seeEvent(state: TopState, event: EventData): TopState {
  return { ...state, events: [...state.events, event].slice(-eventsMax) };
}

/** Samples the lags and the commit index. Called once a second. */
export function sample(state: TopState, nowMs: number): TopState {
  if (state.cluster === undefined || state.paused) return state;
  const { data, seen } = state.cluster;
  const lags = data.nodes.map(({ id, lag }) => {
    return [
      id,
      (state.lags.get(id) ?? []).concat(id === seen.leader?.id ? [] : (lag ?? [])).slice(-lagSamplesMax),
    ] as const;
  });
  const recent = state.commits.filter(({ atMs }) => atMs > nowMs - rateWindowMs);
  const commit = commitOf(seen);
  return { ...state, lags: new Map(lags), commits: commit === undefined ? [] : [...recent, { atMs: nowMs, commit }] };
}

/** Handles a key. Returns undefined to quit. */
export function press(state: TopState, key: string): TopState | undefined {
  const toggle = (panel: TopState['panel']) => ({ ...state, panel: state.panel === panel ? undefined : panel });
  if (key === 'q' || key === '\u0003' || key === '\u0004') return undefined;
  if (key === 's') return { ...state, sort: nextSort[state.sort] };
  if (key === 'f') return { ...state, filter: nextFilter[state.filter] };
  if (key === 'p' || key === ' ') return { ...state, paused: !state.paused };
  if (key === 'c') return { ...state, showConfig: !state.showConfig };
  if (key === 'e') return toggle('events');
  if (key === 'enter') return toggle('node');
  if (key === 'w') return toggle('what-if');
  if (key === 'escape') return { ...state, panel: undefined };
  if (key === 'up' || key === 'k') return moveSelection(state, -1);
  if (key === 'down' || key === 'j') return moveSelection(state, 1);
  return state;
}

function moveSelection(state: TopState, rows: number): TopState {
  const nodes = shownNodes(state);
  const at = nodes.findIndex(({ id }) => id === selectedNode(state)?.id);
  return { ...state, selected: (nodes[at + rows] ?? nodes[at])?.id };
}

/** The selected node, or the first one if the selected node is filtered out. */
export function selectedNode(state: TopState): MemberRow | undefined {
  const nodes = shownNodes(state);
  return nodes.find(({ id }) => id === state.selected) ?? nodes[0];
}

/** The nodes, filtered and sorted. */
export function shownNodes(state: TopState): readonly MemberRow[] {
  const { cluster, sort, filter } = state;
  const nodes = (cluster?.data.nodes ?? []).filter((node) =>
    filter === 'voters' ? node.set.startsWith('voter') : filter === 'all' || flagsOf(node, state).length > 0,
  );
  if (sort === 'lag') nodes.sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0));
  if (sort === 'role') nodes.sort((a, b) => a.role.localeCompare(b.role));
  return nodes;
}

const flagsByFinding: Readonly<Record<string, string>> = {
  'removed-node-running': 'REMOVED',
  'unreachable-node': 'DOWN',
  'unserved-here': 'NO-ANSWER',
  'unknown-liveness': 'UNKNOWN',
  'data-problem': 'BAD-DATA',
  'not-started': 'DOWN',
  alarm: 'ALARM',
  quota: 'QUOTA',
  'slow-disk': 'SLOW-DISK',
  'wiped-node': 'WIPED',
  'fenced-node': 'FENCED',
  'lost-entries': 'LOST-ENTRIES',
  'silent-node': 'SILENT',
  'snapshot-running': 'CATCHING-UP',
  'needs-snapshot': 'NEED-SNAP',
  drained: 'DRAINED',
  'elections-paused': 'NO-ELECTION',
};

/** The findings about a node, one word each. */
export function flagsOf(node: MemberRow, { cluster }: TopState): string[] {
  const findings = cluster?.findings.filter(({ nodes }) => nodes?.includes(node.id)) ?? [];
  return findings.flatMap(({ id }) => flagsByFinding[id] ?? []);
}

/** Entries committed per second; undefined until there are two samples. */
export function commitRate({ commits }: TopState): number | undefined {
  const [first, last] = [commits[0], commits.at(-1)];
  if (first === undefined || last === undefined || last.atMs <= first.atMs) return undefined;
  return Math.max(0, ((last.commit - first.commit) * 1000) / (last.atMs - first.atMs));
}
