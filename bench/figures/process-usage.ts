import { readFileSync } from 'node:fs';

/** Linux counts processor time in hundredths of a second. */
const millisecondsPerTick = 10;
const KIB = 1024;

/** The user and system time of a process with all its threads, in milliseconds. Linux only. */
export function processorMs(processId: number): number {
  return timesOf(processId, 11);
}

/** The same of all children of this process that have ended. */
export function endedChildrenMs(): number {
  return timesOf(process.pid, 13);
}

/** @param first the position of the first of the two fields, counted after the program name */
function timesOf(processId: number, first: number): number {
  const stat = readFileSync(`/proc/${processId}/stat`, 'utf8');
  // The name, in brackets, may hold anything.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[first]) + Number(fields[first + 1])) * millisecondsPerTick;
}

/** The memory of a process, in bytes. */
export interface ProcessMemory {
  readonly residentBytes: number;
  /** Excludes mapped files such as the database, which the kernel can reclaim. */
  readonly ownBytes: number;
}

/** The resident memory of a process. Linux only. */
export function memoryOf(processId: number): ProcessMemory {
  const status = readFileSync(`/proc/${processId}/status`, 'utf8');
  const bytes = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(status)?.[1] ?? 0) * KIB;
  return { residentBytes: bytes('VmRSS'), ownBytes: bytes('RssAnon') };
}
