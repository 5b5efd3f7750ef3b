/** The lists at the bottom of `top`: what it has seen itself, and the history that the cluster keeps. */
import { formatDuration } from '../../base/words.js';
import { escapeControl } from '../../output/style.js';
import { fitSentence } from '../../output/table.js';
import { eventLine } from '../status/events.js';
import type { Incident } from './incidents.js';
import { beside, clockText, type Line, line } from './line.js';
import type { TopState } from './state.js';

/** From this width, the lists stand side by side. */
const twoListsWidth = 160;
const labelWidth = 8;
const dayMs = 24 * 3_600_000;

const colors = {
  election: undefined,
  down: 'yellow',
  'no-quorum': 'red',
  unreachable: 'yellow',
  unknown: 'yellow',
} as const;

/** Both lists, newest first, in at most `rows` rows. */
export function eventLists(state: TopState, nowMs: number, rows: number, width: number): Line[] {
  if (state.lacksEvents) return incidentLines(state, nowMs, width).slice(0, rows);
  if (width >= twoListsWidth) {
    const half = Math.floor(width / 2);
    return beside(incidentLines(state, nowMs, half - 2), historyLines(state, width - half, rows), half).slice(0, rows);
  }
  const seen = incidentLines(state, nowMs, width);
  const history = historyLines(state, width, Math.max(rows - seen.length, Math.floor(rows / 2)));
  return [...seen.slice(0, rows - history.length), ...history];
}

function incidentLines({ timeline, panel }: TopState, nowMs: number, width: number): Line[] {
  const { startMs = nowMs, incidents } = timeline;
  const time = (ms: number) => (nowMs - ms < dayMs ? clockText(ms) : `${formatDuration(nowMs - ms)} ago`);
  if (incidents.list.length === 0) return [line(`seen    no election or outage since ${time(startMs)}`, 'dim')];
  return incidents.list.toReversed().flatMap((incident, at) => {
    const label = (at === 0 ? 'seen' : '').padEnd(labelWidth);
    const text = escapeControl(`${label}${time(incident.fromMs)}  ${incidentText(incident, startMs, nowMs)}`);
    const color = incident.toMs === undefined ? colors[incident.type] : undefined;
    if (panel !== 'events') return [line(text.length > width ? `${text.slice(0, width - 3)}...` : text, color)];
    return fitSentence(text, width, ' '.repeat(labelWidth + 10))
      .split('\n')
      .map((part) => line(part, color));
  });
}

function incidentText({ type, text, fromMs, toMs }: Incident, startMs: number, nowMs: number): string {
  // The incident may have begun before the first look.
  const time = `${fromMs === startMs ? 'at least ' : ''}${formatDuration(Math.max(0, (toMs ?? nowMs) - fromMs))}`;
  const during = `for ${time}${toMs === undefined && fromMs !== startMs ? ' so far' : ''}`;
  return {
    election: `election: ${text}`,
    down: `${text} ${during}`,
    'no-quorum': `no quorum ${during}: ${text}`,
    unknown: `quorum unknown to this client ${during}: ${text}`,
    unreachable: `this client could not reach the cluster ${during}: ${text}`,
  }[type];
}

/** The newest events that fit whole. */
function historyLines({ events }: TopState, width: number, rows: number): Line[] {
  const lines: Line[] = events.length === 0 ? [line('events  none yet', 'dim')] : [];
  for (const [at, event] of events.toReversed().entries()) {
    const text = `${(at === 0 ? 'events' : '').padEnd(labelWidth)}${eventLine(event)}`;
    const parts = fitSentence(text, width, ' '.repeat(labelWidth + 2)).split('\n');
    if (at > 0 && lines.length + parts.length > rows) break;
    lines.push(...parts.map((part) => line(part)));
  }
  return lines.slice(0, rows);
}
