import { RaftctlError } from '../../base/errors.js';
import { isNodeName } from '../../base/node-names.js';
import { whyNotReady } from '../../base/readiness.js';
import { isWideId, shownId } from '../../base/wide-ids.js';
import { formatDuration } from '../../base/words.js';
import { phaseNames, resultNames } from '../../client/wire-names.js';
import type { Adapter } from '../../clusters/adapter.js';
import { type Assessment, assess, degrades } from '../../diagnosis/assess.js';
import type { NodeData } from '../../diagnosis/cluster-data.js';
import { phaseText } from '../../diagnosis/configuration.js';
import { parseId } from '../command/flag-values.js';
import { resolveNode } from '../command/node-names.js';
import { escapeControl } from '../terminal/style.js';

/** The state of a condition. It is `impossible` if waiting cannot help any more. */
interface State {
  readonly met: boolean;
  readonly detail: string;
  readonly impossible?: boolean;
}

/** Checks a condition. It may remember earlier views, so it serves one wait only. */
type Check = (cluster: Assessment, client: Adapter) => State | Promise<State>;

/**
 * Watches the cluster until all conditions are met, one becomes impossible, or the timeout expires.
 * @param timeoutMs 0 checks once
 * @throws RaftctlError if waiting cannot help, as with a wrong address or another cluster
 */
export async function waitFor(
  client: Adapter,
  wanted: readonly ReturnType<typeof parseCondition>[],
  timeoutMs: number,
  log?: (line: string) => void,
) {
  const startMs = performance.now();
  const stop = new AbortController();
  const timer = timeoutMs === 0 ? undefined : setTimeout(() => stop.abort(), timeoutMs);
  const checkAll = (cluster: Assessment) =>
    Promise.all(
      wanted.map(async ({ text, check }) => ({ text, impossible: false, ...(await check(cluster, client)) })),
    );
  const allUnmet = (detail: string) => wanted.map(({ text }) => ({ text, met: false, detail, impossible: false }));
  let conditions = allUnmet('the cluster did not answer in time');
  let last: Assessment | RaftctlError | undefined;
  try {
    for await (const view of client.watch(stop.signal, { fresh: true })) {
      if (view instanceof RaftctlError && !view.retryable && view.code !== 'E_NOT_BOOTSTRAPPED') throw view;
      last = view instanceof RaftctlError ? view : (view.twoClustersError ?? assess(view));
      const logged = conditions.map(conditionLine);
      conditions = last instanceof RaftctlError ? allUnmet(last.message) : await checkAll(last);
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
  for (const [pattern, create] of grammar) {
    const match = pattern.exec(text);
    if (match !== null) return { text, check: create(...match.slice(1)) };
  }
  const facts = [
    'there are: leader, healthy, tolerance=N, config=stable, change=ID, version=X,',
    '  node=ID:ready, node=ID:caught-up, node=ID:reachable, index>=N, index>=N@all',
  ];
  throw new RaftctlError('E_USAGE', `"${text}" is not a condition to wait for`, { facts });
}

const grammar: readonly [RegExp, (...parameters: string[]) => Check][] = [
  [/^leader$/, () => hasLeader],
  [/^healthy$/, () => isHealthy],
  [/^config=stable$/, () => isStable],
  [/^tolerance=(\d+)$/, (failures) => tolerates(Number(failures))],
  [/^node=([^:]+):reachable$/, (node) => onMember(node, answersLeader)],
  [/^node=([^:]+):ready$/, (node) => onMember(node, isReady)],
  [/^node=([^:]+):caught-up$/, caughtUp],
  [/^index>=(\d+)(@all|)$/, (index, all) => applied(Number(index), all !== '')],
  [/^change=(\S+)$/, changeDone],
  [/^version=(\S+)$/, runsVersion],
];

const noLeader: State = { met: false, detail: 'no leader' };

function hasLeader({ data: { leader } }: Assessment): State {
  return leader === null ? noLeader : { met: true, detail: `node ${leader.id}, term ${leader.term}` };
}

function isHealthy({ health, findings }: Assessment): State {
  if (health === 'healthy') return { met: true, detail: 'all members replicate' };
  return { met: false, detail: findings.find(degrades)?.what ?? health };
}

function isStable({ data: { config, change, changeState, leader } }: Assessment): State {
  const step = changeState?.text ? `: ${changeState.text}` : '';
  if (change !== null) return { met: false, detail: `change ${change} is running${step}` };
  // The nodes that answer may have missed the start of a change.
  if (leader === null) return noLeader;
  return { met: !config.joint, detail: phaseText(config) };
}

function tolerates(failures: number): Check {
  return ({ data: { quorum }, findings }) => {
    if (!quorum.available) return { met: false, detail: 'no majority' };
    if (findings.some(({ checks }) => checks?.quorum === 'fail')) return { met: false, detail: 'writes have stopped' };
    return { met: quorum.tolerates >= failures, detail: `tolerates ${quorum.tolerates}` };
  };
}

/** A condition on a node is never met while the node is unreachable or has lost entries. */
function onMember(word: string, check: (node: NodeData, cluster: Assessment) => State): Check {
  const typedId = isNodeName(word) || isWideId(word) ? undefined : parseId(word);
  return (cluster) => {
    const id = typedId ?? memberNamed(word, cluster);
    if (id === undefined) return { met: false, detail: `there is no node named "${word}"` };
    const node = cluster.members.find((member) => member.id === id);
    if (node === undefined) return { met: false, detail: 'not a member' };
    const findings = cluster.findings.filter(({ nodes }) => nodes?.includes(id));
    const obstacle = findings.find(({ code }) => ['W_UNREACHABLE', 'W_LOST_ENTRIES', 'W_NOT_STARTED'].includes(code));
    return obstacle ? { met: false, detail: obstacle.what } : check(node, cluster);
  };
}

/** An unknown name is not an error, because the node may join during the wait. */
function memberNamed(name: string, { members }: Assessment): number | undefined {
  const isKnown = members.some((member) => member.name === name || String(shownId(member.id)) === name);
  return isKnown ? resolveNode(name, { members }) : undefined;
}

function answersLeader({ id }: NodeData, { findings }: Assessment): State {
  const silent = findings.find(({ code, nodes }) => code === 'W_SILENT' && nodes?.includes(id));
  return { met: silent === undefined, detail: silent?.what ?? 'answers' };
}

/** The node replicates, and passes `node ready`. */
function isReady({ id, role, progress }: NodeData, { data, view }: Assessment): State {
  if (data.leader === null) return noLeader;
  const status = view.etcd ? undefined : view.nodes.find((node) => node.id === id)?.status;
  const [obstacle] = status ? whyNotReady(status) : [];
  if (obstacle !== undefined) return { met: false, detail: obstacle };
  if (role === 'leader') return { met: true, detail: role };
  return { met: progress?.state === 'replicate', detail: progress?.state ?? 'the leader does not answer this client' };
}

/**
 * The target is the leader's last index at the start of the wait, because a busy log keeps growing. Its commit index
 * would be too low just after an election. The next leader may drop entries, so it sets a new target.
 * A node that trails steady writes by seconds passes every target, but has not caught up.
 */
function caughtUp(word: string): Check {
  let target: { readonly index: number; readonly term: number } | undefined;
  const check = onMember(word, (node) => {
    if (target === undefined) return noLeader;
    const state = hasApplied([node], target.index);
    return state.met && node.progress?.farBehind ? { met: false, detail: 'does not keep up with the writes' } : state;
  });
  return (cluster, client) => {
    const { leader, log } = cluster.data;
    if (leader !== null && leader.term !== target?.term) target = { index: log.last, term: leader.term };
    return check(cluster, client);
  };
}

function applied(index: number, onAll: boolean): Check {
  return ({ members, data }) => hasApplied(onAll ? members : data.nodes.filter(({ role }) => role === 'leader'), index);
}

function hasApplied(nodes: readonly NodeData[], index: number): State {
  if (nodes.length === 0) return noLeader;
  const lowest = Math.min(...nodes.map((node) => node.applied ?? 0));
  return { met: lowest >= index, detail: lowest >= index ? `applied ${lowest}` : `applied ${lowest} of ${index}` };
}

function runsVersion(version: string): Check {
  return ({ members }) => {
    const others = members.filter((node) => node.version !== version);
    const detail = others.map((node) => `${node.name} ${node.version ?? 'does not answer'}`).join(', ');
    return { met: others.length === 0, detail: detail || 'all nodes' };
  };
}

function changeDone(id: string): Check {
  return async ({ data }, client) => {
    if (data.change === id && data.changeState !== null) return { met: false, detail: data.changeState.phase };
    if (!client.changes) return { met: false, detail: 'this cluster keeps no record of changes', impossible: true };
    try {
      const { change } = await client.changes.get(id);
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
