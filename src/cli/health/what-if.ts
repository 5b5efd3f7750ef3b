import { RaftctlError, usageError } from '../../base/errors.js';
import { compareIds, type MemberId, memberWord } from '../../base/member-id.js';
import type { SavedPlan } from '../../diagnosis/assumption.js';
import { uncertainElectionText, verdictText, type WhatIfData } from '../../diagnosis/what-if.js';
import { resolveMembers } from '../../input/member-names.js';
import { findDuplicate } from '../../input/values.js';
import type { Member, Observation } from '../../model/observation.js';
import { escapeControl, type Style } from '../../output/style.js';
import { fitSentence, renderTable, type TableOptions, usualWidth } from '../../output/table.js';
import { describeCuts } from '../../planning/members/words.js';

/**
 * The ids for the words of `--down` and `--partition`. A member that a plan adds can be named too.
 * @throws RaftctlError E_NOT_FOUND, E_USAGE, with the flag in the message
 */
export function resolveFailures(
  down: readonly string[],
  groups: readonly (readonly string[])[],
  { members }: Observation,
  during: SavedPlan | undefined,
) {
  const planned = new Set(during?.phases.flatMap(({ sets }) => sets.flat()));
  const added = [...planned].filter((id) => members.every((member) => member.id !== id));
  const resolve = (flag: string, words: readonly string[]) => {
    try {
      return resolveMembers(words, [...members, ...added.map((id) => ({ id, name: '' }))]);
    } catch (thrown) {
      throw thrown instanceof RaftctlError
        ? new RaftctlError(thrown.code, `${flag}: ${thrown.message}`, thrown)
        : thrown;
    }
  };
  const partition = groups.map((group) => resolve('--partition', group));
  const twice = findDuplicate(partition.flat());
  if (twice !== undefined) {
    throw usageError(`--partition: "${groups.join('/')}" has ${twice} on two sides`, 'give each node once');
  }
  return { down: resolve('--down', down), partition };
}

/** The assumption, a row for each phase, the matrix, and the verdict. */
export async function whatIfText(
  data: WhatIfData,
  options: TableOptions & { style: Style; exitCode: number; seenAt: Date; nodes?: readonly Member[] },
) {
  const { style, exitCode, seenAt, width = usualWidth, nodes: named = [] } = options;
  const words = (ids: readonly MemberId[]) => ids.map((id) => memberWord(id, named));
  const table = (heads: string[], rows: string[][]) =>
    renderTable(heads, wrapLastColumn(heads, rows, width - 2), { ...options, indent: '  ' });
  const yesNo = (value: boolean) => (value ? 'yes' : 'NO');
  const phases = data.phases.map(({ name, sets, writes, election, tolerates, minimalCuts: cuts }) => [
    name,
    sets.map(({ size, needed }) => `${needed}/${size}`).join(' and '),
    sets.map(({ live }) => live).join(' and '),
    yesNo(writes),
    yesNo(election),
    String(tolerates ?? '-'),
    describeCuts(cuts.map(words)) || '-',
  ]);
  const matrix = data.matrix.map(({ failures, writes, tolerates, losses }) => {
    const nodes = losses.map((ids) => words(ids).join('+')).join(', ');
    return [failures === 1 ? 'one' : 'two', yesNo(writes), String(tolerates ?? '-'), nodes];
  });
  const elections = data.phases.filter(({ writes, keepsLeader }) => writes && !keepsLeader);
  const winners = [...new Set(elections.flatMap(({ mayWin }) => mayWin))].sort(compareIds);
  const paint = data.verdict === 'safe' ? String : data.tolerates === null ? style.red : style.yellow;
  const assumed = escapeControl(data.assume.join('; ') || 'nothing');
  return [
    fitSentence(`ASSUME ${assumed}; everything else as seen at ${seenAt.toTimeString().slice(0, 8)}`, width, '       '),
    await table(['', 'QUORUM', 'LIVE', 'WRITES', 'ELECTION', 'TOLERATES', 'STOPS IF LOST'], phases),
    ...(matrix.length > 0 ? ['', await table(['LOSS', 'WRITES', 'TOLERATES', 'OF'], matrix)] : []),
    ...(winners.length > 0
      ? [`There is an election first; ${escapeControl(words(winners).join(' or '))} may win it.`]
      : []),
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
