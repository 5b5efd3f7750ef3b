/** The part of a plan that depends on what runs etcd, and the words that all procedures share. */

import { isAbsolute } from 'node:path';
import { parseAddress, withoutScheme } from '../../../base/address.js';
import { quotedWord, shellWord } from '../../../base/shell-word.js';
import type { ManualStep, NewMember } from '../../recovery.js';
import type { Source } from './sources.js';

export interface Decision {
  readonly base: Source;
  readonly sources: readonly Source[];
  readonly members: readonly NewMember[];
  /** The names of the old members that the plan stops, besides those of the new cluster. */
  readonly others: readonly string[];
  /** The old voters that must be replaced to return to their number. */
  readonly missing: readonly NewMember[];
  /** If so, a missing database shows that the data directory is wrong. */
  readonly hasOldData: boolean;
  /** No client of the new cluster has seen a later revision, so its watches can resume. */
  readonly keepsRevisions: boolean;
}

/** The names that one plan uses. */
export interface Paths {
  readonly stamp: string;
  /** A private folder for all that the plan writes on the machine that has made it. */
  readonly work: string;
  /** The plain copy of the data, in the working directory of each receiver. */
  readonly file: string;
  readonly dataDir: string;
}

/** Commands for the machine that has made the plan, and the programs beyond GNU's that they need. */
export interface Preparation {
  readonly programs: readonly string[];
  readonly commands: readonly string[];
}

export interface Procedure {
  /** For each new member. They change nothing, and fail if the plan does not fit its machine. */
  readonly checks: readonly string[];
  readonly prepare: Preparation;
  /** The members that are restored. Each gets the files of `sent`, and nothing else. */
  readonly receivers: readonly NewMember[];
  readonly sent: readonly { readonly from: string; readonly to: string }[];
  readonly stop: readonly string[];
  readonly restore: readonly ManualStep[];
  /** The flags of `cluster verify` that compare the result with the data. */
  readonly comparison: string;
  /** On each member, once the result is compared. */
  readonly resume: readonly string[];
  /** On each member that is not a receiver, after that. */
  readonly rejoin: readonly string[];
  readonly notes: readonly string[];
}

export const onEach = (machines: readonly string[], commands: readonly string[]) =>
  machines.map((member) => ({ member, commands }));

export const namesOf = (members: readonly NewMember[]) => members.map(({ name }) => name);

/** A command that fails with this advice unless `test` succeeds. */
export function required(test: string, advice: string): string {
  return `{ ${test} || ! echo ${quotedWord(advice)} >&2; }`;
}

/** A command that fails unless the file, which is a word of the shell, has this hash. */
export function checkingHash(sha256: string, file: string): string {
  const line = file === shellWord(file) ? `'${sha256}  ${file}'` : `'${sha256}  '${file}`;
  return `echo ${line} | sha256sum -c`;
}

/** Without `./`, scp would take a path with a colon for a host, and one with a dash for a flag. */
export function localPath(path: string): string {
  return shellWord(isAbsolute(path) || path.startsWith('./') ? path : `./${path}`);
}

export function hostOf({ name, peerAddresses: [url = ''] }: NewMember): string {
  const host = parseAddress(withoutScheme(url))?.host ?? name;
  return host.includes(':') ? `[${host}]` : host;
}

export function isBefore(version: string | undefined, other: string): boolean {
  return version !== undefined && version.localeCompare(other, 'en', { numeric: true }) < 0;
}
