import { access, constants } from 'node:fs/promises';
import { dirname } from 'node:path';
import { RaftctlError, usageError } from '../../base/errors.js';
import { formatLatency, formatShare } from '../../base/units.js';
import { counted, formatBytes } from '../../base/words.js';
import { documents } from '../../input/formats.js';
import { parseJson, readDocument } from '../../input/read-file.js';
import { isMapping } from '../../input/yaml-file.js';
import type { LoadReport } from '../../operations/load/index.js';
import { factsText } from '../../output/style.js';
import { renderTable, type TableOptions } from '../../output/table.js';
import { cannotWrite, refuseToOverwrite } from '../../output/write-file.js';
import { toThousandths } from './checks.js';
import type { LoadSettings } from './load.js';

/** `data` of `bench run`. */
export type BenchData = ReturnType<typeof toBenchData>;
type Comparison = ReturnType<typeof compareBenches>;

/** Converts a report for JSON output. */
export function toBenchData(report: LoadReport, settings: LoadSettings, startedAt: Date) {
  const { measuredMs, perSecond, latencies, errors, late, processorMs } = report;
  const { mean, p50, p90, p99, p999, max } = latencies.summary();
  return {
    startedAt: startedAt.toISOString(),
    settings,
    measuredMs: Math.round(measuredMs),
    throughput: toThousandths(perSecond),
    latency: {
      meanMs: toThousandths(mean),
      p50Ms: toThousandths(p50),
      p90Ms: toThousandths(p90),
      p99Ms: toThousandths(p99),
      p999Ms: toThousandths(p999),
      maxMs: toThousandths(max),
    },
    errors,
    late,
    /** Near 1, this command was the bottleneck and not the cluster. */
    generatorCpuShare: measuredMs === 0 ? 0 : toThousandths(processorMs / measuredMs),
    histogram: latencies.toJSON(),
  };
}

/** The result of a run as text. */
export function benchText({ settings, throughput, latency, errors, late, generatorCpuShare }: BenchData): string {
  const { p50Ms, p90Ms, p99Ms, p999Ms, maxMs } = latency;
  const percentiles = Object.entries({ p50: p50Ms, p90: p90Ms, p99: p99Ms, 'p99.9': p999Ms, max: maxMs });
  const failed = Object.entries(errors).map(([code, count]) => `${count} ${code}`);
  return factsText([
    ['LOAD', settingsText(settings)],
    ['THROUGHPUT', `${Math.round(throughput)}/s`],
    ['LATENCY', percentiles.map(([name, ms]) => `${name} ${formatLatency(ms)}`).join('   ')],
    ['ERRORS', failed.join(', ') || 'none'],
    ...(late > 0 ? [['LATE', `${counted(late, 'request')} started late: all clients were busy`] as const] : []),
    ['GENERATOR', `${formatShare(generatorCpuShare)} of a CPU`],
  ]);
}

/** `16 clients, values of 256 B, 50% reads, no rate limit`. */
export function settingsText({ clients, valueBytes, rate, readRatio }: LoadSettings): string {
  const pace = rate === null ? 'no rate limit' : `${rate} requests/s`;
  return `${counted(clients, 'client')}, values of ${formatBytes(valueBytes)}, ${formatShare(readRatio)} reads, ${pace}`;
}

/** Checks before a long run that its result can be saved. @throws RaftctlError E_USAGE, E_CONFLICT */
export async function checkBenchFile(path: string, overwrite: boolean): Promise<void> {
  await refuseToOverwrite(path, overwrite);
  await access(dirname(path), constants.W_OK).catch(cannotWrite(path));
}

/** Reads a result that was written with `--out` or printed with `--json`. @throws RaftctlError E_USAGE */
export function readBenchFile(path: string): Promise<BenchData> {
  return readDocument(path, documents.Bench, parseBench);
}

function parseBench(text: string, name: string): BenchData {
  const document = parseJson(text, name);
  if (isMapping(document) && document['kind'] === 'Bench' && isComparable(document['data'])) return document['data'];
  throw usageError(`${name} is not a result of raftctl bench run`, 'to write one: raftctl bench run --out FILE');
}

function isComparable(data: unknown): data is BenchData {
  const { throughput, latency, settings, errors } = isMapping(data) ? data : {};
  if (!isMapping(latency) || !isMapping(settings) || !isMapping(errors)) return false;
  const { p50Ms, p99Ms, p999Ms, maxMs } = latency;
  const { clients, valueBytes, readRatio } = settings;
  return [throughput, p50Ms, p99Ms, p999Ms, maxMs, clients, valueBytes, readRatio].every((n) => typeof n === 'number');
}

/** `data` of `bench compare`. @param failOver the share by which a figure may get worse */
export function compareBenches(first: BenchData, second: BenchData, failOver: number) {
  const compare = (name: string, figureOf: (run: BenchData) => number, better?: 'higher' | 'lower') => {
    const [before, after] = [figureOf(first), figureOf(second)];
    const isWorse = better === 'higher' ? after < before * (1 - failOver) : after > before * (1 + failOver);
    const ratio = before === 0 ? null : toThousandths(after / before);
    return { name, before, after, ratio, worse: better ? isWorse : null };
  };
  const results = [
    compare('throughput', (run) => run.throughput, 'higher'),
    compare('p50Ms', (run) => run.latency.p50Ms, 'lower'),
    compare('p99Ms', (run) => run.latency.p99Ms, 'lower'),
    // The rarest latencies vary too much between runs to be judged.
    compare('p999Ms', (run) => run.latency.p999Ms),
    compare('maxMs', (run) => run.latency.maxMs),
    compare('errors', errorShare, 'lower'),
  ];
  return { failOver, sameSettings: settingsText(first.settings) === settingsText(second.settings), results };
}

function errorShare({ errors, throughput, measuredMs }: BenchData): number {
  const failed = Object.values(errors).reduce((sum, count) => sum + count, 0);
  return failed === 0 ? 0 : failed / (failed + (throughput * measuredMs) / 1000);
}

/** The error to exit with, if a figure got worse. */
export function regressionError({ results, failOver }: Comparison): RaftctlError | undefined {
  const rows = results.filter(({ worse }) => worse).map(toRow);
  if (rows.length === 0) return undefined;
  const names = rows.map(([name]) => name).join(', ');
  return new RaftctlError('E_UNHEALTHY', `worse by more than ${formatShare(failOver)}: ${names}`, {
    facts: rows.map(([name, before, after]) => `${name}: ${before} -> ${after}`),
    hint: 'run both again, alternating: a single run can be an outlier',
  });
}

/** Both runs side by side. */
export function comparisonText({ results }: Comparison, options: TableOptions): Promise<string> {
  return renderTable(['FIGURE', 'BEFORE', 'AFTER', 'RATIO', 'RESULT'], results.map(toRow), options);
}

function toRow({ name, before, after, ratio, worse }: Comparison['results'][number]): string[] {
  const values = [before, after].map((value) => {
    if (name === 'throughput') return `${Math.round(value)}/s`;
    return name === 'errors' ? `${(value * 100).toFixed(2)}%` : formatLatency(value);
  });
  return [name.replace(/Ms$/, ''), ...values, ratio?.toFixed(2) ?? '-', worse === null ? '-' : worse ? 'WORSE' : 'ok'];
}
