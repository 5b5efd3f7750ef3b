/**
 * The name of a file in a folder of backups. It is the only record, so a copy of the folder works like the original,
 * and a renamed file is no longer one of ours. Rotation compares names, and opens a file only if its name lacks a mark:
 *
 *     etcd-cdf818194e3a8c32-20270108T231500.123Z-n12-s5f2a9c.1-r4711-w0b17e377d2c4-m1c9f00a41b27.snap.gz
 *     └──── cluster ──────┘ └────── time ──────┘ run └ series ┘ └─────────── lineage ──────────┘
 *
 * An encrypted file's name ends with the beginning of its SHA-256, such as `-h9f86d081884c7d65.snap.age`.
 * A *short name* ends after the time, so its file must be read to be compared.
 */

import { hash } from 'node:crypto';
import { type Lineage, MARK_CHARS } from '../../snapshots/lineage.js';

export interface BackupName {
  /** `PRODUCT-ID`. */
  readonly cluster: string;
  /** When the backup began, by the clock of the machine that saved it. */
  readonly timeMs: number;
  /** Undefined in a short name. */
  readonly place?: Place | undefined;
  /** The beginning of an encrypted file's SHA-256. It shows damage without the identity. Names of 0.2.0 lack it. */
  readonly digest?: string | undefined;
}

export const DIGEST_CHARS = 16;

/** The place of a backup among the others in its folder. */
export interface Place {
  /** Counts the backups of a folder. Unlike their times, it does not depend on a clock. */
  readonly run: number;
  /** With `generation`, it names the series. The series after a restore has the same family. */
  readonly family: string;
  /** Each restore raises it. 0 is for a series that continues files with short names. */
  readonly generation: number;
  readonly lineage: Lineage;
}

const mark = `[0-9a-f]{${MARK_CHARS}}`;
const count = String.raw`0|[1-9]\d{0,18}`;
const BACKUP_NAME = new RegExp(
  String.raw`^(?<cluster>[a-z]+-[0-9a-f]{1,16})-(?<time>\d{8}T\d{6}\.\d{3}Z)` +
    String.raw`(?:-n(?<run>${count})-s(?<family>${mark})\.(?<generation>${count})-r(?<position>${count})` +
    `(?:-w(?<lastWrite>${mark})(?<content>${mark})?)?(?:-o(?<oldestWrite>${mark}))?` +
    `(?:-f(?<founding>${mark}))?-m(?<members>(?:${mark})*)(?:-i(?<ids>(?:${mark})+))?` +
    `(?:-h(?<digest>[0-9a-f]{${DIGEST_CHARS}}))?)?` +
    String.raw`\.snap(?:\.gz)?(?:\.age)?$`,
);

/** `PRODUCT-ID`. It shows the beginning of an id that is in hex. */
export function clusterLabel(product: string, id: string): string {
  const digits = id.replaceAll('-', '');
  return `${product}-${(/^[0-9a-f]+$/.test(digits) ? digits : hash('sha256', id)).slice(0, 16)}`;
}

/** @param place `suspect` gives a name that is not one of ours, so that the file neither counts nor expires */
export function backupName(
  { cluster, timeMs, place, digest }: Omit<BackupName, 'place'> & { readonly place?: Place | 'suspect' | undefined },
  isCompressed: boolean,
  isEncrypted = false,
): string {
  const rest = typeof place === 'object' ? [...placeParts(place), digest && `h${digest}`] : [place];
  const parts = [cluster, timeText(timeMs), ...rest];
  return `${parts.filter(Boolean).join('-')}.snap${isCompressed ? '.gz' : ''}${isEncrypted ? '.age' : ''}`;
}

function placeParts({ run, family, generation, lineage }: Place) {
  const { position, lastWrite, content = '', oldestWrite, founding, members, ids = [] } = lineage;
  return [
    ...[`n${run}`, `s${family}.${generation}`, `r${position}`],
    lastWrite && `w${lastWrite}${content}`,
    oldestWrite && `o${oldestWrite}`,
    founding && `f${founding}`,
    `m${members.join('')}`,
    ids.length > 0 && `i${ids.join('')}`,
  ];
}

/** The basic format of ISO 8601 has no colons, which some file systems refuse. */
function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
}

/** The inverse of `backupName`. Undefined for any other name. */
export function parseBackupName(name: string): BackupName | undefined {
  const groups = BACKUP_NAME.exec(name)?.groups ?? {};
  const { cluster, time, run, family, generation, position, lastWrite, content, oldestWrite, founding } = groups;
  if (cluster === undefined || time === undefined) return undefined;
  const timeMs = Date.parse(time.replace(/^(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'));
  if (Number.isNaN(timeMs) || timeText(timeMs) !== time) return undefined;
  if (family === undefined) return { cluster, timeMs };
  const marksIn = (text: string | undefined) => text?.match(new RegExp(mark, 'g')) ?? undefined;
  const [members = [], ids] = [marksIn(groups['members']), marksIn(groups['ids'])];
  const lineage = { position: Number(position), lastWrite, content, oldestWrite, founding, members, ids };
  const place = { run: Number(run), family, generation: Number(generation), lineage };
  return { cluster, timeMs, place, digest: groups['digest'] };
}

/** Backups with the same result form a series. Each of them continues the ones before it. */
export function seriesOf({ cluster, place }: BackupName): string {
  return place === undefined ? cluster : `${cluster}-s${place.family}.${place.generation}`;
}
