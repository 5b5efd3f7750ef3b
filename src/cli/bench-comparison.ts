import { RaftctlError } from '../base/errors.js';
import { type BenchData, type BenchSettings, settingsText } from './measure/bench.js';
import { toThousandths } from './measure/checks.js';
import { renderTable, type TableOptions } from './terminal/table.js';
import { formatLatency, formatShare } from './terminal/units.js';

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
