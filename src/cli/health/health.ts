import { formatTime } from '../../base/units.js';
import { formatBytes } from '../../base/words.js';
import { cannotTellText } from '../../diagnosis/cluster-rules.js';
import type { HealthData } from '../../diagnosis/health.js';
import { escapeControl, type Style } from '../../output/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../../output/table.js';
import { notCheckedRemark, notCheckedText } from './not-checked.js';

/** The checks as a table, followed by the verdict. */
export async function healthText(
  data: HealthData,
  wide: boolean,
  style: Style,
  options: TableOptions,
  isUncertain = false,
) {
  const { checks, verdict } = data;
  const heads = ['CHECK', 'STATUS', 'MESSAGE', ...(wide ? ['SINCE', 'OBSERVED', 'THRESHOLD', 'CODE'] : [])];
  const width = wide ? undefined : options.width && options.width - 'configuration  unknown  '.length;
  const rows = checks.flatMap(({ id, status, message, since, value, threshold, code }) => {
    const figures = [value, threshold].map((n) => (id === 'storage' && n ? formatBytes(Number(n)) : String(n ?? '-')));
    const [first = '', ...more] = fitSentence(escapeControl(message), width, '').split('\n');
    const row = [id, status === 'fail' ? 'FAIL' : status, first, formatTime(since ?? '-'), ...figures, code ?? '-'];
    return [row, ...more.map((line) => ['', '', line])];
  });
  const color = { healthy: style.bold, degraded: style.yellow, unavailable: style.red }[verdict];
  const skipped = notCheckedText(data.notChecked, options.width ?? usualWidth);
  const last =
    color(isUncertain ? cannotTellText : verdict) + (verdict === 'healthy' ? notCheckedRemark(data.notChecked) : '');
  return [await renderTable(heads, rows, options), skipped, last].filter(Boolean).join('\n\n');
}
