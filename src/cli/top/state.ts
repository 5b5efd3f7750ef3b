import { RaftctlError } from '../../base/errors.js';
import type { Assessment } from '../../diagnosis/assess.js';
import type { MemberRow } from '../../diagnosis/status-data.js';
import type { MemberId } from '../../model/observation.js';
import type { EventData } from '../status/events.js';
import { emptyTimeline, record, type Timeline } from './timeline.js';

const nextSort = { id: 'lag', lag: 'role', role: 'id' } as const;
const nextFilter = { all: 'voters', voters: 'trouble', trouble: 'all' } as const;
const nextMinutes = { 5: 30, 30: 1, 1: 5 } as const;
/** The number of events that are kept. */
export const eventsMax = 50;

/** All that is known of the cluster. */
interface Knowledge {
  readonly cluster: Assessment | undefined;
  /** Why there is no `cluster`. */
  readonly problem: RaftctlError | undefined;
  /** Oldest first. */
  readonly events: readonly EventData[];
  readonly timeline: Timeline;
}

/** Everything that a frame is drawn from. Each input produces a new state. */
export interface TopState extends Knowledge {
  /** The charts cover about this time, or more if the terminal is wide. */
  readonly minutes: keyof typeof nextMinutes;
  readonly sort: keyof typeof nextSort;
  readonly filter: keyof typeof nextFilter;
  /** The cluster keeps no history. */
  readonly lacksEvents?: boolean;
  /** The frozen picture during a pause. The rest of the state moves on. */
  readonly paused?: { readonly atMs: number; readonly known: Knowledge } | undefined;
  readonly showConfig?: boolean;
  readonly selected?: MemberId | undefined;
  /** The panel that replaces the latest events. `events` and `keys` take the whole screen. */
  readonly panel?: 'node' | 'what-if' | 'events' | 'keys' | undefined;
}

/** The state before the first answer. */
export const emptyState: TopState = {
  ...{ cluster: undefined, problem: undefined, events: [], timeline: emptyTimeline },
  ...{ sort: 'id', filter: 'all', minutes: 5 },
};

/** Takes a new assessment of the cluster, or the error that prevented it. */
export function seeCluster(state: TopState, sight: Assessment | RaftctlError, now = new Date()): TopState {
  const timeline = record(state.timeline, sight, now.getTime());
  if (sight instanceof RaftctlError) return { ...state, timeline, cluster: undefined, problem: sight };
  return { ...state, timeline, cluster: sight, problem: undefined };
}

/** Takes a new event. */
export function seeEvent(state: TopState, event: EventData): TopState {
  return { ...state, events: [...state.events, event].slice(-eventsMax) };
}

/** The state as the screen shows it. */
export function shownState(state: TopState): TopState {
  return { ...state, ...state.paused?.known };
}

/** Handles a key. Returns undefined to quit. */
export function press(state: TopState, key: string, now = new Date()): TopState | undefined {
  const toggle = (panel: TopState['panel']) => ({ ...state, panel: state.panel === panel ? undefined : panel });
  if (key === 'q' || key === '\u0003' || key === '\u0004') return undefined;
  if (key === 's') return { ...state, sort: nextSort[state.sort] };
  if (key === 'f') return { ...state, filter: nextFilter[state.filter] };
  if (key === 't') return { ...state, minutes: nextMinutes[state.minutes] };
  if (key === 'p' || key === ' ') return togglePause(state, now.getTime());
  if (key === '?') return toggle('keys');
  if (key === 'c') return { ...state, showConfig: !state.showConfig };
  if (key === 'e') return toggle('events');
  if (key === 'enter') return toggle('node');
  if (key === 'w') return toggle('what-if');
  if (key === 'escape') return { ...state, panel: undefined };
  if (key === 'up' || key === 'k') return moveSelection(state, -1);
  if (key === 'down' || key === 'j') return moveSelection(state, 1);
  return state;
}

function togglePause(state: TopState, atMs: number): TopState {
  const { cluster, problem, events, timeline, paused } = state;
  return { ...state, paused: paused ? undefined : { atMs, known: { cluster, problem, events, timeline } } };
}

function moveSelection(state: TopState, rows: number): TopState {
  const shown = shownState(state);
  const nodes = shownNodes(shown);
  const at = nodes.findIndex(({ id }) => id === selectedNode(shown)?.id);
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
  'slow-network': 'SLOW-NET',
  'slow-processor': 'SLOW-CPU',
  'heavy-load': 'LOAD',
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
