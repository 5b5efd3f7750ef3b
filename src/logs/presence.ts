/** When each member was down or unreachable. A killed process logs nothing, so its peers tell the time of a crash. */
import type { Recording, Run } from './recorder.js';

/** A loss that is logged repeatedly has ended if no line repeats it for this long. */
const repeatMsMax = 40_000;
/** Shorter losses are new connections. */
const lossMsMin = 1000;
/** The clocks of two machines may differ by this, and peers need a moment to find a member that is back. */
const slackMs = 3000;

/** `toMs` is infinite if the logs do not show the end. */
export interface Absence {
  readonly member: string;
  readonly cause: 'stop' | 'crash' | 'unreachable';
  readonly text: string;
  readonly fromMs: number;
  readonly toMs: number;
}

interface Loss {
  readonly member: string;
  readonly reporters: Set<string>;
  readonly fromMs: number;
  toMs: number;
  lastMs: number;
  isRepeated: boolean;
}

export function absencesIn(logs: Recording): Absence[] {
  const losses = Map.groupBy(credible(lossesIn(logs)), ({ member }) => member);
  const runs = Map.groupBy(
    logs.runs
      .filter(({ isWitness }) => !isWitness)
      .sort((a, b) => a.firstMs - b.firstMs || Number(b.hasStart) - Number(a.hasStart)),
    ({ word }) => logs.nameOf(word),
  );
  const turns = Map.groupBy(
    logs.marks.filter(({ type }) => ['stop', 'crash', 'ready'].includes(type)),
    ({ run }) => run,
  );
  const readyMs = (run: Run, afterMs: number) =>
    turns.get(run)?.find(({ type, atMs }) => type === 'ready' && atMs >= afterMs)?.atMs;
  return [...new Set([...runs.keys(), ...losses.keys()])].flatMap((member) => {
    const [own, lost] = [runs.get(member) ?? [], losses.get(member) ?? []];
    const downs = own.flatMap((run, at) => {
      const next = own[at + 1];
      const back = {
        toMs: next?.firstMs ?? Infinity,
        servesMs: (next && readyMs(next, 0)) ?? next?.firstMs ?? Infinity,
      };
      const told = (turns.get(run) ?? []).flatMap((mark) => {
        if (mark.type !== 'stop' && mark.type !== 'crash') return [];
        // A sealed Vault comes back without a start.
        const unsealedMs = readyMs(run, mark.atMs);
        const end = unsealedMs === undefined ? back : { toMs: unsealedMs, servesMs: unsealedMs };
        return { member, cause: mark.type, text: mark.text, fromMs: mark.atMs, ...end };
      });
      // Two copies of one log overlap.
      if (run.hasEnd || !next?.hasStart || next.firstMs < run.lastMs) return told;
      const noticed = lost.find(({ fromMs }) => fromMs >= run.lastMs - lossMsMin && fromMs < next.firstMs);
      const text = `ended without a shutdown${noticed ? '' : ', at some time after this last line'}`;
      return [...told, { member, cause: 'crash' as const, text, fromMs: noticed?.fromMs ?? run.lastMs, ...back }];
    });
    const isExplained = ({ fromMs }: Loss) =>
      downs.some((down) => fromMs >= down.fromMs - slackMs && fromMs <= down.servesMs + slackMs);
    const unreachable = lost
      .filter((loss) => loss.toMs - loss.fromMs >= lossMsMin && !isExplained(loss))
      .map(({ fromMs, toMs, reporters }): Absence => {
        const hasEnded = toMs === Infinity && own.length > 0 && own.every(({ lastMs }) => lastMs <= fromMs + lossMsMin);
        const by = reporters.size > 0 ? ` from ${[...reporters].sort().join(', ')}` : '';
        return {
          member,
          cause: 'unreachable',
          text: `became unreachable${by}${hasEnded ? ', and its log ends' : ''}`,
          fromMs,
          toMs,
        };
      });
    return [...downs.map(({ servesMs: _, ...down }) => down), ...unreachable];
  });
}

function lossesIn({ marks, nameOf }: Recording): Loss[] {
  const losses: Loss[] = [];
  const open = new Map<string, Loss>();
  const removed = new Set<string>();
  const close = (member: string, atMs: number) => {
    const loss = open.get(member);
    if (loss !== undefined) loss.toMs = loss.isRepeated && atMs - loss.lastMs > repeatMsMax ? loss.lastMs : atMs;
    open.delete(member);
  };
  for (const mark of marks) {
    const { atMs, run } = mark;
    const writer = nameOf(run.word);
    if (mark.type === 'start' || (mark.type === 'leader' && !run.isWitness)) close(writer, atMs);
    if (mark.type !== 'lost' && mark.type !== 'found' && mark.type !== 'member') continue;
    const member = nameOf(mark.peer);
    const last = open.get(member);
    if (mark.type === 'member') removed[mark.change === 'removed' ? 'add' : 'delete'](member);
    if (mark.type === 'found' || removed.has(member) || (last?.isRepeated && atMs - last.lastMs > repeatMsMax))
      close(member, atMs);
    if (mark.type !== 'lost' || removed.has(member)) continue;
    const loss = open.getOrInsertComputed(member, () => {
      losses.push({
        member,
        reporters: new Set(),
        fromMs: atMs,
        toMs: Infinity,
        lastMs: atMs,
        isRepeated: mark.isRepeated === true,
      });
      return losses.at(-1)!;
    });
    loss.lastMs = atMs;
    if (!run.isWitness) loss.reporters.add(writer);
  }
  const endMs = marks.at(-1)?.atMs ?? 0;
  for (const [member, { isRepeated, lastMs }] of open)
    if (isRepeated && endMs - lastMs > repeatMsMax) close(member, endMs);
  return losses;
}

/** A member that is paused or cut off blames all others. Its word does not count if they had lost it first, or are more. */
function credible(losses: readonly Loss[]): Loss[] {
  const recent = new Map<string, Loss>();
  const soon = Map.groupBy(losses, ({ member, fromMs }) => `${member} ${Math.floor(fromMs / slackMs)}`);
  return losses.filter((loss) => {
    recent.set(loss.member, loss);
    const slot = Math.floor(loss.fromMs / slackMs);
    const isDoubtful = (reporter: string) =>
      [
        recent.get(reporter),
        ...(soon.get(`${reporter} ${slot}`) ?? []),
        ...(soon.get(`${reporter} ${slot + 1}`) ?? []),
      ].some(
        (own) =>
          own !== undefined &&
          own.toMs + lossMsMin >= loss.fromMs &&
          own.reporters.has(loss.member) &&
          (own.reporters.size > loss.reporters.size || own.fromMs < loss.fromMs - lossMsMin),
      );
    return loss.reporters.size === 0 || ![...loss.reporters].every(isDoubtful);
  });
}
