import { RaftctlError } from '../../base/errors.js';
import { formatLatency, orUnknown } from '../../base/units.js';
import { formatBytes } from '../../base/words.js';
import { escapeControl, type Style } from '../../output/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../../output/table.js';

const formats = {
  ms: formatLatency,
  bytes: formatBytes,
  'per-second': (rate: number) => `${Math.round(rate)}/s`,
  count: String,
};

/** One row in the result of a `check` command. */
export interface CheckResult {
  readonly name: string;
  /** Null if it could not be measured. */
  readonly value: number | string | null;
  readonly unit: keyof typeof formats | null;
  readonly limit: number | null;
  readonly bound: 'most' | 'least' | null;
  readonly pass: boolean;
  /** A problem that need not fail the check. */
  readonly warning: string | null;
  /** What to do, if it warns or does not pass. */
  readonly advice: string | null;
}

/** Compares a number with its limit, if it has one. A missing number fails any limit. */
export function judge(
  name: string,
  measured: number | undefined,
  unit: keyof typeof formats,
  { most, least, advice = null }: { most?: number; least?: number; advice?: string | null } = {},
): CheckResult {
  const limit = most ?? least ?? null;
  const bound = limit === null ? null : most === undefined ? 'least' : 'most';
  const pass = limit === null || (measured !== undefined && (bound === 'most' ? measured <= limit : measured >= limit));
  const value = measured === undefined ? null : toThousandths(measured);
  return { name, value, unit, limit, bound, pass, warning: null, advice: pass ? null : advice };
}

/** A result that is not a number. It passes if there is no advice. */
export function judgeWord(name: string, value: string, advice: string | null): CheckResult {
  return { name, value, unit: null, limit: null, bound: null, pass: advice === null, warning: null, advice };
}

/** Rounds to three decimals. */
export function toThousandths(value: number): number {
  return Math.round(value * 1000) / 1000;
}

/** The error to exit with, unless all results pass. */
export function checkError(message: string, results: readonly CheckResult[]): RaftctlError | undefined {
  const facts = results
    .filter(({ pass }) => !pass)
    .map((result) => `${result.name}: ${valueText(result)}${result.bound ? `, must be ${limitText(result)}` : ''}`);
  const hint = adviceOf(results).join('; ');
  return facts.length === 0 ? undefined : new RaftctlError('E_UNHEALTHY', message, { facts, ...(hint && { hint }) });
}

/** The results as a table, followed by the verdict: an error with advice, or a sentence for success. */
export async function checkText(
  results: readonly CheckResult[],
  verdict: Error | string,
  style: Style,
  options: TableOptions,
) {
  const rows = results.map((result) => {
    const isJudged = result.limit !== null || result.unit === null;
    const word = result.pass ? (result.warning ? 'warn' : 'ok') : 'FAIL';
    return [result.name, valueText(result), limitText(result), isJudged ? word : '-'];
  });
  const problemLine = (text: string, pass: boolean) =>
    `${pass ? style.yellow('warn:') : style.red('FAIL:')} ${escapeControl(text)}`;
  const lines = [
    verdict instanceof Error ? problemLine(verdict.message, false) : `${style.bold('ok:')} ${verdict}`,
    ...results.flatMap(({ warning, pass }) => (warning ? problemLine(warning, pass) : [])),
    ...adviceOf(results).map((advice) => `  do: ${escapeControl(advice)}`),
  ];
  const table = await renderTable(['CHECK', 'MEASURED', 'LIMIT', 'RESULT'], rows, options);
  return [table, '', ...lines.map((line) => fitSentence(line, options.width ?? usualWidth, '      '))].join('\n');
}

function adviceOf(results: readonly CheckResult[]): string[] {
  return [...new Set(results.flatMap(({ advice }) => advice ?? []))];
}

function valueText({ value, unit }: CheckResult): string {
  return typeof value === 'string' ? value : orUnknown(value, formats[unit ?? 'count']);
}

function limitText({ limit, bound, unit }: CheckResult): string {
  return limit === null ? '-' : `${bound === 'most' ? '<=' : '>='} ${formats[unit ?? 'count'](limit)}`;
}
