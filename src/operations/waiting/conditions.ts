import { RaftctlError } from '../../base/errors.js';
import { findMember, memberWord } from '../../base/member-id.js';
import { isNodeName } from '../../base/node-names.js';
import { counted, formatDuration } from '../../base/words.js';
import { phaseNames, resultNames } from '../../client/wire-names.js';
import type { Cluster } from '../../clusters/model.js';
import { type Assessment, assess, degrades } from '../../diagnosis/assess.js';
import { answers, commitOf, leaderOf, namesOf, termText, unknownMembersText } from '../../diagnosis/members.js';
import { parseId } from '../../input/values.js';
import { phaseText } from '../../model/configuration.js';
import type { Member } from '../../model/observation.js';
import { escapeControl } from '../../output/style.js';
import { fitSentence, usualWidth } from '../../output/table.js';
import type { Follow } from './follow.js';

/** The state of a condition. It is `impossible` if waiting cannot help any more. */
interface State {
  readonly met: boolean;
  readonly detail: string;
  readonly impossible?: boolean;
}

/** Checks a condition. It may remember earlier observations, so it serves one wait only. */
type Check = (cluster: Assessment, client: Cluster) => State | Promise<State>;

/**
 * Watches the cluster until all conditions are met, one becomes impossible, or the timeout expires.
 * @param timeoutMs 0 checks once
 * @throws RaftctlError if waiting cannot help, as with a wrong address or another cluster
 */
export async function waitFor(
  follow: Follow,
  wanted: readonly ReturnType<typeof parseCondition>[],
  timeoutMs: number,
  log?: (line: string) => void,
) {
  const startMs = performance.now();
  const stop = new AbortController();
  const timer = timeoutMs === 0 ? undefined : setTimeout(() => stop.abort(), timeoutMs);
  const checkAll = (cluster: Assessment, client: Cluster) =>
    Promise.all(
      wanted.map(async ({ text, check }) => ({ text, impossible: false, ...(await check(cluster, client)) })),
    );
  const allUnmet = (detail: string) => wanted.map(({ text }) => ({ text, met: false, detail, impossible: false }));
  let conditions = allUnmet('the cluster did not answer in time');
  let last: Assessment | RaftctlError | undefined;
  try {
    for await (const sight of follow(stop.signal, { isFresh: true })) {
      const logged = conditions.map(conditionLine);
      if (sight instanceof RaftctlError) {
        if (!sight.retryable && sight.code !== 'E_NOT_BOOTSTRAPPED') throw sight;
        [last, conditions] = [sight, allUnmet(sight.message)];
      } else {
        last = sight.seen.twoClustersError ?? assess(sight.seen, sight.cluster.advice);
        conditions = last instanceof RaftctlError ? allUnmet(last.message) : await checkAll(last, sight.cluster);
      }
      for (const line of conditions.map(conditionLine)) if (!logged.includes(line)) log?.(line);
      if (timeoutMs === 0 || conditions.some((c) => c.impossible) || conditions.every((c) => c.met)) break;
    }
  } finally {
    clearTimeout(timer);
    stop.abort();
  }
  const unmet = conditions.filter(({ met }) => !met);
  const data = { met: unmet.length === 0, conditions, waitedMs: Math.round(performance.now() - startMs) };
  return { data, error: data.met ? undefined : unmetError(unmet, timeoutMs, last) };
}

function unmetError(unmet: readonly (State & { text: string })[], timeoutMs: number, last?: Assessment | RaftctlError) {
  const facts = last instanceof RaftctlError ? last.facts : [];
  const data = last instanceof RaftctlError ? undefined : last?.data;
  const never = unmet.filter(({ impossible }) => impossible).map(({ text }) => text);
  if (never.length > 0) return new RaftctlError('E_UNHEALTHY', `can no longer be met: ${never.join(', ')}`, { facts });
  if (unmet.every(({ detail }) => detail === unknownMembersText))
    return new RaftctlError('E_UNHEALTHY', unknownMembersText, { hint: 'raftctl doctor' });
  const within = timeoutMs === 0 ? '' : ` within ${formatDuration(timeoutMs)}`;
  // `doctor` does not list a change that runs normally.
  const awaitsChange = data?.leader && data.change && unmet.every(({ text }) => /^(config|change)=/.test(text));
  return new RaftctlError('E_PENDING', `not met${within}: ${unmet.map(({ text }) => text).join(', ')}`, {
    facts,
    hint: awaitsChange ? 'raftctl member change status' : 'raftctl doctor',
  });
}

/** `leader: node 3, term 2` or `not met: healthy: degraded`. */
export function conditionLine({ text, met, impossible, detail }: State & { text: string }): string {
  return escapeControl(`${met ? '' : impossible ? 'impossible: ' : 'not met: '}${text}: ${detail}`);
}

/** @throws RaftctlError E_USAGE with the list of all conditions */
export function parseCondition(text: string): { readonly text: string; readonly check: Check } {
  for (const [pattern, create] of Object.values(grammar)) {
    const match = pattern.exec(text);
    if (match !== null) return { text, check: create(...match.slice(1)) };
  }
  const facts = fitSentence(`there are: ${Object.keys(grammar).join(', ')}`, usualWidth - 2, '  ').split('\n');
  throw new RaftctlError('E_USAGE', `"${text}" is not a condition to wait for`, { facts });
}

/** The conditions by their form. Capitals stand for a parameter. */
const grammar: Readonly<Record<string, [RegExp, (...parameters: string[]) => Check]>> = {
  leader: [/^leader$/, () => hasLeader],
  healthy: [/^healthy$/, () => isHealthy],
  'tolerance=N': [/^tolerance=(\d+)$/, (failures) => tolerates(Number(failures))],
  'voters=N': [/^voters=(\d+)$/, (count) => hasVoters(Number(count))],
  'config=stable': [/^config=stable$/, () => isStable],
  'change=ID': [/^change=(\S+)$/, changeDone],
  'version=X': [/^version=(\S+)$/, runsVersion],
  'node=ID:ready': [/^node=([^:]+):ready$/, (node) => onMember(node, isReady)],
  'node=ID:caught-up': [/^node=([^:]+):caught-up$/, caughtUp],
  'node=ID:reachable': [/^node=([^:]+):reachable$/, (node) => onMember(node, answersLeader)],
  'index>=N': [/^index>=(\d+)$/, (index) => applied(Number(index), false)],
  'index>=N@all': [/^index>=(\d+)@all$/, (index) => applied(Number(index), true)],
};

/** The conditions for the shell: each up to its parameter, unless that is a member. */
export const conditionWords = Object.keys(grammar).map((form) =>
  form.replace('node=ID', 'node={member}').replace(/[A-Z].*/, ''),
);

const noLeader: State = { met: false, detail: 'no leader' };
const unknownMembers: State = { met: false, detail: unknownMembersText };

/** The state of any condition that needs a leader, if no quorum confirms one. */
function withoutLeader({ seen }: Assessment): State | undefined {
  if (seen.leader === undefined) return noLeader;
  return seen.quorum === 'proven' ? undefined : { met: false, detail: 'no majority confirms the leader' };
}

function hasLeader(cluster: Assessment): State {
  const { leader, members } = cluster.seen;
  if (leader === undefined) return noLeader;
  return (
    withoutLeader(cluster) ?? { met: true, detail: `node ${memberWord(leader.id, members)}${termText(leader.term)}` }
  );
}

function isHealthy({ health, findings, members }: Assessment): State {
  if (health !== 'healthy') return { met: false, detail: findings.find(degrades)?.what ?? health };
  return { met: true, detail: `all members ${members.every(({ replicates }) => replicates) ? 'replicate' : 'run'}` };
}

function isStable(cluster: Assessment): State {
  const { config, change, changeState } = cluster.data;
  const step = changeState?.text ? `: ${changeState.text}` : '';
  if (change !== null) return { met: false, detail: `change ${change} is running${step}` };
  // The nodes that answer may have missed the start of a change.
  return withoutLeader(cluster) ?? { met: !config.joint, detail: phaseText(config) };
}

function tolerates(failures: number): Check {
  return (cluster) => {
    const { quorum } = cluster.data;
    if (!quorum.available)
      return { met: false, detail: quorum.unknown.length > 0 ? 'no majority is known' : 'no majority' };
    const hasStopped = cluster.findings.some(({ checks }) => checks?.quorum === 'fail');
    const detail = `tolerates ${quorum.unknown.length > 0 ? 'at least ' : ''}${quorum.tolerates}`;
    return (
      withoutLeader(cluster) ??
      (hasStopped ? { met: false, detail: 'writes have stopped' } : { met: quorum.tolerates >= failures, detail })
    );
  };
}

function hasVoters(count: number): Check {
  return (cluster) => {
    if (cluster.seen.isPartial) return unknownMembers;
    const voters = cluster.members.filter(({ role }) => role === 'voter');
    const detail = `${counted(voters.length, 'voter')}: ${namesOf(voters, cluster.seen)}`;
    return withoutLeader(cluster) ?? { met: voters.length === count, detail };
  };
}

/** A condition on a member is never met while it is unreachable or has lost entries. It may join during the wait. */
function onMember(word: string, check: (member: Member, cluster: Assessment) => State): Check {
  return (cluster) => {
    const { members } = cluster;
    const hasNumbers = members.every(({ id }) => typeof id === 'number');
    const typedId = hasNumbers && !isNodeName(word) ? parseId(word) : undefined;
    const member = findMember(String(typedId ?? word), members);
    if (member === undefined) {
      if (cluster.seen.isPartial) return unknownMembers;
      return { met: false, detail: typedId === undefined ? `there is no node named "${word}"` : 'not a member' };
    }
    const findings = cluster.findings.filter(({ nodes }) => nodes?.includes(member.id));
    const obstacle = findings.find(({ code }) => ['W_UNREACHABLE', 'W_LOST_ENTRIES', 'W_NOT_STARTED'].includes(code));
    if (obstacle) return { met: false, detail: obstacle.what };
    return member.liveness === 'live' ? check(member, cluster) : { met: false, detail: 'it is not known to run' };
  };
}

function answersLeader(member: Member, { findings }: Assessment): State {
  const silent = findings.find(({ code, nodes }) => code === 'W_SILENT' && nodes?.includes(member.id));
  if (silent) return { met: false, detail: silent.what };
  if (member.replicates === false) return { met: false, detail: `${member.state ?? 'runs'}, and does not replicate` };
  return { met: true, detail: answers(member) ? 'answers' : 'runs' };
}

/** The member replicates, and would serve a client. */
function isReady({ id, notReady, replicates, isStalled, state, figures }: Member, cluster: Assessment): State {
  const obstacle = withoutLeader(cluster);
  if (obstacle !== undefined) return obstacle;
  if (notReady !== undefined) return { met: false, detail: notReady };
  if (id === cluster.seen.leader?.id) return { met: true, detail: 'leader' };
  const progress = figures?.progress;
  if (progress === null) return { met: false, detail: 'the leader does not answer this client' };
  if (progress !== undefined) return { met: progress.state === 'replicate', detail: progress.state };
  if (replicates === undefined) return { met: false, detail: 'cannot tell whether it replicates' };
  return replicates && !isStalled
    ? { met: true, detail: 'replicate' }
    : { met: false, detail: state ?? 'does not replicate' };
}

/**
 * The target is the leader's last index at the start of the wait, because a busy log keeps growing. Its commit index
 * would be too low just after an election. The next leader may drop entries, so it sets a new target.
 * A node that trails steady writes by seconds passes every target, but has not caught up.
 */
export function caughtUp(word: string): Check {
  let target: { readonly index: number; readonly reign: string } | undefined;
  const check = onMember(word, (member, { seen }) => {
    if (target === undefined) return seen.leader ? { met: false, detail: 'no index is known' } : noLeader;
    const state = hasApplied([member], target.index);
    const trails = member.figures?.progress?.farBehind ?? (member.isStalled || member.replicates === false);
    return state.met && trails ? { met: false, detail: 'does not keep up with the writes' } : state;
  });
  return (cluster, client) => {
    const { seen, data } = cluster;
    const reign = seen.leader && `${seen.leader.id} ${seen.leader.term}`;
    const index = data.log?.last ?? leaderOf(seen)?.lastEntry?.index ?? commitOf(seen);
    if (reign !== undefined && index !== undefined && reign !== target?.reign) target = { index, reign };
    return check(cluster, client);
  };
}

function applied(index: number, onAll: boolean): Check {
  return ({ members, seen }) => {
    if (onAll) return seen.isPartial ? unknownMembers : hasApplied(members, index);
    return hasApplied(
      seen.members.filter(({ id }) => id === seen.leader?.id),
      index,
    );
  };
}

function hasApplied(members: readonly Member[], index: number): State {
  if (members.length === 0) return noLeader;
  const unknown = members.filter((member) => member.applied === undefined).map(({ name }) => name);
  if (unknown.length > 0) return { met: false, detail: `no index is known of ${unknown.join(', ')}` };
  const lowest = Math.min(...members.flatMap((member) => member.applied ?? []));
  return { met: lowest >= index, detail: lowest >= index ? `applied ${lowest}` : `applied ${lowest} of ${index}` };
}

function runsVersion(version: string): Check {
  return ({ members, seen }) => {
    if (seen.isPartial) return unknownMembers;
    const others = members.filter((member) => member.version !== version);
    const detail = others
      .map((member) => `${namesOf([member], seen)} ${member.version ?? 'does not answer'}`)
      .join(', ');
    return { met: others.length === 0, detail: detail || 'all nodes' };
  };
}

function changeDone(id: string): Check {
  return async ({ data }, client) => {
    if (data.change === id && data.changeState !== null) return { met: false, detail: data.changeState.phase };
    if (!client.getChange) return { met: false, detail: 'this cluster keeps no record of changes', impossible: true };
    try {
      const { change } = await client.getChange(id);
      if (change === undefined) return { met: false, detail: 'there is no such change', impossible: true };
      const result = resultNames[change.result];
      if (result === 'running') return { met: false, detail: phaseNames[change.phase] };
      if (result === 'done') return { met: true, detail: result };
      return { met: false, detail: `${result}${change.text && `: ${change.text}`}`, impossible: true };
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
      if (data.leader === null) return noLeader;
      return { met: false, detail: thrown.message, impossible: thrown.code === 'E_NOT_FOUND' };
    }
  };
}
