/**
 * Load generation: sends requests of any kind and measures them, for `bench`, `check perf` and the benchmarks.
 *
 *     closedLoop(call, { inFlight })      as fast as the server answers ─┐
 *     openLoop(call, { perSecond })       at a fixed rate ───────────────┴─► LoadReport ─► LatencyHistogram
 *
 * This folder must never know what it calls, and never prints.
 *
 *     const report = await closedLoop(() => client.kv.put('k', '1'), { inFlight: 64, warmUpMs: 500, measureMs: 3000 });
 *     report.perSecond; report.latencies.summary().p99; report.errors;
 *
 * A streaming load uses `MeasuredWindow` directly. Read next: `loops.ts`.
 */

export { type HistogramJson, LatencyHistogram, type LatencySummary } from './latency-histogram.js';
export { type Call, closedLoop, openLoop } from './loops.js';
export { type LoadReport, MeasuredWindow, pause } from './measured-window.js';
