import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import type { AbortOutcome, ChangeRecord, Client, GetChangeResponse } from '../../client/index.js';
import { escapeControl } from '../terminal/style.js';
import { fitSentence, renderTable, type TableOptions } from '../terminal/table.js';
import { formatDuration } from '../terminal/units.js';
import {
  type ChangeRecordData,
  type ChangeStatusData,
  endOf,
  stillRunning,
  toChangeStatusData,
  toRecordData,
} from './change-data.js';
import { catchUpNumbers, quorumText, setsText } from './change-progress.js';

/** One look at a change. */
export interface ChangeLook {
  readonly data: ChangeStatusData;
  /** With what a command ends that asked how it stands; undefined where it was carried out. */
  readonly end: RaftctlError | undefined;
}

/** Looks at a change; an empty id stands for the one that runs, or else the last one. @throws RaftctlError E_NOT_FOUND */
export async function lookAtChange(client: Client, id: string): Promise<ChangeLook> {
  const answer = await client.changes.get(id);
  const change = requireChange(answer, id);
  return {
    data: toChangeStatusData(change, answer),
    end: answer.stuck ? stuckError(change, answer) : endOf(change),
  };
}

/** A change as the cluster remembers it; an empty id stands for the one that runs, or else the last one. @throws RaftctlError E_NOT_FOUND */
export async function rememberedChange(client: Client, id: string): Promise<ChangeRecord> {
  return requireChange(await client.changes.get(id), id);
}

function requireChange({ change }: GetChangeResponse, id: string): ChangeRecord {
  if (change !== undefined) return change;
  throw new RaftctlError('E_NOT_FOUND', id === '' ? 'there was no change yet' : `no node remembers a change ${id}`);
}

/** The change waits for nodes that are not there. */
function stuckError(
  { id, abortRequested }: ChangeRecord,
  { quorums, abortObstacle, advice }: GetChangeResponse,
): RaftctlError {
  const missing = [...new Set(quorums.flatMap((set) => set.missing))].sort((a, b) => a - b);
  const whom = missing.length === 0 ? 'nodes that are not there' : missing.map((missed) => `n${missed}`).join(', ');
  return new RaftctlError('E_CHANGE_STUCK', `change ${id} is stuck: it waits for ${whom}`, {
    facts: [
      ...advice,
      ...(abortRequested || abortObstacle === '' ? [] : [`it cannot be taken back now: ${abortObstacle}`]),
    ],
  });
}

/** A change for people: what it is, how far it is, who has acknowledged what, what helps. */
export function changeStatusText(data: ChangeStatusData, now: Date, width: number | undefined): string {
  const { id, text, abortRequested, fromLeader, advice, canAbort, abortObstacle, result } = data;
  const running = result === 'running';
  const lines = [
    `change ${id === '' ? '-' : escapeControl(id)}   ${standing(data, now)}`,
    `  ${setsText(data.from, data.to)}   against config @${data.configIndexBefore}`,
    `  ${asked(data)}`,
  ];
  if (text !== '') lines.push(`  ${escapeControl(text)}`);
  if (abortRequested && running) lines.push(`  to be taken back${because(data.abortReason)}`);
  lines.push(...data.quorums.map((set) => `  ${quorumText(set)}`));
  lines.push(...data.catchUp.map((node) => `  n${node.id}  ${node.state}  ${catchUpNumbers(node)}`));
  if (running && !fromLeader) lines.push('  no leader answers: who has acknowledged what is not known');
  lines.push(...advice.map((sentence) => `  do: ${escapeControl(sentence)}`));
  if (running && !canAbort && !abortRequested && abortObstacle !== null)
    lines.push(`  cannot be taken back now: ${escapeControl(abortObstacle)}`);
  return lines.map((line) => fitSentence(line, width, '      ')).join('\n');
}

/** Changes as a table, newest first. */
export function changeListText(
  changes: readonly ChangeRecordData[],
  now: Date,
  wide: boolean,
  options: TableOptions,
): Promise<string> {
  const heads = ['ID', 'STARTED', 'BY', 'FROM', 'TO', 'PHASE', 'AGE', 'RESULT'];
  const columns = [...heads, ...(wide ? ['REASON', 'CONFIG-INDEX'] : [])].map((head) =>
    head === 'BY' || head === 'PHASE' ? { head, optional: true as const } : { head },
  );
  const rows = changes.map((change) => [
    change.id,
    change.startedAt.slice(0, 16).replace('T', ' '),
    change.by ?? '-',
    shortSets(change.from),
    shortSets(change.to),
    change.phase,
    age(change.startedAt, now),
    change.result,
    ...(wide ? [change.reason ?? '-', change.configIndexAfter === null ? '-' : `@${change.configIndexAfter}`] : []),
  ]);
  return renderTable(columns, rows, options);
}

function shortSets({ voters, learners }: ChangeRecordData['from']): string {
  return `${voters.join(',')}${learners.length === 0 ? '' : ` +${learners.join(',')}`}`;
}

function standing(
  { result, phase, stuck, stillMs, startedAt, endedAt, configIndexAfter }: ChangeStatusData,
  now: Date,
) {
  if (result === 'running') {
    const since = `${phase} for ${age(startedAt, now)}`;
    return stuck ? `${since}: stuck, nothing moved for ${formatDuration(stillMs)}` : since;
  }
  const at = configIndexAfter === null ? '' : ` @${configIndexAfter}`;
  const took = endedAt === null ? '' : ` after ${formatDuration(Date.parse(endedAt) - Date.parse(startedAt))}`;
  return `${result}${at}${took}`;
}

function asked({ by, reason, startedAt }: ChangeRecordData): string {
  return `asked for ${startedAt.replace(/\.\d+Z$/, 'Z')} by ${escapeControl(by ?? 'somebody')}${because(reason)}`;
}

function because(reason: string | null): string {
  return reason === null ? '' : `: ${escapeControl(reason)}`;
}

function age(startedAt: string, now: Date): string {
  return formatDuration(Math.max(0, now.getTime() - Date.parse(startedAt)));
}

/** How long a look may be old: no node tells of a change without a leader. */
const lookAgainMs = 500;

/** Looks at a change again and again, until it has ended. Where no node answers for a moment it goes on looking. */
export async function* looks(client: Client, id: string): AsyncGenerator<ChangeLook> {
  for (;;) {
    try {
      const look = await lookAtChange(client, id);
      yield look;
      if (look.data.endedAt !== null) return;
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError) || !thrown.retryable) throw thrown;
    }
    await sleep(lookAgainMs);
  }
}

/** What somebody who takes a change back waits for. */
export interface AbortWish {
  readonly id: string;
  readonly reason: string;
  readonly by: string;
  readonly wait: boolean;
  readonly waitTimeoutMs: number;
  /** How long an election may take, in milliseconds, before nobody leading counts as being stuck. */
  readonly timeoutMs: number;
}

/** What became of the wish. */
export interface AbortResult {
  readonly data: ChangeStatusData & { readonly notedBy: readonly number[] };
  /** Undefined where the change was taken back. */
  readonly error: RaftctlError | undefined;
}

/**
 * Takes a change back, and stays until it is, or cannot be now: a joint configuration is left, forwards or back, by both of its majorities.
 * @throws RaftctlError E_NOT_FOUND, E_CONFLICT where the change has ended
 */
export async function abortChange(client: Client, wish: AbortWish, say: (line: string) => void): Promise<AbortResult> {
  const { data: before } = await lookAtChange(client, wish.id);
  const outcome = await client.changes.abort({ id: before.id, reason: wish.reason, by: wish.by });
  // A joint configuration that no change carries on is rolled back by now, and nothing is remembered of it.
  if (before.id === '' && outcome.notedBy.length === 0) {
    const record = toRecordData(requireRecord(outcome.change));
    return { data: { ...before, ...record, quorums: [], advice: [], notedBy: [] }, error: undefined };
  }
  const look = outcome.notedBy.length > 0 ? undefined : await settled(client, before.id, wish, say);
  const { data } = look ?? (await lookAtChange(client, before.id));
  return { data: { ...data, notedBy: outcome.notedBy }, error: errorOf(data, outcome, look) };
}

function requireRecord(change: ChangeRecord | undefined): ChangeRecord {
  if (change !== undefined) return change;
  throw new RaftctlError('E_NOT_FOUND', 'no change of the members is running', { hint: 'raftctl status' });
}

/** What a leader says to be stuck for less may be about to move. */
const stuckMs = 3000;

/** Looks until the change has ended, is stuck, or the time is over. */
async function settled(
  client: Client,
  id: string,
  { wait, waitTimeoutMs, timeoutMs }: AbortWish,
  say: (line: string) => void,
): Promise<ChangeLook | undefined> {
  const deadlineMs = performance.now() + (wait ? waitTimeoutMs : 0);
  let told = '';
  let ledMs = performance.now();
  for await (const look of looks(client, id)) {
    const { endedAt, stuck, stillMs, text, fromLeader } = look.data;
    if (fromLeader) ledMs = performance.now();
    const isStuck = stuck && (fromLeader ? stillMs >= stuckMs : performance.now() - ledMs >= timeoutMs);
    if (endedAt !== null || isStuck || performance.now() >= deadlineMs) return look;
    if (text !== told) say(`  ${look.data.phase}  ${text}`);
    told = text;
  }
  return undefined;
}

function errorOf(data: ChangeStatusData, { notedBy }: AbortOutcome, look: ChangeLook | undefined) {
  if (data.result === 'aborted') return undefined;
  const facts = [
    ...(data.abortRequested || data.abortObstacle === null
      ? []
      : [`it cannot be taken back now: ${data.abortObstacle}`]),
    ...data.advice,
  ];
  if (notedBy.length > 0) {
    const whom = notedBy.map((id) => `n${id}`).join(', ');
    return new RaftctlError(
      'E_PENDING',
      `there is no leader: ${whom} will take change ${data.id} back once one of them leads`,
      {
        facts,
        changed: 'unknown',
        hint: 'raftctl member change status --watch',
      },
    );
  }
  if (data.result === 'done') {
    return new RaftctlError('E_CONFLICT', `change ${data.id} was carried out before it could be taken back`, {
      changed: 'yes',
      hint: `raftctl member change revert ${data.id}`,
    });
  }
  return look?.end ?? stillRunning(data.id, data.phase);
}
