import { access, constants } from 'node:fs/promises';
import { dirname } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import type { HistogramJson, LoadReport } from '../../load/index.js';
import { readInputText, reasonOf } from '../files/read-file.js';
import { refuseToOverwrite, writeDocumentFile } from '../files/write-file.js';
import { factsText } from '../terminal/style.js';
import { renderTable, type TableOptions } from '../terminal/table.js';
import { counted, formatBytes, formatLatency, formatShare } from '../terminal/units.js';
import { toThousandths } from './checks.js';
import type { KvLoadSettings } from './load.js';

/** `data` of `bench run`. */
export interface BenchData {
  readonly startedAt: string;
  readonly settings: BenchSettings;
  readonly measuredMs: number;
  /** Calls that were answered, a second. */
  readonly throughput: number;
  readonly latency: BenchLatency;
  /** Calls that failed, by error code. */
  readonly errors: Readonly<Record<string, number>>;
  /** With a rate: calls that could not begin when they were due, since all clients were waiting. */
  readonly late: number;
  /** Of a processor, that the command itself used; near 1 it was the limit, and not the cluster. */
  readonly generatorCpuShare: number;
  readonly histogram: HistogramJson;
}

/** What was measured with; two runs can only be compared where it is the same. */
export interface BenchSettings {
  readonly clients: number;
  readonly valueBytes: number;
  /** Calls a second; null: each client makes its next call when the last one is answered. */
  readonly rate: number | null;
  readonly readRatio: number;
}

/** Latencies in milliseconds. */
export interface BenchLatency {
  readonly meanMs: number;
  readonly p50Ms: number;
  readonly p90Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
}

/** A report as data. */
export function toBenchData(report: LoadReport, settings: KvLoadSettings, startedAt: Date): BenchData {
  const { measuredMs, perSecond, latencies, errors, late, processorMs } = report;
  const { mean, p50, p90, p99, p999, max } = latencies.summary();
  return {
    startedAt: startedAt.toISOString(),
    settings: {
      clients: settings.callers,
      valueBytes: settings.valueBytes,
      rate: settings.perSecond ?? null,
      readRatio: settings.readShare,
    },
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
    generatorCpuShare: measuredMs === 0 ? 0 : toThousandths(processorMs / measuredMs),
    histogram: latencies.toJSON(),
  };
}

/** From this share of a processor on the command itself is what limits the figures. */
export const busyShareMin = 0.9;

/** A run for people. */
export function benchText({ settings, throughput, latency, errors, late, generatorCpuShare }: BenchData): string {
  const { p50Ms, p90Ms, p99Ms, p999Ms, maxMs } = latency;
  const percentiles = Object.entries({ p50: p50Ms, p90: p90Ms, p99: p99Ms, 'p99.9': p999Ms, max: maxMs });
  const failed = Object.entries(errors).map(([code, count]) => `${count} ${code}`);
  const facts: [string, string][] = [
    ['LOAD', settingsText(settings)],
    ['THROUGHPUT', `${Math.round(throughput)}/s`],
    ['LATENCY', percentiles.map(([name, ms]) => `${name} ${formatLatency(ms)}`).join('   ')],
    ['ERRORS', failed.join(', ') || 'none'],
  ];
  if (late > 0) facts.push(['LATE', `${counted(late, 'call')} could not begin in time: all clients were waiting`]);
  facts.push(['GENERATOR', `${formatShare(generatorCpuShare)} of a processor`]);
  return factsText(facts);
}

/** `16 clients, values of 256 B, 50% reads, as fast as it goes`. */
export function settingsText({ clients, valueBytes, rate, readRatio }: BenchSettings): string {
  const pace = rate === null ? 'as fast as it goes' : `${rate} calls a second`;
  return `${counted(clients, 'client')}, values of ${formatBytes(valueBytes)}, ${formatShare(readRatio)} reads, ${pace}`;
}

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

/** `data` of `bench compare`. */
export interface BenchComparisonData {
  /** Share by which a figure may be worse. */
  readonly failOver: number;
  /** Whether both runs were made with the same settings; otherwise the comparison says little. */
  readonly sameSettings: boolean;
  readonly results: readonly ComparedFigure[];
}

/** One figure of two runs. */
export interface ComparedFigure {
  readonly name: string;
  readonly before: number;
  readonly after: number;
  /** `after / before`; null where there was nothing before. */
  readonly ratio: number | null;
  /** Whether it is worse by more than is allowed; null of what is rare, as the slowest call, which differs from run to run. */
  readonly worse: boolean | null;
}

/** Holds a run against an earlier one. */
export function compareBenches(before: BenchData, after: BenchData, failOver: number): BenchComparisonData {
  const ratioOf = (a: number, b: number) => (a === 0 ? null : toThousandths(b / a));
  const latency = (name: 'p50Ms' | 'p99Ms' | 'p999Ms' | 'maxMs', isJudged: boolean): ComparedFigure => {
    const [a, b] = [before.latency[name], after.latency[name]];
    return { name, before: a, after: b, ratio: ratioOf(a, b), worse: isJudged ? b > a * (1 + failOver) : null };
  };
  const [a, b] = [before.throughput, after.throughput];
  const [errorsBefore, errorsAfter] = [errorShare(before), errorShare(after)];
  return {
    failOver,
    sameSettings: settingsText(before.settings) === settingsText(after.settings),
    results: [
      { name: 'throughput', before: a, after: b, ratio: ratioOf(a, b), worse: b < a * (1 - failOver) },
      latency('p50Ms', true),
      latency('p99Ms', true),
      latency('p999Ms', false),
      latency('maxMs', false),
      {
        ...{ name: 'errors', before: errorsBefore, after: errorsAfter, ratio: ratioOf(errorsBefore, errorsAfter) },
        worse: errorsAfter > errorsBefore * (1 + failOver),
      },
    ],
  };
}

/** Share of the calls that failed. */
function errorShare({ errors, throughput, measuredMs }: BenchData): number {
  const failed = Object.values(errors).reduce((sum, count) => sum + count, 0);
  return failed === 0 ? 0 : failed / (failed + (throughput * measuredMs) / 1000);
}

/** What the command ends with; undefined where nothing is worse. */
export function regressionError({ results, failOver }: BenchComparisonData): RaftctlError | undefined {
  const worse = results.filter((result) => result.worse);
  if (worse.length === 0) return undefined;
  const names = worse.map(({ name }) => nameText(name)).join(', ');
  return new RaftctlError('E_UNHEALTHY', `worse by more than ${formatShare(failOver)}: ${names}`, {
    facts: worse.map(
      (figure) => `${nameText(figure.name)}: ${valueText(figure, 'before')} -> ${valueText(figure, 'after')}`,
    ),
    hint: 'run both once more, in turns: one run alone may have had a bad moment',
  });
}

/** In which way two runs differ in what they measured; undefined where they do not. */
export function differenceText(before: BenchSettings, after: BenchSettings): string | undefined {
  const [a, b] = [settingsText(before), settingsText(after)];
  return a === b ? undefined : `the runs measured different things: ${a}; and ${b}`;
}

/** Both runs beside each other. */
export function comparisonText({ results }: BenchComparisonData, options: TableOptions): Promise<string> {
  const heads = ['FIGURE', 'BEFORE', 'AFTER', 'RATIO', 'RESULT'].map((head) => ({ head }));
  const rows = results.map((figure) => [
    ...[nameText(figure.name), valueText(figure, 'before'), valueText(figure, 'after')],
    ...[
      figure.ratio === null ? '-' : figure.ratio.toFixed(2),
      figure.worse === null ? '-' : figure.worse ? 'WORSE' : 'ok',
    ],
  ]);
  return renderTable(heads, rows, options);
}

/** `p99Ms` is for programs. */
function nameText(name: string): string {
  return name.replace(/Ms$/, '');
}

function valueText(figure: ComparedFigure, which: 'before' | 'after'): string {
  const value = figure[which];
  if (figure.name === 'throughput') return `${Math.round(value)}/s`;
  return figure.name === 'errors' ? `${(value * 100).toFixed(2)}%` : formatLatency(value);
}
