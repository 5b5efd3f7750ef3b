/** The logs of scripted nights on real servers. `REWRITE=1 .ci/campaigns on-call` records them again. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { toLogHistoryData } from '../../src/cli/status/log-history.js';
import { LogReader, membersOfFiles, type ReadOptions } from '../../src/logs/read.js';
import { toTimeline } from '../../src/logs/timeline.js';
import { checkout } from '../harness/environment.js';
import type { LogHistory, Script } from '../on-call/night.js';
import type { Notes } from '../on-call/night-notes.js';

export const recordedFolder = join(checkout, 'test/logs/recorded');
export const witnessedFolder = join(checkout, 'test/logs/witnessed');
export const nights = readdirSync(recordedFolder);

/** The lines of each member, by its name. */
export type Files = Record<string, readonly string[]>;

export function recorded(night: string): { files: Files; script: Script; watch: string } {
  const read = (file: string) => readFileSync(join(recordedFolder, night, file));
  return {
    files: logsIn(join(recordedFolder, night)),
    script: JSON.parse(read('script.json').toString()),
    watch: read('watch.txt').toString(),
  };
}

/** The logs of a night of incidents, with the notes of its client. */
export function witnessed(recording: string): { files: Files; notes: Notes } {
  const folder = join(witnessedFolder, recording);
  return { files: logsIn(folder), notes: JSON.parse(unzipped(join(folder, 'notes.json.gz'))) };
}

const unzipped = (path: string) => gunzipSync(readFileSync(path)).toString();

function logsIn(folder: string): Files {
  const logs = readdirSync(folder).filter((file) => file.endsWith('.log.gz'));
  return Object.fromEntries(
    logs.map((file) => [file.split('.')[0], unzipped(join(folder, file)).trimEnd().split('\n')]),
  );
}

/** @param chunkBytes the size of the pieces in which each file arrives */
export async function historyOf(
  files: Files,
  options: Partial<ReadOptions> = {},
  chunkBytes = 65_536,
): Promise<LogHistory> {
  const { period = { fromMs: -Infinity, toMs: Infinity } } = options;
  const reader = new LogReader({ zone: 'UTC', nowMs: Date.parse('2027-06-01'), period, ...options });
  const memberOf = membersOfFiles(Object.keys(files));
  for (const [name, lines] of Object.entries(files)) {
    const bytes = Buffer.from(lines.join('\n'));
    const starts = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, at) => at * chunkBytes);
    await reader.read(
      name,
      starts.map((start) => bytes.subarray(start, start + chunkBytes)),
      memberOf(name),
    );
  }
  const logs = reader.result();
  const timeline = toTimeline(logs, period);
  return toLogHistoryData(logs, timeline, timeline.rows);
}
