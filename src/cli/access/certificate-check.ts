/** The verdict and the text of `certs check`. */
import { RaftctlError } from '../../base/errors.js';
import { memberName } from '../../base/member-id.js';
import { formatTime, isoTime } from '../../base/units.js';
import { counted, formatDuration } from '../../base/words.js';
import type { HeldCertificate, Inventory } from '../../clusters/probing/certificates.js';
import type { Advice, Member } from '../../model/observation.js';
import { authorityName } from '../../operations/certificates/authority-folder.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../../output/table.js';
import { notCheckedText } from '../health/not-checked.js';

const dayMs = 86_400_000;
const subjectCharsMin = 12;

/** `data` of `certs check`. */
export type CheckData = ReturnType<typeof toCheckData>;
type Row = CheckData['certificates'][number];

const stateWords = { ok: 'ok', ending: 'expires soon', expired: 'EXPIRED', early: 'NOT VALID YET' } as const;

/** One row for each certificate of a holder. A CA has one row for all that depend on it. */
export function toCheckData({ certificates, notChecked }: Inventory, withinMs: number, nowMs: number) {
  const keyOf = ({ use, holder, subject, startsMs, endsMs }: HeldCertificate) =>
    JSON.stringify([use === 'authority' || holder, subject, startsMs, endsMs]);
  const authoritiesLast = certificates.toSorted(
    (a, b) => Number(a.use === 'authority') - Number(b.use === 'authority'),
  );
  const rows = [...Map.groupBy(authoritiesLast, keyOf).values()].map((same) => {
    const { subject = null, startsMs = 0, endsMs } = same[0]!;
    const leftMs = endsMs - nowMs;
    const state: keyof typeof stateWords =
      leftMs <= 0 ? 'expired' : startsMs > nowMs ? 'early' : leftMs <= withinMs ? 'ending' : 'ok';
    return {
      holders: [...new Set(same.map(({ holder }) => holder))],
      uses: [...new Set(same.map(({ use }) => use))],
      subject,
      startsAt: isoTime(startsMs),
      endsAt: new Date(endsMs).toISOString(),
      leftMs,
      state,
    };
  });
  return { withinMs, certificates: rows, notChecked };
}

/**
 * A certificate that was not read may have expired, so it fails the check too.
 * @param failure why no member has answered
 * @param hint how to renew the first certificate that needs it
 */
export function checkError(
  data: CheckData,
  failure: RaftctlError | undefined,
  hint?: string,
): RaftctlError | undefined {
  const due = data.certificates.filter(({ state }) => state !== 'ok');
  if (due.length > 0) return new RaftctlError('E_UNHEALTHY', dueText(due, data.withinMs), { hint });
  if (failure !== undefined || data.notChecked.length === 0) return failure;
  return new RaftctlError('E_PARTIAL', 'some certificates could not be read, and may expire soon', {
    hint: 'all members must be up, and this machine must know and reach their ports',
  });
}

/** The advice for the certificate that expires first. @param cluster undefined if no member has answered */
export function renewalHint(
  { certificates }: CheckData,
  cluster: { readonly advice: Advice; readonly members: readonly Member[] } | undefined,
): string | undefined {
  const due = certificates.filter(({ state }) => state !== 'ok').sort((a, b) => a.leftMs - b.leftMs);
  const [first] = due;
  if (first === undefined) return undefined;
  if (first.state === 'early') return 'check the clock of this machine, and of the one that made the certificate';
  const isOurs = ({ subject }: Row) => subject?.startsWith(`CN=${authorityName}`);
  if (certificates.some(isOurs)) {
    const renew = `raftctl certs renew --dir DIR${due.some(isOurs) ? ' --authority' : ''}`;
    return `on the machine that has ca-key.pem: ${renew}; then copy the files to their holders, and wait ten seconds`;
  }
  const [use, holder] = [first.uses[0]!, first.holders[0]];
  const owner = cluster?.members.find(({ id }) => memberName(id, cluster.members) === holder);
  if (cluster && (owner || use !== 'server'))
    return cluster.advice.renew({ use, endsMs: Date.parse(first.endsAt) }, owner).join('; ');
  return use === 'authority' ? 'renew the CA' : `renew the certificate of ${holder}`;
}

function dueText(due: readonly Row[], withinMs: number): string {
  const part = (state: Row['state'], one: string, many: string, rest: string) => {
    const { length } = due.filter((row) => row.state === state);
    return length === 0 ? [] : `${counted(length, `certificate ${one}`, `certificates ${many}`)} ${rest}`;
  };
  return [
    part('expired', 'has', 'have', 'expired'),
    part('early', 'is', 'are', 'not valid yet'),
    part('ending', 'expires', 'expire', `within ${spanText(withinMs)}`),
  ]
    .flat()
    .join(', and ');
}

function spanText(ms: number): string {
  return ms < dayMs ? formatDuration(ms) : formatDuration(ms).replace(/(?<=\d\dd)\d+h$|(?<=d)0h$/, '');
}

/** The table, the gaps, and the verdict if it is good. @param isWide show whole subjects, and the time of day */
export async function checkText(data: CheckData, isWide: boolean, options: TableOptions): Promise<string> {
  const { certificates, notChecked, withinMs } = data;
  const width = options.width ?? usualWidth;
  if (certificates.length === 0 && notChecked.length === 0)
    return 'this cluster does not use TLS: it has no certificates to check';
  const everyone = new Set(certificates.flatMap(({ holders }) => holders));
  const holdersText = ({ holders }: Row) => {
    if (isWide || holders.length === 1) return holders.join(', ');
    return holders.length === everyone.size ? 'all' : `${holders[0]} +${holders.length - 1}`;
  };
  const heads = ['HOLDER', 'USE', 'EXPIRES', 'LEFT', 'STATE'];
  const cells = certificates.map((row) => [
    holdersText(row),
    row.uses.map((use) => (use === 'authority' ? 'CA' : use)).join(),
    isWide ? formatTime(row.endsAt) : row.endsAt.slice(0, 10),
    row.leftMs > 0 ? spanText(row.leftMs) : '-',
    stateWords[row.state],
  ]);
  const taken = heads.reduce(
    (sum, head, at) => sum + 2 + Math.max(head.length, ...cells.map((row) => row[at]!.length)),
    0,
  );
  const room = isWide ? Infinity : Math.max(width - taken, subjectCharsMin);
  const rows = certificates.map(({ subject }, at) => {
    const text = subject ?? '-';
    return [...cells[at]!, text.length > room ? `${text.slice(0, room - 1)}…` : text];
  });
  const table = rows.length > 0 && (await renderTable([...heads, 'SUBJECT'], rows, options, isWide ? [] : ['SUBJECT']));
  const isFine = notChecked.length === 0 && certificates.every(({ state }) => state === 'ok');
  const verdict = isFine && fitSentence(`no certificate expires within ${spanText(withinMs)}`, width, '');
  return [table, notCheckedText(notChecked, width), options.headers && verdict].filter(Boolean).join('\n\n');
}
