import { readFileSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';

/** Milliseconds that never go back. */
export const monotonicClock = () => performance.now();

/** CPU time of this process. */
export function processorTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** The limit of open files of this process. Infinite if it is unknown, as outside Linux. */
export function openFilesMax(): number {
  try {
    return Number(/^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}

/** The size to which the send buffer of a TCP connection can grow. Undefined if it is unknown, as outside Linux. */
export function sendBufferBytes(): number | undefined {
  try {
    return Number(readFileSync('/proc/sys/net/ipv4/tcp_wmem', 'utf8').split(/\s+/)[2]) || undefined;
  } catch {
    return undefined;
  }
}

/** Memory of this process. On Linux it excludes mapped files such as the database. */
export function processMemoryBytes(): number {
  try {
    const kibibytes = /^RssAnon:\s+(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1];
    if (kibibytes !== undefined) return Number(kibibytes) * 1024;
  } catch {
    // Not Linux, or no file descriptor is free.
  }
  return memoryUsage().rss;
}

/** In bytes. `process.memoryUsage` opens a file, so V8's figures stand in while no file descriptor is free. */
export function memoryUsage(): { rss: number; arrayBuffers: number } {
  try {
    return process.memoryUsage();
  } catch {
    const { total_physical_size: heap, external_memory: external } = getHeapStatistics();
    return { rss: heap + external, arrayBuffers: external };
  }
}
