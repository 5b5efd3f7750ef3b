/** The rows of a timeline, its lanes, and what came first. Each row names the lines that it rests on. */
import { formatDuration } from '../base/words.js';
import {
  firstWithin,
  lastBegun,
  lengthMs,
  type Moment,
  type Period,
  placeOf,
  type Source,
  type Span,
} from './evidence.js';
import { type Gap, gapsIn, type Reign } from './gaps.js';
import { coverageOf, type Election, electionsIn, lacksIn } from './leadership.js';
import { lossesIn } from './losses.js';
import { type IsRemoved, removalsIn } from './membership.js';
import { type Absence, absencesIn } from './presence.js';
import { type Mark, type Recording, subjectOf, writerOf } from './recording.js';

/** During a hand-over there is no leader for a few round trips. That is not an outage. */
const gapMsMin = 500;
/** Members log a shared event within this time of each other. */
const sharedMs = 10_000;
/** A peer is logged as lost at most this long after it has fallen silent. */
const silenceMs = 7000;
const troubles = ['slow', 'crash', 'down', 'unreachable', 'alarm', 'stop', 'defrag', 'no-leader', 'alone', 'recovery'];

export interface Row {
  readonly atMs: number;
  /** For what lasts: its end, or else the last line that shows it. */
  readonly untilMs?: number;
  /** The logs do not show its end. */
  readonly isOpen?: boolean;
  readonly type:
    | ('start' | 'stop' | 'crash' | 'down' | 'unreachable' | 'leader' | 'no-leader' | 'alone' | 'member')
    | ('recovery' | 'alarm' | 'snapshot' | 'compaction' | 'defrag' | 'slow' | 'other');
  readonly member: string | undefined;
  /** A whole sentence. It may contain any text of a log. */
  readonly text: string;
  readonly term?: number | undefined;
  /** For routine events in a row. */
  readonly count?: number;
  /** The line of its start, and that of its end. */
  readonly sources: readonly [Source, ...Source[]];
}

export interface Lane {
  readonly member: string;
  /** The times that its log covers, or a record of `watch`. Empty if neither was given. */
  readonly logged: readonly Period[];
  readonly leads: readonly Period[];
  readonly away: readonly Period[];
  readonly slow: readonly Period[];
}

export interface Timeline {
  /** The time that the logs cover. */
  readonly covered: Period;
  /** The part of it within the chosen period. It ends before it begins if there is none. */
  readonly span: Period;
  readonly rows: readonly Row[];
  readonly lanes: readonly Lane[];
  /** The times without a leader, cut to the span. `isWhole`: the logs show both the start and the end. */
  readonly gaps: readonly (Period & Pick<Row, 'sources'> & { readonly isWhole: boolean })[];
  /** The first sign of trouble. */
  readonly first: Row | undefined;
}

export function toTimeline(logs: Recording, period: Period): Timeline {
  const { runs, marks } = logs;
  const covered = {
    fromMs: Math.min(runs[0]?.first.atMs ?? Infinity, marks[0]?.atMs ?? Infinity),
    toMs: runs.reduce((ms, { last }) => Math.max(ms, last.atMs), marks.at(-1)?.atMs ?? 0),
  };
  const span = { fromMs: Math.max(period.fromMs, covered.fromMs), toMs: Math.min(period.toMs, covered.toMs) };
  const isRemoved = removalsIn(logs);
  const noticed = absencesIn(logs, lossesIn(logs, isRemoved));
  const witnesses = { ...electionsIn(logs), lacks: lacksIn(logs, isRemoved), absences: noticed, isRemoved };
  const { reigns, gaps: allGaps, alone } = gapsIn(logs, witnesses);
  const absences = backdated(noticed, reigns, allGaps, logs);
  const gaps = allGaps.filter((gap) => lengthMs(gap) >= gapMsMin);
  const slow = slowRows(logs);
  const all = [
    ...absences.map(absenceRow),
    ...slow,
    ...reigns.map(electionRow),
    ...gaps.map(gapRow),
    ...alone.map(aloneRow),
    ...markRows(logs, isRemoved),
  ];
  const rows = withRoutineMerged(
    all
      .filter(({ atMs, untilMs = atMs }) => untilMs >= period.fromMs && atMs <= period.toMs)
      .sort((a, b) => a.atMs - b.atMs),
  );
  const cut = gaps
    .map((gap) => ({
      fromMs: Math.max(gap.from.atMs, span.fromMs),
      toMs: Math.min(gap.to.atMs, span.toMs),
      sources: sourcesOf(gap.from, gap.to),
      isWhole: gap.hasStart && gap.hasEnd,
    }))
    .filter(({ fromMs, toMs }) => fromMs <= toMs);
  const lanes = lanesOf(logs, covered, { reigns, gaps, absences, slow });
  return { covered, span, rows, lanes, gaps: cut, first: rows.find(({ type }) => troubles.includes(type)) };
}

const periodOf = ({ from, to }: Span): Period => ({ fromMs: from.atMs, toMs: to.atMs });
const sourcesOf = (from: Moment, to: Moment): Row['sources'] =>
  from.source === to.source ? [from.source] : [from.source, to.source];
const lasting = ({ from, to, hasEnd }: Span) => ({
  atMs: from.atMs,
  untilMs: to.atMs,
  isOpen: !hasEnd,
  sources: sourcesOf(from, to),
});

function lanesOf(
  logs: Recording,
  covered: Period,
  shown: { reigns: readonly Reign[]; gaps: readonly Gap[]; absences: readonly Absence[]; slow: readonly Row[] },
): Lane[] {
  const coverage = coverageOf(logs);
  // A leader leads until its end, the next election or the gap before it, as far as a log goes.
  const leads = shown.reigns.map(({ member, atMs, end, run }, at) => {
    const loggedMs = Math.max(run.last.atMs, coverage.get(member)?.at(-1)?.to.atMs ?? 0);
    const gapMs = shown.gaps[placeOf(shown.gaps, atMs, ({ from }) => from.atMs)]?.from.atMs ?? Infinity;
    return {
      member,
      fromMs: atMs,
      toMs: Math.min(end?.atMs ?? loggedMs, gapMs, shown.reigns[at + 1]?.atMs ?? Infinity),
    };
  });
  const byMember = <Item extends { member: string | undefined }>(items: readonly Item[]) =>
    Map.groupBy(items, ({ member }) => member);
  const [leadsBy, awayBy, slowBy] = [byMember(leads), byMember(shown.absences), byMember(shown.slow)];
  const members = new Set([
    ...coverage.keys().filter(logs.isIdentified),
    ...leadsBy.keys(),
    ...awayBy.keys(),
    ...slowBy.keys(),
  ]);
  return [...members]
    .filter((member) => member !== undefined)
    .sort()
    .map((member) => ({
      member,
      logged: coverage.size === 0 ? [covered] : (coverage.get(member) ?? []).map(periodOf),
      leads: leadsBy.get(member) ?? [],
      away: (awayBy.get(member) ?? []).filter(({ isVague }) => !isVague).map(periodOf),
      slow: (slowBy.get(member) ?? []).map(({ atMs, untilMs = atMs }) => ({ fromMs: atMs, toMs: untilMs })),
    }));
}

/** etcd logs a silent peer after 5 s, and replaces a silent leader sooner. That leader was away from its replacement on. */
function backdated(
  absences: readonly Absence[],
  elections: readonly Election[],
  gaps: readonly Gap[],
  logs: Recording,
) {
  const replaced = Map.groupBy(elections, ({ previous }) => previous);
  const spoken = Map.groupBy(logs.marks, (mark) => writerOf(logs, mark));
  const coverage = coverageOf(logs);
  return absences.map((absence) => {
    const { member, cause, from: noticed } = absence;
    const election = firstWithin(replaced.get(member) ?? [], noticed.atMs - silenceMs, noticed.atMs);
    if (cause !== 'unreachable' || election === undefined) return absence;
    const gap = lastBegun(gaps, election.atMs - 0.001);
    const from = gap?.to.atMs === election.atMs && noticed.atMs - gap.from.atMs < 2 * silenceMs ? gap.from : election;
    // Only its own log shows that it was silent, and has not handed over.
    const isLogged = (lastBegun(coverage.get(member) ?? [], from.atMs)?.to.atMs ?? 0) >= noticed.atMs;
    return isLogged && !firstWithin(spoken.get(member) ?? [], from.atMs - 1000, noticed.atMs)
      ? { ...absence, from }
      : absence;
  });
}

const endings = { return: 'back', start: 'started again', unseal: 'unsealed', removal: 'removed' } as const;

function absenceRow(absence: Absence): Row {
  const { member, cause, text, endedBy, isVague, error } = absence;
  const length = formatDuration(lengthMs(absence));
  const open = lengthMs(absence) < 1000 ? '' : `; last missed ${length} later`;
  const end =
    endedBy === undefined ? open : `; ${endings[endedBy]} ${isVague ? `${length} after that line` : `after ${length}`}`;
  return { ...lasting(absence), type: cause, member, text: `${member} ${text}${end}${error ? ` (${error})` : ''}` };
}

const lengthText = (span: Span, isWhole: boolean) =>
  `for ${isWhole ? '' : 'at least '}${formatDuration(lengthMs(span))}`;

function gapRow(gap: Gap): Row {
  const text = `there was no leader ${lengthText(gap, gap.hasStart && gap.hasEnd)}`;
  const end = gap.hasEnd ? '' : '; these logs do not show the end';
  return { ...lasting(gap), type: 'no-leader', member: undefined, text: text + end };
}

function aloneRow(lack: Span & { readonly member: string }): Row {
  const { member, hasEnd } = lack;
  const text = `${member} knew no leader ${lengthText(lack, hasEnd)}; the others may have had one`;
  return { ...lasting(lack), type: 'alone', member, text };
}

function electionRow({ atMs, source, member, term, previous }: Election): Row {
  const change = previous === undefined ? 'leads' : previous === member ? 'leads again' : `took over from ${previous}`;
  const text = `${member} ${change}${term === undefined ? '' : `, term ${term}`}`;
  return { atMs, type: 'leader', member, term, text, sources: [source] };
}

function slowRows({ bursts, marks, nameOf }: Recording): Row[] {
  const rows = bursts.map(({ run, burst }): Row => {
    const [member, span] = [nameOf(run.word), { from: burst.first, to: burst.last, hasEnd: true }];
    const text = `${lengthMs(span) >= 1000 ? `in ${formatDuration(lengthMs(span))}, ` : ''}${member} ${burst.text()}`;
    return { ...lasting(span), type: burst.of === 'space' ? 'alarm' : 'slow', member, text };
  });
  const ends = new Map<string, Moment>();
  for (const mark of marks.toReversed()) {
    if (mark.type === 'slow-ends') ends.set(mark.peer, mark);
    if (mark.type !== 'slow-begins') continue;
    const span = { from: mark, to: ends.get(mark.peer) ?? mark.run.last, hasEnd: ends.has(mark.peer) };
    rows.push({ ...lasting(span), type: 'slow', member: nameOf(mark.peer), text: mark.text });
  }
  return rows;
}

type Routine = Row & { readonly isRoutine?: boolean | undefined };

/** An event that several members log, or one logs twice, gets one row. */
function markRows(logs: Recording, isRemoved: IsRemoved): Routine[] {
  const shownMs = new Map<string, number>();
  const removed = new Set<string>();
  return logs.marks.flatMap((mark) => {
    const member = subjectOf(logs, mark);
    const told = markRow(mark, member);
    if (told === undefined) return [];
    if (mark.type === 'member' && mark.change === 'removed') {
      if (removed.has(member) && isRemoved(member, mark.atMs - sharedMs)) return [];
      removed.add(member);
    }
    const key = mark.type === 'member' ? `${member} ${mark.change}` : mark.type === 'start' ? member : told.text;
    // A rotation may split the lines of one start.
    const isOwn = (mark.type === 'start' && (!mark.isLate || mark.run.previous)) || mark.type === 'failed-start';
    const isRepeated = mark.atMs - (shownMs.get(key) ?? 0) < (isOwn ? 1 : sharedMs);
    shownMs.set(key, mark.atMs);
    return isRepeated ? [] : { ...told, atMs: mark.atMs, sources: [mark.source] as const };
  });
}

function markRow(mark: Mark, member: string): Omit<Routine, 'atMs' | 'sources'> | undefined {
  switch (mark.type) {
    case 'start':
      return { type: 'start', member, text: `${member} started${mark.version ? `, version ${mark.version}` : ''}` };
    case 'failed-start':
      return { type: 'crash', member, text: `${member} ${mark.text}` };
    case 'ready':
      return mark.text === undefined ? undefined : { type: 'start', member, text: `${member} ${mark.text}` };
    case 'member':
      return { type: 'member', member, text: `${member} ${mark.peer ? 'was' : 'learned that it was'} ${mark.change}` };
    case 'alarm':
    case 'snapshot':
    case 'compaction':
    case 'defrag':
    case 'recovery':
    case 'other': {
      const { type, text, isRoutine } = mark;
      // A shared event has no subject, unless a member has caused it.
      const hasSubject = !mark.isShared || text.startsWith('raised ');
      return {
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
          sources: [first.sources[0], row.sources[0]],
          text: `${count} ${row.type}s in ${formatDuration(row.atMs - first.atMs)}`,
        }
      : row;
  }
  return merged;
}
