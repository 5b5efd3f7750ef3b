import { type MemberId, memberWord } from '../../base/member-id.js';
import type { MemberRow } from '../../diagnosis/status-data.js';
import type { Columns } from '../../output/table.js';

interface Named {
  readonly id: MemberId;
  readonly name: string;
}

/** A longer id, such as a UUID, would take half of a line. */
const idCharsMax = 16;

/** The columns `ID` and `NAME`. One is enough if they are equal, or if long ids are not needed to name a member. */
export function identityColumns(members: readonly Named[], wide: boolean): Columns<Named> {
  if (members.every(({ id, name }) => name === id)) return { ID: ({ id }) => id };
  const isLong = members.some(({ id }) => String(id).length > idCharsMax);
  if (isLong && !wide) return { NAME: ({ id }) => memberWord(id, members) };
  return { ID: ({ id }) => id, NAME: ({ id, name }) => (name === id ? '-' : name) };
}

/** `up` if a member answers this client, and `runs` if only others show that it is live. */
export function livenessText({ reachable, liveness }: Pick<MemberRow, 'reachable' | 'liveness'>): string {
  return reachable ? 'up' : liveness === 'live' ? 'runs' : liveness;
}

/** The columns in which some row has a value. */
export function filledColumns<Row>(columns: Columns<Row>, rows: readonly Row[]): Columns<Row> {
  const filled = Object.entries(columns).filter(([, cellOf]) => rows.some((row) => (cellOf(row) ?? '?') !== '?'));
  return Object.fromEntries(filled);
}
