/**
 * Turns the logs of a cluster's members into one timeline. It needs no cluster.
 *
 * A timeline says only what its lines show. Each time in it is a `Moment`, which names its line, and each state is a
 * `Span`, which ends with the last line that shows it. Any line may be missing, except within a `Run`.
 *
 *     read.ts         files ─► lines ─► marks, in bounded memory
 *       wrappers.ts     takes off what journald, kubectl or a container runtime has put around a line
 *       dialects/       a line of one product ─► facts
 *       recorder.ts     facts ─► the marks of each process
 *       problems.ts     the warnings and errors that no dialect knows
 *     timeline.ts     marks ─► rows
 *       membership.ts   whose word counts
 *       losses.ts       who was missed by its peers
 *       presence.ts     who was down or unreachable
 *       leadership.ts   who led, and who knew no leader
 *       gaps.ts         when the cluster had no leader
 */
export type { Source } from './evidence.js';
export type { ProblemGroup } from './problems.js';
export { type Logs, type ReadOptions, readLogs } from './read.js';
export { type Row, type Timeline, toTimeline } from './timeline.js';
export { isZone } from './times.js';
