import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as library from '../../src/client/library/index.js';

/** `old` is the last release, and `new` is this checkout. */
export type Side = 'old' | 'new';

export const sides = ['old', 'new'] as const;

export function otherThan(side: Side): Side {
  return side === 'old' ? 'new' : 'old';
}

/** The program and the client library of a built checkout. */
export interface Build {
  readonly version: string;
  /** The path of `bin/raftctl.js`. */
  readonly program: string;
  /** The entry `raftctl/client`. The types of the checkout fit a release too, as long as only its methods are called. */
  readonly library: typeof library;
}

export type Builds = Readonly<Record<Side, Build>>;

export async function loadBuild(folder: string): Promise<Build> {
  const { version, exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const entry = pathToFileURL(join(folder, exports['./client'].default));
  return { version, program: join(folder, 'bin/raftctl.js'), library: await import(entry.href) };
}
