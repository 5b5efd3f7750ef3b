import { hears, MISSED_PING_MS, SNAPSHOT_STILL_MS_MAX } from '../../../base/limits.js';
import { startOrReconnect } from '../../../base/lost-quorum.js';
import { shellWord } from '../../../base/shell-word.js';
import { orUnknown } from '../../../base/units.js';
import { counted, formatBytes, formatDuration } from '../../../base/words.js';
import type { ClusterView, NodeStatus } from '../../../client/index.js';
import { nodeLine } from '../../../diagnosis/status-data.js';
import type { ProgressData } from '../../../model/figures.js';
import type { Finding } from '../../../model/observation.js';
import { forbidsTransfer } from '../../../planning/members/promotion.js';
import { isCertificateExpired, mayDistrust } from '../../../rpc/status-error.js';
import { type NodeData, nameOf, statusesOf, toStatusData } from './cluster-data.js';
import { usesTls } from './configuration.js';
import { type Facts, type Rules, votes } from './facts.js';
import { flappingLinks, flapsText, isReachedByAll, linkProblem, returnHint } from './network-rules.js';

/** Findings about single members: stalled, catching up, hung, drained. */
export const nodeRules = {
  *stalled({ view, members }) {
    for (const { id, name, progress, space } of members) {
      if (!progress?.stalledMs || !progress.recentActive || space === 'full') continue;
      const leader = nameOf(view.ledBy?.id ?? 0, view);
      yield {
        id: 'stalled-node',
        code: 'W_STALLED',
        severity: 'acts-now',
        what: `${name} answers heartbeats, but has acknowledged no entry for ${formatDuration(progress.stalledMs)}`,
        evidence: [`match ${orUnknown(progress.match)}, next ${progress.next}`],
        next: [
          `check that the network from ${leader} to ${name} passes large packets, and is not full`,
          `raftctl node show ${id}`,
        ],
        explains: ['W_LAG'],
        nodes: [id],
        checks: { replication: 'fail' },
        forMs: progress.stalledMs,
      };
    }
  },

  *catchingUp(facts) {
    for (const node of facts.members) {
      const finding = describeReplication(node, facts);
      if (finding !== undefined && finding.id !== 'lag') yield { ...finding, replaces: ['W_LAG'] };
    }
  },

  *hungDisk({ view }) {
    for (const { id, name, diskStalledMs: forMs, storage } of statusesOf(view)) {
      if (forMs === undefined) continue;
      yield {
        id: 'hung-disk',
        code: 'W_HUNG_DISK',
        severity: 'acts-now',
        what: `the disk of ${name} has completed no flush for ${formatDuration(forMs)}: it acknowledges no entries`,
        next: [`check the device of ${storage?.dataDir} on ${name}: the node resumes automatically`],
        nodes: [id],
        explains: ['W_LAG', 'W_SILENT', 'W_STALLED'],
        checks: { storage: 'fail', replication: 'fail' },
        forMs,
      };
    }
  },

  *slowDisk({ view }) {
    for (const { id, name, diskSlow, storage } of statusesOf(view)) {
      if (!diskSlow) continue;
      yield {
        id: 'slow-disk',
        code: 'W_SLOW_DISK',
        severity: 'warning',
        what: `each flush of ${name} takes longer than an election timeout: it leads only if no other voter can`,
        next: [`on ${name}: raftctl check disk --dir ${shellWord(storage?.dataDir ?? 'DIR')}`],
        nodes: [id],
        checks: { storage: 'warn' },
      };
    }
  },

  *outOfService({ members, data: { quorum } }) {
    for (const { id, name, role, drained, electionsPaused, cooldownMs } of members) {
      const effect = role === 'leader' ? 'leads only until another voter can' : 'does not lead';
      if (drained) {
        const what = `${name} is drained: it ${effect}`;
        const next = [`raftctl node undrain ${id}`];
        yield { id: 'drained', code: 'W_DRAINED', severity: 'warning', what, next, nodes: [id] };
      } else if (electionsPaused) {
        const what = `elections are paused on ${name}: it ${effect}`;
        const next = [`raftctl node election resume ${id}`];
        const checks: Finding['checks'] = quorum.tolerates < quorum.toleratesNominal ? { quorum: 'warn' } : {};
        yield {
          id: 'elections-paused',
          code: 'W_ELECTIONS_PAUSED',
          severity: 'warning',
          what,
          next,
          nodes: [id],
          checks,
        };
      } else if (cooldownMs) {
        const what = `${name} has stepped down: for another ${formatDuration(cooldownMs)} it ${effect}`;
        const next = [`raftctl node election resume ${id}`];
        yield { id: 'cooldown', code: 'W_ELECTIONS_PAUSED', severity: 'warning', what, next, nodes: [id] };
      }
    }
  },
} satisfies Rules;

/** Adds the leader's trackers and the links to a general finding about one member. */
export function refineMemberFinding(finding: Finding, facts: Facts): Finding | undefined {
  const node = facts.members.find(({ id }) => id === finding.nodes?.[0]);
  if (node === undefined) return finding;
  if (finding.id === 'unserved-here') return { ...finding, ...describeUnserved(node, facts) };
  if (finding.id === 'unreachable-node') return { ...finding, ...(describeCutOff(node, facts) ?? describeDown(node)) };
  if (finding.id === 'lag') return describeReplication(node, facts);
  if (finding.id !== 'silent-node') return finding;
  // The other causes have findings of their own, such as lost entries.
  return node.progress?.recentActive === false ? { ...finding, ...describeSilent(node, facts) } : undefined;
}

/** A member that takes part in the cluster, but does not answer this client. */
function describeUnserved({ id, name, role, error }: NodeData, { view }: Facts): Partial<Finding> {
  const cause = view.nodes.find((other) => other.id === id)?.error;
  const hasExpired = isCertificateExpired(cause);
  return {
    // Other clients probably refuse the leader's certificate too, so none of them can write.
    severity: hasExpired || (role === 'leader' && error?.code === 'E_TLS') ? 'acts-now' : 'warning',
    next: [
      cause?.hint ?? `raftctl node show ${id}`,
      ...(hasExpired ? [`until then, restart no node: a restarted node cannot connect to ${name}`] : []),
    ],
  };
}

/** A member that only some followers hear. Undefined if none does, or if its certificate is the cause. */
function describeCutOff(node: NodeData, { view }: Facts): Partial<Finding> | undefined {
  const { id, name, lastSeenMs, error } = node;
  const witnesses = statusesOf(view).filter((other) => other.id !== view.leader?.id && hears(other, id));
  // If the member has just stopped, some followers have not noticed it yet.
  const isRecent = (lastSeenMs ?? Infinity) < 2 * MISSED_PING_MS;
  if (view.leader === undefined || witnesses.length === 0 || isRecent || error?.code === 'E_TLS') return undefined;
  return {
    what: `${name} runs, but answers neither the leader nor this client${error === null ? '' : ` (${error.message})`}`,
    evidence: [`it answers ${witnesses.map((other) => nameOf(other.id, view)).join(', ')}`],
    next: [`repair the network between ${nameOf(view.leader.id, view)} and ${name}`, ...betterLeaderHint(id, view)],
  };
}

function describeDown({ progress }: NodeData): Partial<Finding> {
  return { evidence: progress?.needsSnapshot ? ['it is behind the compacted log and will need a snapshot'] : [] };
}

function describeSilent(node: NodeData, { view }: Facts): Partial<Finding> {
  return {
    what: `${node.name} answers this client, but not the leader`,
    evidence: [
      nodeLine(node),
      `last seen by the leader: ${orUnknown(node.lastSeenMs, formatDuration)}`,
      ...linkProblems(node.id, view),
    ],
    next: ['raftctl check net', `raftctl node show ${node.id}`, ...betterLeaderHint(node.id, view)],
  };
}

/** How far a node is behind the leader, and why. Undefined if the leader has no tracker of it. */
function describeReplication({ id, name, reachable, progress }: NodeData, facts: Facts): Finding | undefined {
  if (progress === null) return undefined;
  const { data, extra, now } = facts;
  const earlier = extra?.earlier && toStatusData(extra.earlier, now).nodes.find((node) => node.id === id);
  const problem = replicationProblem(progress, earlier?.progress);
  const { match, next, rate, paused } = progress;
  // A node that is down falls behind as a consequence.
  const isUp = reachable && progress.recentActive;
  return {
    id: problem.id,
    code: progress.needsSnapshot ? 'W_NEEDS_SNAPSHOT' : 'W_LAG',
    severity: isUp ? problem.severity : 'note',
    what: `${name} ${problem.what}`,
    evidence: [
      `match ${orUnknown(match)}, next ${next}, ${rate} entries/s${paused ? ', paused' : ''}`,
      `the leader has entries ${data.log.first}..${data.log.last}`,
    ],
    next: isUp ? ['raftctl progress -o wide', `raftctl node show ${id}`] : [],
    nodes: [id],
    checks: { replication: 'warn' },
    forMs: progress.caughtUpAgoMs,
  };
}

/** The first advice for a member that neither this client nor the leader hears. */
export function reviveAdvice(id: number, view: ClusterView): string {
  const { name = '', address = '', error } = view.nodes.find((node) => node.id === id) ?? {};
  const compare = 'compare its certificate and CA file with those of the other nodes';
  if (isCertificateExpired(error)) return `${name} runs: renew its certificate, or check the clock of this machine`;
  if (error?.code === 'E_TLS') return `${name} runs: ${compare}`;
  if (view.ledBy === undefined && statusesOf(view).some(({ supersededBy }) => supersededBy !== undefined)) {
    return `start ${name} only if the later incarnation is a copy: otherwise the old nodes could form a second cluster`;
  }
  if (error?.code === 'E_TLS_REQUIRED') return `start ${name}; if it runs, check that all nodes or none use TLS`;
  if (mayDistrust(error, usesTls(view))) return `start ${name}; if it runs, ${compare}`;
  if (error?.code === 'E_CONN_TIMEOUT') return `start ${name}, resume it if it hangs, or repair the network to it`;
  return startOrReconnect({ name, address, error });
}

/** Suggests a transfer if the leader does not hear node `id`, and another voter hears all nodes. */
function betterLeaderHint(id: number, view: ClusterView): string[] {
  const running = view.nodes.filter(({ isRunning }) => isRunning);
  const hearsAll = (node: NodeStatus) =>
    running.every((peer) => peer.id === node.id || node.links.some((link) => link.id === peer.id && link.connected));
  if (view.leader === undefined || linkProblem(view.leader, { id }) === undefined) return [];
  if (forbidsTransfer(view.leader.change)) return [];
  const others = statusesOf(view).filter((node) => node.id !== view.ledBy?.id && votes(node.id, view));
  const willing = others.filter(({ drained, electionsPaused }) => !drained && !electionsPaused);
  const better = willing.find((node) => hearsAll(node) && isReachedByAll(node.id, view));
  return better ? [`until the link is repaired: raftctl leader transfer ${better.id}`, ...returnHint(view)] : [];
}

/** The broken links from and to one node. */
function* linkProblems(id: number, view: ClusterView): Iterable<string> {
  const statuses = statusesOf(view);
  for (const node of statuses) {
    for (const peer of statuses.filter((other) => node.id === id || other.id === id)) {
      const problem = linkProblem(node, peer);
      if (problem !== undefined) yield `${nameOf(node.id, view)} does not hear ${nameOf(peer.id, view)}: ${problem}`;
    }
  }
  for (const { a, b, flaps } of flappingLinks(view)) {
    if (a === id || b === id) yield `${nameOf(a, view)} - ${nameOf(b, view)}: ${flapsText(flaps)}`;
  }
}

/** Why a node is behind the leader. An `earlier` tracker shows whether it makes progress. */
function replicationProblem(
  progress: ProgressData,
  earlier: ProgressData | null | undefined,
): Pick<Finding, 'id' | 'severity' | 'what'> {
  const { state, lag, match, needsSnapshot, snapshotBytesSent, snapshotBytesTotal, snapshotStillMs } = progress;
  if (state === 'snapshot') {
    const sent = `${formatBytes(snapshotBytesSent ?? 0)} of ${formatBytes(snapshotBytesTotal ?? 0)}`;
    return (snapshotStillMs ?? 0) > SNAPSHOT_STILL_MS_MAX
      ? { id: 'snapshot-standing-still', severity: 'acts-now', what: `has a snapshot transfer stalled at ${sent}` }
      : { id: 'snapshot-running', severity: 'warning', what: `is receiving a snapshot: ${sent}` };
  }
  if (needsSnapshot) {
    return { id: 'needs-snapshot', severity: 'warning', what: 'is behind the compacted log and needs a snapshot' };
  }
  if (state === 'probe' && earlier?.state === 'probe' && earlier.match === match) {
    return { id: 'probe', severity: 'warning', what: 'is still being probed for its last matching entry' };
  }
  if (progress.farBehind && progress.recentActive) {
    const what =
      lag === null
        ? 'has acknowledged no entry of this leader yet'
        : `has not caught up: it lags ${counted(lag, 'entry', 'entries')}`;
    return { id: 'far-behind', severity: 'warning', what };
  }
  return typeof earlier?.lag === 'number' && (lag ?? 0) >= earlier.lag
    ? { id: 'lag', severity: 'warning', what: `lags ${lag} entries and is not catching up` }
    : { id: 'lag', severity: 'note', what: `lags ${lag} entries (${state})` };
}
