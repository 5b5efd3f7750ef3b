import { access, constants } from 'node:fs/promises';
import { dirname } from 'node:path';
import { RaftctlError } from '../base/errors.js';
import { reasonOf } from './file-reason.js';
import { readInputText } from './files/read-file.js';
import { refuseToOverwrite } from './files/write-file.js';
import type { BenchData } from './measure/bench.js';
import { writeDocumentFile } from './recovery-files.js';

/** Says before a long run, and not after it, that there is no place for its result. @throws RaftctlError E_USAGE, E_CONFLICT */
export async function checkBenchFile(path: string, overwrite: boolean): Promise<void> {
  await refuseToOverwrite(path, overwrite);
  try {
    await access(dirname(path), constants.W_OK);
  } catch (cause) {
    throw new RaftctlError('E_USAGE', `${path} cannot be written: ${reasonOf(cause)}`, { cause });
  }
}

/** Writes the result of a run, whole or not at all: the same document that `--json` prints, without what is said of the command. */
export async function writeBenchFile(path: string, data: BenchData): Promise<void> {
  await writeDocumentFile(path, { apiVersion: 'raftctl/v1', kind: 'Bench', data }, 0o644);
}

/** Reads the result of a run, written with `--out` or printed with `--json`. @throws RaftctlError E_USAGE naming the file */
export async function readBenchFile(path: string): Promise<BenchData> {
  const text = await readInputText(path);
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch (cause) {
    throw new RaftctlError('E_USAGE', `${path} is torn, or no JSON`, { cause });
  }
  const data = partOf(document, 'data');
  if (partOf(document, 'kind') === 'Bench' && isBenchData(data)) return data;
  throw new RaftctlError('E_USAGE', `${path} is no result of raftctl bench run`, {
    hint: 'raftctl bench run --out FILE writes one',
  });
}

/** Whether all is there that is compared. */
function isBenchData(value: unknown): value is BenchData {
  const [latency, settings] = [partOf(value, 'latency'), partOf(value, 'settings')];
  const numbers = [
    partOf(value, 'throughput'),
    ...['p50Ms', 'p99Ms', 'p999Ms', 'maxMs'].map((name) => partOf(latency, name)),
    ...['clients', 'valueBytes', 'readRatio'].map((name) => partOf(settings, name)),
  ];
  const errors = partOf(value, 'errors');
  return numbers.every((number) => typeof number === 'number') && typeof errors === 'object' && errors !== null;
}

function partOf(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null
    ? Object.entries(value).find(([key]) => key === name)?.[1]
    : undefined;
}
