/** The rows of a timeline, its lanes, and what came first. */
import { formatDuration } from '../base/words.js';
import { type Election, type Gap, leadershipIn } from './leadership.js';
import { type Absence, absencesIn } from './presence.js';
import type { Mark, Period, Recording } from './recorder.js';

/** During a hand-over there is no leader for a few round trips. That is not an outage. */
const gapMsMin = 500;
/** Members log a shared event within this time of each other. */
const sharedMs = 10_000;
/** A peer is logged as lost at most this long after it has fallen silent. */
const silenceMs = 7000;
const troubles = ['slow', 'crash', 'unreachable', 'alarm', 'stop', 'defrag'];

export interface Row {
  readonly atMs: number;
  /** For what lasts. It is infinite if the logs end first. */
  readonly untilMs?: number;
  readonly type:
    | ('start' | 'stop' | 'crash' | 'unreachable' | 'leader' | 'no-leader' | 'member')
    | ('alarm' | 'snapshot' | 'compaction' | 'defrag' | 'slow' | 'other');
  readonly member: string | undefined;
  /** A whole sentence. It may contain any text of a log. */
  readonly text: string;
  readonly term?: number | undefined;
  /** For routine events in a row. */
  readonly count?: number;
}

export interface Lane {
  readonly member: string;
  readonly leads: readonly Period[];
  readonly away: readonly Period[];
  readonly slow: readonly Period[];
  /** Whether a log of this member was given, or a record of `watch`. */
  readonly isKnown: boolean;
}

export interface Timeline {
  /** The time that the logs cover. */
  readonly covered: Period;
  /** The part of it within the chosen period. It ends before it begins if there is none. */
  readonly span: Period;
  readonly rows: readonly Row[];
  readonly lanes: readonly Lane[];
  /** The times without a leader, cut to the span. */
  readonly gaps: readonly Period[];
  /** The first sign of trouble. */
  readonly first: Row | undefined;
}

export function toTimeline(logs: Recording, period: Period): Timeline {
  const { runs, nameOf } = logs;
  const covered = {
    fromMs: runs.reduce((ms, { firstMs }) => Math.min(ms, firstMs), logs.marks[0]?.atMs ?? Infinity),
    toMs: runs.reduce((ms, { lastMs }) => Math.max(ms, lastMs), 0),
  };
  const span = { fromMs: Math.max(period.fromMs, covered.fromMs), toMs: Math.min(period.toMs, covered.toMs) };
  const noticed = absencesIn(logs);
  const leadership = leadershipIn(logs, noticed);
  const absences = backdated(noticed, leadership, logs);
  const gaps = leadership.gaps.filter(({ fromMs, toMs }) => toMs - fromMs >= gapMsMin);
  const slow = slowRows(logs);
  const all = [
    ...absences.map(absenceRow),
    ...slow,
    ...leadership.elections.map(electionRow),
    ...gaps.map(gapRow),
    ...markRows(logs),
  ];
  const rows = withRoutineMerged(
    all
      .filter(({ atMs, untilMs = atMs }) => untilMs >= period.fromMs && atMs <= period.toMs)
      .sort((a, b) => a.atMs - b.atMs),
  );
  const logged = new Set(runs.flatMap(({ word, isWitness }) => (isWitness ? [] : nameOf(word))));
  const [awayBy, slowBy] = [Map.groupBy(absences, ({ member }) => member), Map.groupBy(slow, ({ member }) => member)];
  const reigns = Map.groupBy(reignsOf(leadership.elections, gaps), ({ member }) => member);
  const members = new Set([...logged, ...reigns.keys(), ...awayBy.keys(), ...slowBy.keys()]);
  const lanes = [...members]
    .filter((member) => member !== undefined)
    .sort()
    .map((member) => ({
      member,
      leads: reigns.get(member) ?? [],
      away: awayBy.get(member) ?? [],
      slow: (slowBy.get(member) ?? []).map(({ atMs, untilMs = atMs }) => ({ fromMs: atMs, toMs: untilMs })),
      isKnown: logged.has(member) || logged.size === 0,
    }));
  const cut = gaps
    .map(({ fromMs, toMs }) => ({ fromMs: Math.max(fromMs, span.fromMs), toMs: Math.min(toMs, span.toMs) }))
    .filter(({ fromMs, toMs }) => fromMs <= toMs);
  return {
    covered,
    span,
    rows,
    lanes,
    gaps: cut,
    first: rows.find(({ type }) => troubles.includes(type) || type === 'no-leader'),
  };
}

/** etcd logs a silent peer after 5 s, and replaces a silent leader sooner. That leader was away from its replacement on. */
function backdated(
  absences: readonly Absence[],
  { elections, gaps }: ReturnType<typeof leadershipIn>,
  logs: Recording,
) {
  const slotOf = (member: string | undefined, atMs: number) => `${member} ${Math.floor(atMs / silenceMs)}`;
  const near = <Item>(slots: ReadonlyMap<string, Item[]>, { member, fromMs }: Absence) =>
    [fromMs - silenceMs, fromMs].flatMap((atMs) => slots.get(slotOf(member, atMs)) ?? []);
  const replaced = Map.groupBy(elections, ({ previous, atMs }) => slotOf(previous, atMs));
  const spoken = Map.groupBy(logs.marks, ({ run, atMs }) => slotOf(logs.nameOf(run.word), atMs));
  const startOfGap = new Map(gaps.map(({ fromMs, toMs }) => [toMs, fromMs]));
  return absences.map((absence) => {
    const isBefore = ({ atMs }: { atMs: number }, sinceMs: number) => atMs >= sinceMs && atMs < absence.fromMs;
    const election = near(replaced, absence).findLast((one) => isBefore(one, absence.fromMs - silenceMs));
    if (absence.cause !== 'unreachable' || election === undefined) return absence;
    const fromMs = startOfGap.get(election.atMs) ?? election.atMs;
    return near(spoken, absence).some((mark) => isBefore(mark, fromMs - 1000)) ? absence : { ...absence, fromMs };
  });
}

/** A leader leads until the next election, or the gap before it. */
function reignsOf(elections: readonly Election[], gaps: readonly Gap[]) {
  const startOfGap = new Map(gaps.map(({ fromMs, toMs }) => [toMs, fromMs]));
  return elections.map(({ member, atMs }, at) => {
    const nextMs = elections[at + 1]?.atMs ?? Infinity;
    return { member, fromMs: atMs, toMs: startOfGap.get(nextMs) ?? nextMs };
  });
}

function absenceRow({ member, cause, text, fromMs, toMs }: Absence): Row {
  const end = toMs === Infinity ? '' : `; back after ${formatDuration(toMs - fromMs)}`;
  return { atMs: fromMs, untilMs: toMs, type: cause, member, text: `${member} ${text}${end}` };
}

function gapRow({ fromMs, toMs }: Gap): Row {
  const text = `there was no leader ${toMs === Infinity ? 'until the logs end' : `for ${formatDuration(toMs - fromMs)}`}`;
  return { atMs: fromMs, untilMs: toMs, type: 'no-leader', member: undefined, text };
}

function electionRow({ atMs, member, term, previous }: Election): Row {
  const change = previous === undefined ? 'leads' : previous === member ? 'leads again' : `took over from ${previous}`;
  return {
    atMs,
    type: 'leader',
    member,
    term,
    text: `${member} ${change}${term === undefined ? '' : `, term ${term}`}`,
  };
}

function slowRows({ bursts, marks, nameOf }: Recording): Row[] {
  const rows = bursts.map(({ run, burst }): Row => {
    const [member, lastsMs] = [nameOf(run.word), burst.toMs - burst.fromMs];
    const text = `${lastsMs >= 1000 ? `in ${formatDuration(lastsMs)}, ` : ''}${member} ${burst.text()}`;
    return { atMs: burst.fromMs, untilMs: burst.toMs, type: 'slow', member, text };
  });
  const ends = new Map<string, number>();
  for (const mark of marks.toReversed()) {
    if (mark.type === 'slow-ends') ends.set(mark.peer, mark.atMs);
    if (mark.type !== 'slow-begins') continue;
    rows.push({
      atMs: mark.atMs,
      untilMs: ends.get(mark.peer) ?? Infinity,
      type: 'slow',
      member: nameOf(mark.peer),
      text: mark.text,
    });
  }
  return rows;
}

type Routine = Row & { readonly isRoutine?: boolean | undefined };

/** An event that several members log, or one logs twice, gets one row. */
function markRows({ marks, nameOf }: Recording): Routine[] {
  const shownMs = new Map<string, number>();
  return marks.flatMap((mark) => {
    const row = markRow(mark, nameOf);
    if (row === undefined) return [];
    const isRepeated = row.atMs - (shownMs.get(row.text) ?? 0) < (mark.type === 'start' ? 1 : sharedMs);
    shownMs.set(row.text, row.atMs);
    return isRepeated ? [] : row;
  });
}

function markRow(mark: Mark, nameOf: Recording['nameOf']): Routine | undefined {
  const { atMs } = mark;
  const member = nameOf(('peer' in mark && mark.peer) || mark.run.word);
  switch (mark.type) {
    case 'start':
      return {
        atMs,
        type: 'start',
        member,
        text: `${member} started${mark.version ? `, version ${mark.version}` : ''}`,
      };
    case 'ready':
      return mark.text === undefined ? undefined : { atMs, type: 'start', member, text: `${member} ${mark.text}` };
    case 'member':
      return { atMs, type: 'member', member, text: `${member} was ${mark.change}` };
    case 'alarm':
    case 'snapshot':
    case 'compaction':
    case 'defrag':
    case 'other': {
      const { type, text, isRoutine } = mark;
      // A shared event has no subject, unless a member has caused it.
      const hasSubject = !mark.isShared || text.startsWith('raised ');
      return {
        atMs,
        type,
        member: hasSubject ? member : undefined,
        text: hasSubject ? `${member} ${text}` : text,
        isRoutine,
      };
    }
    default:
      return undefined;
  }
}

/** Between two other rows, the routine events of a type share one row. */
function withRoutineMerged(rows: readonly Routine[]): Row[] {
  const merged: Row[] = [];
  const places = new Map<Row['type'], number>();
  for (const { isRoutine, ...row } of rows) {
    if (!isRoutine) places.clear();
    const at = isRoutine ? places.getOrInsert(row.type, merged.length) : merged.length;
    const first = merged[at];
    const count = (first?.count ?? 1) + 1;
    merged[at] = first
      ? {
          ...first,
          member: undefined,
          untilMs: row.atMs,
          count,
          text: `${count} ${row.type}s in ${formatDuration(row.atMs - first.atMs)}`,
        }
      : row;
  }
  return merged;
}
