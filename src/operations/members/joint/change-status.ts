import { setTimeout as sleep } from 'node:timers/promises';
import { optional, RaftctlError, rethrowAfterChanges } from '../../../base/errors.js';
import { isLinkAlive } from '../../../base/limits.js';
import { formatDuration, nameIn } from '../../../base/words.js';
import type { ChangeRecord, Client } from '../../../client/index.js';
import { findLeader } from '../../../client/leadership.js';
import { abortChange, getChange, getChangeFromLeader } from '../../../client/member-changes.js';
import { escapeControl } from '../../../output/style.js';
import { fitSentence, renderTable, type TableOptions } from '../../../output/table.js';
import { nodeName } from '../../../planning/members/words.js';
import { localUser } from '../local-user.js';
import {
  type ChangeRecordData,
  type ChangeStatusData,
  endOf,
  toChangeStatusData,
  toRecordData,
} from './change-data.js';
import { catchUpNumbers, quorumText, setsText } from './change-progress.js';

/**
 * Fetches a change. An empty id means the running change, or else the last one.
 * @returns the record, its status, and in `end` the error to exit with unless the change is done
 * @throws RaftctlError E_NOT_FOUND
 */
export async function fetchChange(client: Client, id: string) {
  const answer = await askForChange(client, id);
  const record = answer.change;
  if (record === undefined) {
    throw new RaftctlError(
      'E_NOT_FOUND',
      id === '' ? 'there was no membership change yet' : `no node remembers a change ${id}`,
    );
  }
  const data = toChangeStatusData(record, answer);
  return { record, data, end: data.stuck ? stuckError(record, data) : endOf(record) };
}

/** Any node can show a change. Only the leader can say that it does not exist, or that no later one is running. */
async function askForChange({ context }: Client, id: string) {
  try {
    const answer = await getChange(context, id);
    if (id !== '' || answer.fromLeader || answer.change?.endedMs === 0) return answer;
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError) || thrown.code !== 'E_NOT_FOUND') throw thrown;
  }
  return getChangeFromLeader(context, id);
}

function stuckError(record: ChangeRecord, data: ChangeStatusData): RaftctlError {
  const missing = [...new Set(data.quorums.flatMap((set) => set.missing))].sort((a, b) => a - b);
  const behind = data.catchUp.filter(({ required, ready }) => required && !ready).map(({ id }) => id);
  // A dead voter does not hold up a change as long as its set has a majority.
  const hasQuorum = data.quorums.every((set) => set.voters.length - set.missing.length >= set.needed);
  const nodes = (hasQuorum ? behind : missing).map((id) => nodeName(record, id)).join(', ');
  const cause = nodes === '' ? '' : `: it waits for ${nodes}`;
  const facts = [...data.advice, ...abortObstacleFacts(data)];
  // If this region is cut off, the change may have ended long ago.
  const verdict = data.fromLeader ? 'is stuck' : 'seems stuck from here';
  return new RaftctlError('E_CHANGE_STUCK', `change ${data.id} ${verdict}${cause}`, { facts });
}

function abortObstacleFacts({ abortRequested, abortObstacle }: ChangeStatusData): string[] {
  return abortRequested || abortObstacle === null ? [] : [`it cannot be aborted now: ${abortObstacle}`];
}

/** Keeps a stuck change waiting, because a failed promotion would end it. @throws RaftctlError E_REFUSED */
export async function refuseStuckPromotion(client: Client, id: string): Promise<void> {
  const { stuck, advice } = await getChangeFromLeader(client.context, id);
  if (!stuck) return;
  throw new RaftctlError('E_REFUSED', `change ${id} cannot promote its learners now, and keeps waiting`, {
    facts: advice,
    hint: 'fix the cause and run the command again, or add --promote-when ready to wait for that',
  });
}

/** A warning for each voter that does not answer the leader. Empty if no leader answers. */
export async function silentVoterWarnings(client: Client) {
  const { links = [], members = [], confState } = (await optional(findLeader(client.context)))?.status ?? {};
  const effect = 'so the cluster tolerates fewer failures; see raftctl status';
  return links
    .filter((link) => confState?.voters.includes(link.id) && !isLinkAlive(link))
    .map(({ id }) => {
      const message = `voter ${nameIn(members, id)} does not answer the leader, ${effect}`;
      return { code: 'W_UNREACHABLE' as const, message, nodes: [id] };
    });
}

/** Shows a change: its target, its phase, the acknowledgements, and advice. */
export function changeStatusOutput(data: ChangeStatusData, width: number | undefined) {
  const { id, text, abortRequested, fromLeader, advice, canAbort, abortObstacle, result } = data;
  const running = result === 'running';
  const lines = [
    `change ${id === '' ? '-' : escapeControl(id)}   ${stateText(data)}`,
    `  ${setsText(data.from, data.to)}   against config index ${data.configIndexBefore}`,
    `  requested ${data.startedAt.replace(/\.\d+Z$/, 'Z')} by ${escapeControl(data.by ?? '?')}${because(data.reason)}`,
  ];
  if (text !== '') lines.push(`  ${escapeControl(text)}`);
  if (abortRequested && running) lines.push(`  abort requested${because(data.abortReason)}`);
  lines.push(...data.quorums.map((set) => `  ${quorumText(set)}`));
  lines.push(...data.catchUp.map((node) => `  ${escapeControl(node.name)}  ${node.state}  ${catchUpNumbers(node)}`));
  if (running && !fromLeader) lines.push('  no leader answers: acknowledgements are unknown, and this may be outdated');
  lines.push(...advice.map((sentence) => `  do: ${escapeControl(sentence)}`));
  if (running && !canAbort && !abortRequested && abortObstacle !== null)
    lines.push(`  cannot be aborted now: ${escapeControl(abortObstacle)}`);
  return { data, text: lines.map((line) => fitSentence(line, width, '      ')).join('\n'), names: [`change/${id}`] };
}

/** Changes as a table, newest first. */
export function changeListText(changes: readonly ChangeRecordData[], wide: boolean, options: TableOptions) {
  const heads = ['ID', 'STARTED', 'BY', 'FROM', 'TO', 'PHASE', 'AGE', 'RESULT'];
  if (wide) heads.push('REASON', 'CONFIG-INDEX');
  const rows = changes.map((change) => [
    change.id,
    change.startedAt.slice(0, 16).replace('T', ' '),
    change.by ?? '-',
    shortSets(change.from),
    shortSets(change.to),
    change.phase,
    age(change.startedAt),
    change.result,
    ...(wide
      ? [change.reason ?? '-', change.configIndexAfter === null ? '-' : `index ${change.configIndexAfter}`]
      : []),
  ]);
  return renderTable(heads, rows, options, ['BY', 'PHASE', 'AGE']);
}

function shortSets({ voters, learners }: ChangeRecordData['from']): string {
  return `${voters.join(',')}${learners.length === 0 ? '' : ` +${learners.join(',')}`}`;
}

function stateText(data: ChangeStatusData): string {
  const { result, phase, stuck, stillMs, startedAt, endedAt, configIndexAfter, fromLeader } = data;
  if (result === 'running') {
    const since = `${phase} for ${age(startedAt)}`;
    return stuck
      ? `${since}: ${fromLeader ? 'stuck' : 'seems stuck'}, nothing moved for ${formatDuration(stillMs)}`
      : since;
  }
  const at = configIndexAfter === null ? '' : ` at index ${configIndexAfter}`;
  const took = endedAt === null ? '' : ` after ${formatDuration(Date.parse(endedAt) - Date.parse(startedAt))}`;
  return `${result}${at}${took}`;
}

function because(reason: string | null): string {
  return reason === null ? '' : `: ${escapeControl(reason)}`;
}

function age(startedAt: string): string {
  return formatDuration(Math.max(0, Date.now() - Date.parse(startedAt)));
}

const pollIntervalMs = 500;

/** Polls a change until it ends, and skips retryable errors. Unlike the event stream, this works without a leader. */
export async function* pollChange(client: Client, id: string) {
  for (;;) {
    try {
      const change = await fetchChange(client, id);
      yield change;
      if (change.data.endedAt !== null) return;
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError) || !thrown.retryable) throw thrown;
    }
    await sleep(pollIntervalMs);
  }
}

interface AbortFlags {
  readonly reason: string;
  readonly wait: boolean;
  readonly 'wait-timeout': number;
  /** The change counts as stuck after this many milliseconds without a leader. */
  readonly timeout: number;
}

/**
 * Aborts a change, and waits until it is rolled back or stuck. Leaving a joint configuration needs both majorities.
 * @returns the status, and an error unless the change was aborted
 * @throws RaftctlError E_NOT_FOUND, or E_CONFLICT if the change has ended
 */
export async function abortAndSettle(client: Client, id: string, flags: AbortFlags, log: (line: string) => void) {
  const { data: before } = await fetchChange(client, id);
  const { change, notedBy } = await abortChange(client.context, {
    id: before.id,
    reason: flags.reason,
    by: localUser(),
  });
  // A joint configuration without a change is already rolled back, and leaves no record.
  if (before.id === '' && notedBy.length === 0) {
    if (change !== undefined) return { data: { ...before, ...toRecordData(change), quorums: [], advice: [], notedBy } };
    throw new RaftctlError('E_NOT_FOUND', 'no change of the members is running', { hint: 'raftctl status' });
  }
  const settled =
    notedBy.length > 0 ? undefined : await waitUntilSettled(client, before.id, flags, log).catch(rethrowAfterChanges);
  const { data, end } = settled ?? (await fetchChange(client, before.id).catch(rethrowAfterChanges));
  return {
    data: { ...data, notedBy },
    error: data.result === 'aborted' ? undefined : (abortError(data, notedBy) ?? end?.with({ changed: 'yes' })),
  };
}

/** A shorter stall may resolve by itself. */
const stuckMs = 3000;

/** Polls until the change ends, is stuck, or the timeout expires. */
async function waitUntilSettled(client: Client, id: string, flags: AbortFlags, log: (line: string) => void) {
  const deadlineMs = performance.now() + (flags.wait ? flags['wait-timeout'] : 0);
  let lastText = '';
  let leaderSeenMs = performance.now();
  for await (const change of pollChange(client, id)) {
    const { endedAt, stuck, stillMs, phase, text, fromLeader } = change.data;
    if (fromLeader) leaderSeenMs = performance.now();
    const isStuck = stuck && (fromLeader ? stillMs >= stuckMs : performance.now() - leaderSeenMs >= flags.timeout);
    if (endedAt !== null || isStuck || performance.now() >= deadlineMs) return change;
    if (text !== lastText) log(`  ${phase}  ${text}`);
    lastText = text;
  }
  return undefined;
}

function abortError(data: ChangeStatusData, notedBy: readonly number[]): RaftctlError | undefined {
  if (notedBy.length > 0) {
    const nodes = notedBy.map((id) => `node ${id}`).join(' or ');
    const message = `no leader was reached, so change ${data.id} is not aborted yet`;
    const noted = `the request is kept only if the next leader is ${nodes}`;
    const facts = [
      noted,
      'under another leader the change continues: then abort it again',
      'if its last step is in the log already, the change finishes: then revert it',
      ...abortObstacleFacts(data),
      ...data.advice,
    ];
    return new RaftctlError('E_PENDING', message, {
      facts,
      changed: 'unknown',
      hint: 'raftctl member change status --watch',
    });
  }
  if (data.result === 'done') {
    return new RaftctlError('E_CONFLICT', `change ${data.id} finished before it could be aborted`, {
      changed: 'yes',
      hint: `raftctl member change revert ${data.id}`,
    });
  }
  return undefined;
}
