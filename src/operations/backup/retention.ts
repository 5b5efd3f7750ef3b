/** Which backups of one cluster are kept. */

/** A backup stays if any of the three rules keeps it. Days and weeks count only if they have a backup. */
export interface Retention {
  /** The number of newest backups. */
  readonly last: number;
  /** The number of days, in UTC, whose last backup is kept. */
  readonly daily: number;
  /** The same for weeks, which start on Monday. */
  readonly weekly: number;
}

const DAY_MS = 86_400_000;

const dayOf = (timeMs: number) => Math.floor(timeMs / DAY_MS);
/** Day 0 was a Thursday. */
const weekOf = (timeMs: number) => Math.floor((dayOf(timeMs) + 3) / 7);

/**
 * The backups that no rule keeps. The rules count backups and never measure an age, so a wrong clock or a long outage
 * cannot expire them all. The newest one always stays.
 * @param backups newest first
 */
export function expiredBackups<Backup extends { readonly timeMs: number }>(
  backups: readonly Backup[],
  { last, daily, weekly }: Retention,
): Backup[] {
  const lastOfEach = (periodOf: (timeMs: number) => number, count: number) =>
    [...Map.groupBy(backups, ({ timeMs }) => periodOf(timeMs)).values()].slice(0, count).map(([newest]) => newest);
  const kept = new Set([
    ...backups.slice(0, Math.max(1, last)),
    ...lastOfEach(dayOf, daily),
    ...lastOfEach(weekOf, weekly),
  ]);
  return backups.filter((backup) => !kept.has(backup));
}
