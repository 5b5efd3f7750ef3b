/** Holds a timeline against the notes of a client and of the script that made the faults. */
import type { LogHistory } from '../on-call/night.js';
import type { Act, Notes } from '../on-call/night-notes.js';

type Event = LogHistory['events'][number];

/** Some logs have whole seconds, and a member logs a change a moment after the client has felt it. */
const slackMs = 1500;
/** The members log a loss within this time. */
const noticeMs = 12_000;

/** A timeline may name a member by its name, id, address, host or file. */
function memberIn({ acts, words }: Notes, word: string | null): string | undefined {
  const parts = word?.split(/[/.-]/) ?? [];
  return (
    words[word?.replace(/\/\w{4}$/, '') ?? ''] ?? acts.find(({ node }) => node !== '' && parts.includes(node))?.node
  );
}

/** The rows that the notes refute. A timeline that says less has none. */
export function contradictions({ events, summary }: LogHistory, notes: Notes): string[] {
  const gaps = summary.withoutLeader.map(({ from, ms }) => [Date.parse(from!), Date.parse(from!) + ms] as const);
  return [
    ...events.flatMap((event) => {
      const reason = refutation(event, notes);
      return reason ? `${event.ts} ${event.type} ${event.detail}: ${reason}` : [];
    }),
    ...gaps.flatMap(([fromMs, toMs]) => (hasWritten(notes, fromMs, toMs) ? 'the summary has a gap with a write' : [])),
  ];
}

function hasWritten({ writes }: Notes, fromMs: number, toMs: number, through?: string): boolean {
  return writes.some(([on, from, to]) => on === (through ?? on) && from > fromMs + slackMs && to < toMs - slackMs);
}

function refutation({ type, node, detail, ts, until, lastSeen }: Event, notes: Notes): string | false {
  const [fromMs, toMs] = [Date.parse(ts!), Date.parse(until ?? lastSeen ?? ts!)];
  const member = memberIn(notes, node);
  const own = notes.acts.filter((act) => act.node === member);
  const did = (what: readonly Act['did'][], sinceMs = fromMs, untilMs = fromMs, acts = own) =>
    acts.some((act) => what.includes(act.did) && act.fromMs <= untilMs + slackMs && act.toMs >= sinceMs - slackMs);
  /** From then until the script has killed it, a member may end in any way. */
  const isDoomed = own.some(
    (act, at) =>
      ['remove', 'fill-disk'].includes(act.did) && act.fromMs <= fromMs + slackMs && fromMs <= own[at + 1]!.toMs,
  );
  if (toMs < fromMs) return 'it ends before it begins';
  if (node !== null && member === undefined) return 'there is no such member';
  const served = (sinceMs: number) => hasWritten(notes, sinceMs, toMs, member) && 'it took a write in that time';
  const isBackFalse = /started again/.test(detail) && !did(['start', 'fail-start', 'recover', 'rejoin'], toMs, toMs);
  if (isBackFalse) return 'it was not started then';
  switch (type) {
    case 'no-leader':
      return hasWritten(notes, fromMs, toMs) && 'a write succeeded in that time';
    case 'alone':
    case 'unreachable':
      return !isDoomed && served(fromMs);
    case 'start':
      return !did(['start', 'fail-start', 'recover', 'rejoin']) && 'it was not started then';
    case 'stop': {
      const stop = own.find((act) => did(['stop'], fromMs, fromMs, [act]));
      if (stop !== undefined) return served(stop.toMs);
      if (/was told to stop/.test(detail)) return 'it was not told to stop';
      return isDoomed || did(['fail-start']) ? served(fromMs) : 'it did not stop then';
    }
    case 'crash':
    case 'down': {
      const ends: Act['did'][] = type === 'down' ? ['kill', 'fail-start', 'stop'] : ['kill', 'fail-start'];
      if (/some time before/.test(detail))
        return did(/failed to start/.test(detail) ? ['fail-start'] : ends, 0) ? served(fromMs) : 'it had not ended so';
      if (/some time after this:/.test(detail))
        return !did(['fail-start'], fromMs, Infinity) && 'no start failed later';
      if (/some time after/.test(detail)) return !did(ends, fromMs, toMs) && 'it did not end so in that time';
      return isDoomed || did(ends, fromMs - noticeMs) ? served(fromMs) : 'it did not end so then';
    }
    case 'leader': {
      const previous = memberIn(notes, /took over from ([^,]+)/.exec(detail)?.[1] ?? null);
      const before = notes.leaders.findLast(([, atMs]) => atMs < fromMs - slackMs)?.[0];
      const after = notes.leaders.filter(([, atMs]) => atMs > fromMs - slackMs && atMs < fromMs + slackMs);
      const isSteady = after.length >= 3 && after.every(([name]) => name === before);
      if (previous === member) return 'it took over from itself';
      if (isSteady && before !== member) return `${before} led all the time`;
      const hasLed = (name: string, sinceMs: number) =>
        notes.leaders.some(([one, atMs]) => one === name && atMs > sinceMs && atMs < fromMs);
      const isCalm = !did(['fill-disk'], fromMs - noticeMs, fromMs, notes.acts);
      return (
        previous !== undefined &&
        isCalm &&
        ![previous, member].includes(before ?? previous) &&
        !hasLed(previous, fromMs - slackMs) &&
        `${before} led before`
      );
    }
    case 'member':
      // Nomad and Consul remove a server that leaves, and add it again. A recovery removes all others.
      if (/removed/.test(detail) && did(['recover'], fromMs, fromMs, notes.acts)) return false;
      if (/removed/.test(detail)) return !isDoomed && !did(['stop', 'rejoin']) && 'it was not removed then';
      return !did(['start', 'rejoin'], fromMs - noticeMs) && 'it did not join then';
    case 'recovery':
      return !did(['recover']) && 'it was not recovered then';
    case 'alarm':
      return !did(['fill-disk', 'exceed-quota'], fromMs, fromMs, notes.acts) && 'there was space';
    default:
      return false;
  }
}

/** The events that a timeline of all logs must tell, and lacks. */
export function omissions({ events, summary }: LogHistory, notes: Notes): string[] {
  const wanted: Partial<Record<Act['did'], RegExp>> = {
    stop: /^stop /,
    'fail-start': /^crash .* failed/,
    pause: /^unreachable /,
    remove: /^member .* removed/,
    recover: /^recovery /,
    'fill-disk': /file too large/,
    'exceed-quota': /^alarm /,
  };
  const untold = notes.acts.filter(({ did, node, fromMs, toMs }) => {
    const isOf = (event: Event) =>
      wanted[did]?.test(`${event.type} ${event.detail}`) &&
      (node === '' || memberIn(notes, event.node) === node) &&
      Date.parse(event.ts!) >= fromMs - slackMs &&
      Date.parse(event.ts!) <= toMs + noticeMs;
    return wanted[did] !== undefined && !events.some(isOf);
  });
  // The quorum was lost from the last but two kills until the recovery.
  const [lost, killed] = notes.acts.filter(({ did }) => did === 'kill').slice(-3);
  const hasOutage = summary.withoutLeader.some(
    ({ from, ms }) =>
      Date.parse(from!) < lost!.toMs + noticeMs / 2 && Date.parse(from!) + ms > killed!.fromMs - noticeMs / 2,
  );
  return [
    ...untold.map(({ did, node }) => `${did} of ${node} is not told`),
    ...(hasOutage ? [] : ['the lost quorum is not told']),
    ...summary.members.flatMap(({ name, hasLog }) => (hasLog ? [] : `${name} is not matched with its log`)),
  ];
}
