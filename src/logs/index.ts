/**
 * Turns the logs of a cluster's members into one timeline. It needs no cluster.
 *
 *     read.ts         files ─► lines ─► marks, in bounded memory
 *       wrappers.ts     takes off what journald, kubectl or a container runtime has put around a line
 *       dialects/       a line of one product ─► facts
 *     timeline.ts     marks ─► rows
 *       presence.ts     who was down or unreachable
 *       leadership.ts   who led, and when there was no leader
 */
export { type Logs, type ReadOptions, readLogs } from './read.js';
export { type Row, type Timeline, toTimeline } from './timeline.js';
export { isZone } from './times.js';
