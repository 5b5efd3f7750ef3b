/** When each member was down or unreachable. A killed process logs nothing, so its peers tell the time of a crash. */
import { joined, lastBegun, later, lengthMs, type Moment, type Span } from './evidence.js';
import { LOSS_MS_MIN, type Loss, RETURN_MS, SLACK_MS } from './losses.js';
import { safeText } from './problems.js';
import type { Mark, Recording, Run } from './recording.js';

/** A shutdown takes at most this long. */
const shutdownMs = 30_000;

export interface Absence extends Span {
  readonly member: string;
  /** `down`: its process has ended, and the line that says how may be in a file that was not given. */
  readonly cause: 'stop' | 'crash' | 'down' | 'unreachable';
  readonly text: string;
  readonly endedBy?: Loss['endedBy'] | 'unseal';
  /** The absence began at some time after `from`. */
  readonly isVague?: boolean;
  readonly error?: string | undefined;
  /** The part of it in which the member surely took no part in Raft. */
  readonly gone?: Span | undefined;
}

/** The lines of one process. A rotation may split its shutdown. */
interface Life {
  readonly runs: Run[];
  readonly marks: Mark[];
}

export function absencesIn(logs: Recording, allLosses: readonly Loss[]): Absence[] {
  const losses = Map.groupBy(allLosses, ({ member }) => member);
  const runs = Map.groupBy(
    logs.runs.filter(({ isWitness }) => !isWitness),
    ({ word }) => logs.nameOf(word),
  );
  const marks = Map.groupBy(logs.marks, ({ run }) => run);
  return [...new Set([...runs.keys(), ...losses.keys()])].flatMap((member) => {
    const [own, lost] = [runs.get(member) ?? [], losses.get(member) ?? []];
    const lives = livesOf(own, marks);
    const downs = lives.flatMap((life, at) => downsOf(member, life, lives[at + 1], lost));
    // Its peers miss it until it serves again.
    const starts = lives.flatMap(({ runs: [run], marks: told }, at): Span[] =>
      at > 0 && run?.hasStart
        ? [{ from: run.first, to: told.find(({ type }) => type === 'ready') ?? run.first, hasEnd: true }]
        : [],
    );
    const explained = joined([...downs.filter(({ isVague }) => !isVague), ...starts]);
    const isExplained = ({ from }: Loss) =>
      from.atMs <= (lastBegun(explained, from.atMs + SLACK_MS)?.to.atMs ?? 0) + SLACK_MS;
    const logged = joined(own.map(({ first, last }) => ({ from: first, to: last, hasEnd: false })));
    const unreachable = lost.filter((loss) => lengthMs(loss) >= LOSS_MS_MIN && !isExplained(loss));
    return [...downs, ...unreachable.map((loss) => unreachableBy(loss, logged))];
  });
}

const isEnd = (mark: Mark): mark is Mark & { type: 'stop' | 'crash' } => mark.type === 'stop' || mark.type === 'crash';

function livesOf(runs: readonly Run[], marksOf: ReadonlyMap<Run, Mark[]>): Life[] {
  const lives: Life[] = [];
  for (const run of runs) {
    const [last, marks] = [lives.at(-1), marksOf.get(run) ?? []];
    if (
      last === undefined ||
      !endsShutdown(run, last) ||
      marks.some(({ type }) => type === 'ready' || type === 'found')
    ) {
      lives.push({ runs: [run], marks: [...marks] });
      continue;
    }
    last.runs.push(run);
    for (const mark of marks) if (mark.type !== 'stop') last.marks.push(mark);
  }
  return lives;
}

function endsShutdown({ hasStart, first, last }: Run, life: Life): boolean {
  const turn = life.marks.findLast((mark) => isEnd(mark) || mark.type === 'ready');
  const isAdjacent = Math.abs(first.atMs - life.runs.at(-1)!.last.atMs) < LOSS_MS_MIN;
  return !hasStart && isAdjacent && turn !== undefined && isEnd(turn) && last.atMs - turn.atMs < shutdownMs / 3;
}

function downsOf(member: string, life: Life, next: Life | undefined, lost: readonly Loss[]): Absence[] {
  const [run, nextRun] = [life.runs.at(-1)!, next?.runs[0]];
  // Two copies of one log overlap.
  const start = nextRun?.hasStart && nextRun.first.atMs >= run.last.atMs ? nextRun.first : undefined;
  const isChained = nextRun?.previous === run;
  const turns = life.marks.filter((mark) => isEnd(mark) || mark.type === 'ready');
  const told = turns.flatMap((mark, at): Absence[] => {
    if (!isEnd(mark)) return [];
    const absence = { member, cause: mark.type, text: mark.text, from: mark };
    // A leader that is told to stop still leads while it hands over.
    const isGradual = mark.type === 'stop' && !mark.isSeal;
    const until = (end: Pick<Absence, 'to' | 'hasEnd' | 'endedBy'>): Absence[] => [
      { ...absence, ...end, gone: { ...end, from: isGradual && run.last.atMs <= end.to.atMs ? run.last : mark } },
    ];
    const following = turns[at + 1];
    // A sealed Vault comes back without a start.
    if (following?.type === 'ready') return until({ to: following, hasEnd: true, endedBy: 'unseal' });
    // Between two files, a whole process may be missing. Only the peers can show that a longer absence has lasted.
    if (start && (isChained || start.atMs - run.last.atMs <= SLACK_MS))
      return until({ to: start, hasEnd: true, endedBy: 'start' });
    const loss = lastBegun(lost, run.last.atMs + SLACK_MS);
    const isSame = loss !== undefined && loss.to.atMs >= later(mark, run.last).atMs;
    return until(
      isSame
        ? { to: loss.to, hasEnd: loss.hasEnd, endedBy: loss.endedBy }
        : { to: later(mark, run.last), hasEnd: false },
    );
  });
  const lastTurn = turns.at(-1);
  if (start === undefined || (lastTurn !== undefined && isEnd(lastTurn))) return told;
  // A rotation has split the first lines of one process.
  if (!isChained && start.atMs - run.last.atMs < LOSS_MS_MIN) return told;

  // A file that begins with the last lines of a shutdown does not show the shutdown.
  const hasWorked =
    run.hasStart || life.marks.some(({ type, atMs }) => type !== 'lost' && atMs < run.last.atMs - SLACK_MS);
  const isCrash = isChained && (hasWorked || run.last.atMs - run.first.atMs > shutdownMs);
  const loss = lastBegun(lost, start.atMs - 1);
  const isNoticed =
    loss !== undefined &&
    loss.from.atMs >= run.last.atMs - LOSS_MS_MIN &&
    loss.to.atMs >= start.atMs - (loss.hasEnd ? SLACK_MS : RETURN_MS);
  const span = { from: isNoticed ? loss.from : run.last, to: start, hasEnd: true };
  const isPrompt = loss?.isPrompt === true || span.from.atMs - run.last.atMs <= SLACK_MS;
  const what = isCrash ? 'ended without a shutdown' : 'went down, for a reason that these logs do not show';
  const when = isNoticed
    ? { text: isPrompt ? what : `${what}, at some time before this`, gone: span }
    : { text: `${what}, at some time after this last line`, isVague: true };
  return [...told, { member, cause: isCrash ? 'crash' : 'down', endedBy: 'start', ...span, ...when }];
}

/** @param logged the times that the member's own log covers */
function unreachableBy(
  { member, from, to, hasEnd, endedBy, reporters, refused, error }: Loss,
  logged: readonly Span[],
): Absence {
  const by = reporters.size > 0 ? ` from ${[...reporters].sort().join(', ')}` : '';
  const hasEnded = !hasEnd && Math.abs((logged.at(-1)?.to.atMs ?? 0) - from.atMs) <= LOSS_MS_MIN;
  // A firewall refuses connections too. Then the member goes on logging.
  const isAlive = (atMs: number) => (lastBegun(logged, atMs)?.to.atMs ?? 0) > atMs + SLACK_MS;
  const near = (line: Moment, end: Moment) => (Math.abs(line.atMs - end.atMs) <= RETURN_MS / 2 ? end : line);
  const gone =
    refused && !isAlive(refused.from.atMs)
      ? { from: near(refused.from, from), to: near(refused.to, to), hasEnd: hasEnd && near(refused.to, to) === to }
      : undefined;
  const text = `became unreachable${by}${hasEnded ? ', and its log ends' : ''}`;
  return { member, cause: 'unreachable', text, from, to, hasEnd, endedBy, gone, error: error && shortened(error) };
}

/** The common errors of a connection need no addresses. */
const shortened = (error: string) =>
  /connection refused|connection reset|no route to host|i\/o timeout|EOF/.exec(error)?.[0] ?? safeText(error);
