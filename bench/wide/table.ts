import { markdownTable, short } from '../figures/markdown-table.js';
import { median } from '../figures/median.js';

/** The result of one turn. */
export interface Sample {
  readonly figure: number;
  readonly failedCalls: number;
}

export interface RowTitle {
  readonly name: string;
  /** With `/s` more is better; with any other, less. */
  readonly unit: string;
  /** Whether the row counts for the geometric mean. */
  readonly inMean?: boolean | undefined;
}

/** The turns of one system in a row. A failure ends them. */
export interface Side {
  readonly samples: Sample[];
  failure?: string;
}

export interface RowResult extends RowTitle {
  readonly ours: Side;
  /** Undefined if the opponent has no counterpart. */
  readonly theirs: Side | undefined;
}

/** One ratio for each round, above 1 if we are better. None if a side has failed or is missing. */
export function ratiosOf({ unit, ours, theirs }: RowResult): number[] {
  if (theirs === undefined || ours.failure !== undefined || theirs.failure !== undefined) return [];
  return ours.samples.map(({ figure }, round) => {
    const other = theirs.samples[round]?.figure ?? Number.NaN;
    return unit === '/s' ? figure / other : other / figure;
  });
}

/** The table, the summary, and a line for each failure. */
export function report(results: readonly RowResult[], opponent: string): string {
  const table = markdownTable(['row', 'raftctl', opponent, 'unit', 'ratio', 'range'], results.map(cellsOf));
  const notes = results.flatMap(({ name, ours, theirs }) => [
    ...notesOf(ours).map((note) => `${name}: raftctl: ${note}`),
    ...notesOf(theirs).map((note) => `${name}: ${opponent}: ${note}`),
  ]);
  return [table, ...summary(results.filter(({ inMean }) => inMean)), ...notes, ''].join('\n');
}

function cellsOf(result: RowResult): string[] {
  const figureOf = (side: Side | undefined) => {
    if (side === undefined) return '-';
    return side.failure === undefined ? short(median(side.samples.map(({ figure }) => figure))) : 'FAILED';
  };
  const ratios = ratiosOf(result);
  const range = `${Math.min(...ratios).toFixed(2)}-${Math.max(...ratios).toFixed(2)}`;
  const compared = ratios.length === 0 ? ['-', '-'] : [median(ratios).toFixed(2), range];
  return [result.name, figureOf(result.ours), figureOf(result.theirs), result.unit, ...compared];
}

function summary(results: readonly RowResult[]): string[] {
  if (results.length === 0) return [];
  const rows = `the ${results.length} rows of the Go client without commands`;
  const failed = results.filter((result) => ratiosOf(result).length === 0).length;
  // A mean of the remaining rows would reward a failure.
  if (failed > 0) return [`No geometric mean: ${failed} of ${rows} failed.`];
  const ratios = results.map((result) => median(ratiosOf(result)));
  const mean = Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length);
  const worst = Math.min(...ratios);
  return [
    `Geometric mean of ${rows}: ${mean.toFixed(2)}`,
    `The worst of them: ${worst.toFixed(2)} (${results[ratios.indexOf(worst)]?.name})`,
  ];
}

function notesOf(side: Side | undefined): string[] {
  if (side?.failure !== undefined) return [side.failure];
  const failedCalls = side?.samples.reduce((sum, sample) => sum + sample.failedCalls, 0) ?? 0;
  return failedCalls === 0 ? [] : [`${failedCalls} calls failed, and do not count`];
}
