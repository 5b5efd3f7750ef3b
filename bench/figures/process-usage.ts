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

/**
 * Starts to watch all processors of the machine. Linux only; see proc_stat(5).
 * @returns a function that gives the shares of their time since then. *Stolen* time went to other virtual machines.
 */
export function watchProcessors(): () => { idlePercent: number; stolenPercent: number } {
  const read = () => readFileSync('/proc/stat', 'utf8').split(/\s+/).slice(1, 9).map(Number);
  const before = read();
  return () => {
    const ticks = read().map((count, at) => count - (before[at] ?? 0));
    const total = ticks.reduce((sum, count) => sum + count);
    const [, , , idle = 0, ioWait = 0, , , stolen = 0] = ticks;
    return { idlePercent: (100 * (idle + ioWait)) / total, stolenPercent: (100 * stolen) / total };
  };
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

/** The bytes that a process has made the kernel write to a disk. */
export function writtenBytes(processId: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${processId}/io`, 'utf8'))?.[1]);
}
