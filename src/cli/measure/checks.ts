import { setTimeout as pause } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import type { ClusterView, NodeView } from '../../client/index.js';
import { setOf, toConfigData } from '../cluster/configuration.js';
import { escapeControl, type Style } from '../terminal/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../terminal/table.js';
import { formatBytes, formatLatency } from '../terminal/units.js';

/** What a value is counted in. */
export type CheckUnit = 'ms' | 'bytes' | 'per-second' | 'count';

/** One thing that was measured, and what it is held against. */
export interface CheckResult {
  readonly name: string;
  /** Null where it could not be measured. */
  readonly value: number | string | null;
  readonly unit: CheckUnit | null;
  /** The most that `value` may be, or the least; null where it is shown for itself. */
  readonly limit: number | null;
  readonly bound: 'most' | 'least' | null;
  readonly pass: boolean;
  /** What to do where it does not pass. */
  readonly advice: string | null;
}

/** A measured number and its limit, if it has one. */
export interface Measured {
  readonly name: string;
  /** Undefined where it could not be measured: that does not pass where there is a limit. */
  readonly value: number | undefined;
  readonly unit: CheckUnit;
  readonly most?: number;
  readonly least?: number;
  readonly advice?: string;
}

/** Holds a measured number against its limit. */
export function judge({ name, value, unit, most, least, advice }: Measured): CheckResult {
  const tooMuch = most !== undefined && !(value !== undefined && value <= most);
  const tooLittle = least !== undefined && !(value !== undefined && value >= least);
  const pass = !tooMuch && !tooLittle;
  return {
    ...{ name, value: value === undefined ? null : toThousandths(value), unit, pass },
    limit: most ?? least ?? null,
    bound: most === undefined ? (least === undefined ? null : 'least') : 'most',
    advice: pass ? null : (advice ?? null),
  };
}

/** Judges what is no number. @param advice what to do about it; null where it is good */
export function judgeWord(name: string, value: string, advice: string | null): CheckResult {
  return { name, value, unit: null, limit: null, bound: null, pass: advice === null, advice };
}

/** A measured number without the digits that say nothing. */
export function toThousandths(value: number): number {
  return Math.round(value * 1000) / 1000;
}

/** What a check ends with; undefined where everything passes. @param message what it means that something does not */
export function checkError(message: string, results: readonly CheckResult[]): RaftctlError | undefined {
  const failed = results.filter(({ pass }) => !pass);
  if (failed.length === 0) return undefined;
  const hints = [...new Set(failed.flatMap(({ advice }) => advice ?? []))];
  return new RaftctlError('E_UNHEALTHY', message, {
    facts: failed.map((result) => `${result.name}: ${valueText(result)}${boundText(result)}`),
    ...(hints.length === 0 ? {} : { hint: hints.join('; ') }),
  });
}

/** The results as a table, and below it the verdict. */
export async function checkText(
  results: readonly CheckResult[],
  verdict: Verdict,
  style: Style,
  options: TableOptions,
): Promise<string> {
  const heads = ['CHECK', 'MEASURED', 'LIMIT', 'RESULT'].map((head) => ({ head }));
  const rows = results.map((result) => {
    const { name, unit, limit, pass } = result;
    return [name, valueText(result), limitText(result), pass ? (limit === null && unit !== null ? '-' : 'ok') : 'FAIL'];
  });
  return `${await renderTable(heads, rows, options)}\n\n${verdictText(results, verdict, style, options.width)}`;
}

/** What a check comes to. */
export interface Verdict {
  /** What is to be said where everything passes. */
  readonly good: string;
  readonly error: RaftctlError | undefined;
}

/** One sentence, and where something does not pass another one on what to do about each. */
export function verdictText(
  results: readonly CheckResult[],
  { good, error }: Verdict,
  style: Style,
  width: number = usualWidth,
): string {
  if (error === undefined) return fitSentence(`${style.bold('ok:')} ${good}`, width, '    ');
  const advices = new Set(results.flatMap(({ advice }) => advice ?? []));
  return [
    fitSentence(`${style.red('FAIL:')} ${escapeControl(error.message)}`, width, '      '),
    ...[...advices].map((advice) => fitSentence(`  do: ${escapeControl(advice)}`, width, '      ')),
  ].join('\n');
}

function valueText({ value, unit }: CheckResult): string {
  if (value === null) return '?';
  return typeof value === 'string' ? value : amountText(value, unit);
}

function limitText({ limit, bound, unit }: CheckResult): string {
  if (limit === null) return '-';
  return `${bound === 'most' ? '<=' : '>='} ${amountText(limit, unit)}`;
}

function boundText(result: CheckResult): string {
  if (result.limit === null) return '';
  return `, the ${result.bound} is ${amountText(result.limit, result.unit)}`;
}

function amountText(amount: number, unit: CheckUnit | null): string {
  switch (unit) {
    case 'ms':
      return formatLatency(amount);
    case 'bytes':
      return formatBytes(amount);
    case 'per-second':
      return `${Math.round(amount)}/s`;
    default:
      return String(amount);
  }
}

/** Time between two looks. */
const pauseMs = 50;
/** So many looks are taken at the least: one may be an accident. */
const looksMin = 3;

/** Looks at the whole cluster again and again for so long. The first look is not among the answers: it is the one that dials. */
export async function lookRepeatedly(look: () => Promise<ClusterView>, durationMs: number): Promise<ClusterView[]> {
  await look();
  const views: ClusterView[] = [];
  const untilMs = performance.now() + durationMs;
  while (performance.now() < untilMs || views.length < looksMin) {
    views.push(await look());
    await pause(pauseMs);
  }
  return views;
}

/** Nodes that belong to the configuration, without others that answered. */
export function membersIn({ nodes, configIndex, confState }: ClusterView): readonly NodeView[] {
  const config = toConfigData(configIndex, confState);
  return nodes.filter(({ id }) => setOf(id, config) !== '-');
}

/** The one in the middle; undefined of none. */
export function medianOf(values: readonly number[]): number | undefined {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)];
}
