import type { Command, Interfaces } from '@oclif/core';
import { formatIds, formatTime, orUnknown } from '../../base/units.js';
import { counted, formatDuration } from '../../base/words.js';
import type { EventOptions } from '../../client/index.js';
import { escapeControl } from '../../output/style.js';
import { fitParts, renderTable, type TableOptions } from '../../output/table.js';
import { auditFilterFlags, matchesFilter } from '../access/audit.js';
import { ClusterCommand } from '../command/cluster-command.js';
import { numberFlag } from '../command/flags.js';
import { detailOf, type EventData, type toHistory } from './events.js';
import { sinceFlag, untilFlag, withinPeriod } from './period.js';

/** Flags that select past events. */
export const historyFlags = {
  since: sinceFlag,
  until: untilFlag,
  ...auditFilterFlags,
  limit: numberFlag({ description: 'only the newest N', min: 1, default: 100 }),
};

type Selection = Interfaces.InferredFlags<typeof historyFlags>;

/** Base class of the commands that list past events. */
export abstract class HistoryCommand<C extends typeof Command> extends ClusterCommand<C> {
  /** Fetches all events of these types, and selects among them. */
  protected async select(types: EventOptions['types'], flags: Selection) {
    const isWithin = withinPeriod(flags.since, flags.until);
    const listed = await (await this.nodes()).history({ types });
    const { events, oldest, forgotten = 0, completeSince } = listed;
    const found = events.filter(isWithin).filter((event) => matchesFilter(event, flags));
    const selected = this.newest(found, flags.limit);
    const { seq: afterSeq = Infinity, firstMs = Infinity } = flags.since ?? {};
    const hasGaps = afterSeq < forgotten || firstMs < (completeSince?.getTime() ?? 0);
    const gaps = `this period may have gaps: the cluster has deleted some events up to number ${forgotten}`;
    if (hasGaps) this.note({ code: 'W_FORGOTTEN', message: gaps });
    if (this.format === 'table' || this.wide) {
      if (hasGaps) this.progress(gaps);
      if (found.length === 0) this.progress('no events match');
    }
    return { all: events, selected, oldest };
  }

  /** Applies `--limit`, and says how many events it leaves out. */
  protected newest<Event>(events: readonly Event[], limit: number): Event[] {
    const message = `${counted(events.length - limit, 'older event')} left out: --limit ${events.length} shows all`;
    if (events.length > limit) this.note({ code: 'W_MORE', message });
    if (events.length > limit && (this.format === 'table' || this.wide)) this.progress(message);
    return events.slice(-limit);
  }
}

/** Events with their authors. They are wrapped on a terminal. In a pipe each has one line, for grep. */
export function timelineText(events: readonly EventData[], { headers, width }: TableOptions): string {
  const typeWidth = Math.max('TYPE'.length, ...events.map(({ type }) => type.length));
  const start = (time: string, type: string) => `${time.padEnd(20)}  ${type.padEnd(typeWidth)}  `;
  const indent = start('', '');
  const rows = events.map((event) => {
    const parts = [summaryOf(event), ...authorOf(event)].map(escapeControl);
    const text = width ? parts.map((part) => wrap(part, width - indent.length)).join('\n') : parts.join('  ');
    return start(orUnknown(event.ts, formatTime), event.type) + text.replaceAll('\n', `\n${indent}`);
  });
  return [...(headers ? [`${start('TIME', 'TYPE')}EVENT`] : []), ...rows].join('\n');
}

/** Keeps a name with its mark, and an arrow with its two sides. The indent keeps a reason from posing as an author. */
function wrap(text: string, width: number): string {
  return fitParts(text.split(/(?<!->) (?!->|\(not verified\)|verified\))/), width, ' ', '  ');
}

const resultWords = new Map([
  ['ok', 'ok'],
  ['begun', 'begun, no end recorded'],
  ['E_ABORTED', 'aborted'],
  ['E_CHANGE_FAILED', 'failed'],
  ['E_CHANGE_RUNNING', 'refused (a change was running)'],
  ['E_NOT_CONFIRMED', 'not confirmed'],
  ['E_OUTCOME_UNKNOWN', 'outcome unknown'],
  ['E_PENDING', 'pending'],
  ['E_REFUSED', 'refused'],
]);

function summaryOf(event: EventData): string {
  const { cause, call } = event;
  if (call === null) return detailOf(event);
  // The cluster id is long, and the same in every row.
  const target = call.target.replace(/ of cluster [0-9a-f]{32}$/, '');
  const result = resultWords.get(call.result) ?? `failed (${call.result})`;
  return `${cause}: ${target}: ${result}${call.times === 1 ? '' : ` (${call.times} times)`}`;
}

/** The steps and the end of a change do not repeat the author of its start. */
function authorOf({ type, cause, who, reason, call }: EventData): string[] {
  if (who === null || type === 'config' || ['done', 'failed', 'aborted'].includes(cause)) return [];
  const from = call === null ? '' : call.from === 'offline' ? ', offline' : ` from ${call.from}`;
  return [`by ${who}${from}`, ...(reason === null ? [] : [`reason: ${reason}`])];
}

/** Events with all their fields. */
export function wideTable(events: ReturnType<typeof toHistory>, options: TableOptions): Promise<string> {
  const heads = ['TIME', 'TERM', 'TYPE', 'NODE', 'EVENT', 'SEQ', 'CAUSE', 'CHANGE', 'BY', 'FROM', 'REASON'];
  const rows = events.map((event) => {
    const { ts, term, type, node, seq, cause, changeId, who, call, reason, heldMs, votes } = event;
    const cells = [term || null, type, node, summaryOf(event), seq, cause, changeId, who, call?.from, reason];
    const leadership = [heldMs && formatDuration(heldMs), votes && formatIds(votes)];
    return [orUnknown(ts, formatTime), ...[...cells, ...leadership].map((cell) => String(cell ?? '-'))];
  });
  return renderTable([...heads, 'HELD', 'VOTES'], rows, options);
}
