import { setTimeout as pause } from 'node:timers/promises';
import { MISSED_PING_MS } from '../../base/limits.js';
import { type NamedNode, withNames } from '../../base/node-names.js';
import type { ClusterView } from '../../client/index.js';
import { statusesOf } from '../../diagnosis/cluster-data.js';
import { situationOf } from '../../diagnosis/configuration.js';
import { votes } from '../../diagnosis/finding.js';
import { uncertainElectionText, verdictText, type WhatIfData } from '../../diagnosis/what-if.js';
import { describeCuts } from '../../planning/members/words.js';
import { escapeControl, type Style } from '../terminal/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../terminal/table.js';

/** The assumption, a row for each phase, the matrix, and the verdict. */
export async function whatIfText(
  data: WhatIfData,
  options: TableOptions & { style: Style; exitCode: number; seenAt: Date; nodes?: readonly NamedNode[] },
) {
  const { style, exitCode, seenAt, width = usualWidth, nodes: named = [] } = options;
  const readable = (text: string) => withNames(text, named);
  const table = (heads: string[], rows: string[][]) =>
    renderTable(
      heads,
      wrapLastColumn(
        heads,
        rows.map((row) => row.map(readable)),
        width - 2,
      ),
      { ...options, indent: '  ' },
    );
  const yesNo = (value: boolean) => (value ? 'yes' : 'NO');
  const phases = data.phases.map(({ name, sets, writes, election, tolerates, minimalCuts: cuts }) => [
    name,
    sets.map(({ size, needed }) => `${needed}/${size}`).join(' and '),
    sets.map(({ live }) => live).join(' and '),
    yesNo(writes),
    yesNo(election),
    String(tolerates ?? '-'),
    describeCuts(cuts) || '-',
  ]);
  const matrix = data.matrix.map(({ failures, writes, tolerates, losses }) => {
    const nodes = losses.map((ids) => ids.join('+')).join(', ');
    return [failures === 1 ? 'one' : 'two', yesNo(writes), String(tolerates ?? '-'), nodes];
  });
  const elections = data.phases.filter(({ writes, keepsLeader }) => writes && !keepsLeader);
  const winners = [...new Set(elections.flatMap(({ mayWin }) => mayWin))].sort((a, b) => a - b);
  const paint = data.verdict === 'safe' ? String : data.tolerates === null ? style.red : style.yellow;
  const assumed = escapeControl(readable(data.assume.join('; ')) || 'nothing');
  return [
    fitSentence(`ASSUME ${assumed}; everything else as seen at ${seenAt.toTimeString().slice(0, 8)}`, width, '       '),
    await table(['', 'QUORUM', 'LIVE', 'WRITES', 'ELECTION', 'TOLERATES', 'STOPS IF LOST'], phases),
    ...(matrix.length > 0 ? ['', await table(['LOSS', 'WRITES', 'TOLERATES', 'OF'], matrix)] : []),
    ...(winners.length > 0 ? [`There is an election first; ${readable(winners.join(' or '))} may win it.`] : []),
    ...(data.phases.some(({ election, writes }) => election && !writes) ? [uncertainElectionText] : []),
    `${paint(verdictText(data))} — exit ${exitCode}`,
  ].join('\n');
}

/** Continues a long last cell in further rows. */
function wrapLastColumn(heads: string[], rows: string[][], width: number): string[][] {
  const widths = heads.slice(0, -1).map((_, at) => Math.max(...[heads, ...rows].map((row) => row[at]?.length ?? 0)));
  const left = widths.reduce((rest, used) => rest - used - 2, width);
  return rows.flatMap((row) => {
    const lines = fitSentence(row.at(-1) ?? '', Math.max(left, heads.at(-1)?.length ?? 0), '').split('\n');
    return lines.map((line, at) => [...row.slice(0, -1).map((cell) => (at === 0 ? cell : '')), line]);
  });
}

const pollMs = 100;

/** Takes views until each voter has been heard since the start, or has missed a ping. */
export async function confirmedView(getView: () => Promise<ClusterView>): Promise<ClusterView> {
  const startMs = performance.now();
  for (;;) {
    const waitedMs = performance.now() - startMs;
    const view = await getView();
    if (waitedMs >= MISSED_PING_MS || longestSilenceMs(view) <= waitedMs) return view;
    await pause(pollMs);
  }
}

/** The longest time since the last message between the leader and a live voter. */
function longestSilenceMs(view: ClusterView): number {
  const { live, leader } = situationOf(view);
  const counts = (id: number) => live.has(id) && votes(id, view);
  const links = statusesOf(view)
    .filter(({ id }) => counts(id))
    .flatMap((node) => node.links.filter(({ id }) => counts(id) && [id, node.id].includes(leader)));
  return Math.max(0, ...links.map(({ lastSeenMs = 0 }) => lastSeenMs));
}
