import { type ClockReading, describeSkew, trustedClock, ZERO_CLOCK } from '../../../base/clock-skew.js';
import { PING_INTERVAL_MS, STEADY_LINK_MS } from '../../../base/limits.js';
import { notSecured } from '../../../base/peer-facts.js';
import { shellWord } from '../../../base/shell-word.js';
import { formatDuration } from '../../../base/words.js';
import type { ClusterView, NodeStatus } from '../../../client/index.js';
import { movedNodes, movedText } from '../../../client/routing/moved-nodes.js';
import type { Finding } from '../../../model/observation.js';
import { isUndialable } from '../../../planning/members/placement/distances.js';
import { forbidsTransfer } from '../../../planning/members/promotion.js';
import { withSteadyLinks } from '../../../planning/members/what-if.js';
import { readClocks } from './clocks.js';
import { type NodeData, nameOf, statusesOf } from './cluster-data.js';
import { situationOf, usesTls } from './configuration.js';
import { type Rules, shutOut, votes } from './facts.js';

const electionsPerHourMax = 3;
const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
/** Authorities backdate certificates by a minute or more, so a smaller skew does not affect them. */
const certificateSkewMsMin = 60_000;
/** A link counts as broken after this much silence. Followers exchange only pings, whatever their election timeout. */
const silentMsMax = 2 * PING_INTERVAL_MS;

/** Findings about what lies between the nodes: addresses, links, repeated elections, clock skew. */
export const networkRules: Rules = {
  /** Without a leader the member list cannot be changed. `clusterRules` has the advice for that case. */
  *addresses({ view, data, extra }) {
    if (data.leader === null) return;
    const cutOff = movedNodes(view.nodes);
    for (const { id, address: listed, saysAddress: address } of statusesOf(view)) {
      const isCutOff = cutOff.some((node) => node.id === id);
      const isMisplaced = extra?.misplaced?.some((node) => node.id === id);
      // If the other nodes cannot dial the address either, `undialable` reports it.
      if (!isCutOff && (!isMisplaced || dialFailures(id, view).length > 0)) continue;
      if (address === undefined) {
        yield {
          id: 'wrong-address',
          code: 'W_MOVED',
          severity: 'warning',
          what: `${nameOf(id, view)} runs, but this client cannot reach the address that it advertises, ${listed}`,
          evidence: ['while it leads, clients and the other nodes need that address to write'],
          next: [`if the address is wrong, start ${nameOf(id, view)} again with the right --advertise`],
          nodes: [id],
        };
        continue;
      }
      yield {
        id: isCutOff ? 'moved-node' : 'wrong-address',
        code: 'W_MOVED',
        severity: isCutOff ? 'acts-now' : 'warning',
        what: movedText({ id, name: nameOf(id, view), address, listed }),
        evidence: [isCutOff ? 'the other nodes do not find it' : 'the other nodes may not find it after a restart'],
        next: [updateHint(id, address)],
        explains: isCutOff ? shutOut : [],
        nodes: [id],
      };
    }
  },

  /** Nodes that are down, removed or moved, or have lost entries, have findings of their own. */
  *brokenLinks({ view, members }) {
    const moved = movedNodes(view.nodes).map(({ id }) => id);
    const peers = statusesOf(view).filter(
      (status) => members.some(({ id }) => id === status.id) && !status.lost && !moved.includes(status.id),
    );
    for (const node of peers) {
      for (const peer of peers) {
        const [problem, reverse] = [linkProblem(node, peer), linkProblem(peer, node)];
        // A link that is broken in both directions is reported once.
        if (problem === undefined || (reverse !== undefined && node.id > peer.id)) continue;
        const isOneWay = reverse === undefined && peer.links.some(({ id }) => id === node.id);
        const [a, b] = [nameOf(node.id, view), nameOf(peer.id, view)];
        yield {
          id: isOneWay ? 'one-way-partition' : 'broken-link',
          ...linkFinding(node.id, peer.id, view),
          what: isOneWay ? `${b} hears ${a}, but ${a} does not hear ${b}` : `${a} and ${b} do not hear each other`,
          evidence: [`${a} to ${b}: ${problem}`, ...(reverse === undefined ? [] : [`${b} to ${a}: ${reverse}`])],
          next: [`raftctl node show ${node.id}`, `raftctl node show ${peer.id}`],
        };
      }
    }
  },

  /** A flapping link is often up at the moment of a check. */
  *flappingLinks({ view, members }) {
    for (const { a, b, flaps } of flappingLinks(view)) {
      if (![a, b].every((end) => members.some(({ id }) => id === end))) continue;
      const names = `${nameOf(a, view)} and ${nameOf(b, view)}`;
      yield {
        id: 'flapping-link',
        ...linkFinding(a, b, view),
        what: `the link between ${names} keeps breaking`,
        evidence: [`${flapsText(flaps)}; this clears after ${formatDuration(STEADY_LINK_MS)} without a break`],
        next: [`check whether the line between ${names} is lossy or full, and whether their machines pause`],
      };
    }
  },

  /** Raft works over one stream from either side, so only writes through followers and snapshots suffer. */
  *undialable({ view, members }) {
    const reports = statusesOf(view).map(({ links }) => links.filter(({ connected }) => connected));
    for (const { id, name, address, progress } of members) {
      const failures = dialFailures(id, view);
      if (failures.length === 0) continue;
      const leads = id === view.ledBy?.id;
      const needsSnapshot = progress?.needsSnapshot || progress?.state === 'snapshot';
      const isStuck = needsSnapshot && failures.some(({ from }) => from.id === view.ledBy?.id);
      const isUnready = isUndialable(reports, id, view.confState.voters);
      const dialers = failures.map(({ from }) => from.id);
      const advertised = failures.find(({ saysAddress }) => saysAddress)?.saysAddress;
      const [cause, remedy] = advertised
        ? [movedText({ id, name, address: advertised, listed: address }), updateHint(id, advertised)]
        : [`new connections to ${name} fail`, dialRemedy(name, address, failures)];
      yield {
        id: 'undialable',
        code: 'W_LINK',
        severity: leads || isStuck ? 'acts-now' : 'warning',
        what: `${cause}: ${dialEffect(dialers, leads, view)}`,
        evidence: failures.map(({ from, error }) => `${nameOf(from.id, view)} to ${name}: ${error}`),
        next: [remedy, ...(leads && !advertised ? handOverHint(members, view) : [])],
        checks: { network: 'warn', ...(leads && { leader: 'warn' }), ...(isUnready && { members: 'warn' }) },
        nodes: [id],
      };
    }
  },

  /** A cut between two regions may hide a node from this client too. Then only one end of each link is known. */
  *linksToHiddenNodes({ view, members }) {
    const nodes = statusesOf(view).filter((status) => members.some(({ id }) => id === status.id) && !status.lost);
    for (const peer of members) {
      const witness = peer.reachable || !peer.running ? undefined : witnessOf(peer, nodes, view);
      if (witness === undefined) continue;
      const leads = peer.id === view.ledBy?.id;
      for (const node of nodes) {
        const problem = linkProblem(node, peer);
        if (problem === undefined || node.id === view.leader?.id) continue;
        const name = nameOf(node.id, view);
        yield {
          id: 'broken-link',
          ...linkFinding(node.id, peer.id, view),
          // A broken link to the leader is critical even for a learner.
          ...(leads && { severity: 'acts-now' }),
          what: `${name} does not hear ${peer.name}, but ${witness} does`,
          evidence: [
            `${name} to ${peer.name}: ${problem}`,
            ...(leads ? [`${name} gets no entries from the leader`] : []),
          ],
          next: ['raftctl check net'],
        };
      }
    }
  },

  *manyElections({ extra, now, data }) {
    const recent = (extra?.events ?? [])
      .filter(({ cause }) => cause === 'elected')
      .map(({ atMs, text }) => ({ ageMs: now.getTime() - atMs, text }))
      // An event is dated in the future if the clocks were set back since.
      .filter(({ ageMs }) => ageMs > -minuteMs && ageMs < hourMs);
    if (recent.length <= electionsPerHourMax) return;
    yield {
      id: 'many-elections',
      code: 'W_ELECTIONS',
      severity: 'warning',
      what: `${recent.length} elections in the last hour: the cluster keeps losing its leader`,
      evidence: recent.slice(-3).map(({ ageMs, text }) => `${formatDuration(Math.max(0, ageMs))} ago: ${text}`),
      next: ['raftctl history --type health,leader'],
      nodes: data.leader === null ? [] : [data.leader.id],
    };
  },

  *clockSkew({ view, data, extra }) {
    const { reference, readings } = readClocks(view, extra?.earlier);
    const members = readings.filter(({ node }) => node !== null);
    const trusted = trustedClock(members);
    const agreeWith = (clock: ClockReading) => members.filter((other) => describeSkew(other, clock) === undefined);
    const trustedNames = agreeWith(trusted).map(({ name }) => name);
    const isLeaderTrusted = reference === view.ledBy?.id && trusted === ZERO_CLOCK;
    for (const { node, name, ...reading } of readings) {
      // The clock of this machine is not part of the cluster, so only `doctor` reports it.
      if (node === null && extra === undefined) continue;
      const skew = describeSkew(reading, trusted);
      if (skew === undefined) continue;
      const misjudges = usesTls(view) && Math.abs(reading.aheadMs - trusted.aheadMs) > certificateSkewMsMin;
      const isLockout = misjudges && node === view.ledBy?.id && refusesClient(node, view);
      const stop = isLockout && data.quorum.tolerates > 0 ? [`or stop ${name}, so that another node leads`] : [];
      // In a tie, either side may be wrong. The clock of this machine cannot decide it: a node may run here too.
      const isTie = agreeWith(reading).length >= trustedNames.length;
      const suspects = isTie ? [name, ...trustedNames] : [name];
      const others = isTie ? `that of ${trustedNames.join(' and ')}` : 'the others';
      yield {
        id: 'clock',
        code: 'W_CLOCK',
        severity: isLockout ? 'acts-now' : 'warning',
        what: `the clock of ${name} is ${skew} ${isLeaderTrusted ? 'the leader’s' : others}`,
        evidence: misjudges ? ['it may refuse valid certificates'] : [],
        next: [`let NTP set the clock of ${suspects.join(' and of ')}`, ...stop],
        nodes: node === null ? [] : [node],
      };
    }
  },
};

/** Whether a node refuses this client in a way that a rejected certificate would explain. */
function refusesClient(id: number, view: ClusterView): boolean {
  const code = view.nodes.find((node) => node.id === id)?.error?.code;
  return code === 'E_CONN_REFUSED' || code === 'E_PERMISSION';
}

/** The links that keep breaking, each once. */
export function flappingLinks(view: ClusterView): { a: number; b: number; flaps: number }[] {
  const reports = statusesOf(view).flatMap((node) =>
    node.links.flatMap(({ id, flaps }) => (flaps ? { a: Math.min(node.id, id), b: Math.max(node.id, id), flaps } : [])),
  );
  return [...new Map(reports.map((link) => [`${link.a} ${link.b}`, link])).values()];
}

export function flapsText(flaps: number): string {
  return `went silent ${flaps} times in a row`;
}

/** The nodes that are connected to node `id`, but cannot open another connection to it. */
export function dialFailures(id: number, view: ClusterView) {
  return statusesOf(view).flatMap((from) => {
    const { dialError: error, saysAddress } = from.links.find((link) => link.id === id) ?? {};
    return error === undefined ? [] : { from, error, saysAddress };
  });
}

function dialRemedy(name: string, address: string, failures: readonly { error: string }[]): string {
  if (failures.some(({ error }) => error.startsWith(notSecured)))
    return `check the certificate of ${name}, and the CA files of all nodes`;
  return `let every node connect to ${address}, or correct --advertise on ${name}`;
}

/** The harm if the nodes `from` cannot dial a node. Only a voter can lead, and so send a snapshot. */
function dialEffect(from: readonly number[], leads: boolean, view: ClusterView): string {
  const names = (ids: readonly number[]) => ids.map((id) => nameOf(id, view)).join(', ');
  if (leads) return `writes through ${names(from)} fail`;
  const voters = from.filter((id) => votes(id, view));
  if (voters.length > 0) return `it cannot get a snapshot from ${names(voters)}`;
  return `if it led, writes through ${names(from)} would fail`;
}

/** Whether every live member has a steady link to node `id`, and can open another connection to it. */
export function isReachedByAll(id: number, view: ClusterView): boolean {
  const { live, brokenLinks = [] } = withSteadyLinks(situationOf(view));
  const isCut = brokenLinks.some((pair) => pair.includes(id) && pair.every((end) => live.has(end)));
  return !isCut && dialFailures(id, view).length === 0;
}

export function updateHint(id: number, address: string): string {
  return `raftctl member update ${id} --address ${address}`;
}

/**
 * The command that moves the leadership to a voter that all nodes can dial. Empty if there is no such voter, if this
 * client cannot reach the leader, or if a change forbids the transfer.
 */
function handOverHint(members: readonly NodeData[], view: ClusterView): string[] {
  const willing = members.filter(
    ({ id, running, drained, electionsPaused }) =>
      id !== view.ledBy?.id && votes(id, view) && running && !drained && !electionsPaused,
  );
  const dialable = willing.filter(({ id }) => isReachedByAll(id, view));
  if (dialable[0] === undefined || view.leader === undefined || forbidsTransfer(view.leader.change)) return [];
  // A named successor would stay outside the preferred zone after the repair.
  if (dialable.length === willing.length) return ['until then: raftctl leader step-down'];
  return [`until then: raftctl leader transfer ${dialable[0].id}`, ...returnHint(view)];
}

/** How to end a temporary transfer, which overrides the preferred zone. */
export function returnHint({ leader }: ClusterView): string[] {
  const zone = leader?.preferredZone;
  return zone ? [`after the repair: raftctl leader prefer ${shellWord(zone)}`] : [];
}

/** A node that hears a peer: the leader or, if that is hidden too, any other. */
function witnessOf(peer: NodeData, nodes: readonly NodeStatus[], view: ClusterView): string | undefined {
  if (view.leader) return peer.progress?.recentActive ? 'the leader' : undefined;
  const hears = (node: NodeStatus) => node.links.some(({ id }) => id === peer.id) && !linkProblem(node, peer);
  return view.ledBy && nodes.find(hears)?.name;
}

/** Two voters that cannot talk may fail to elect a leader, so the cluster is degraded. Learners need only the leader. */
function linkFinding(a: number, b: number, view: ClusterView): Pick<Finding, 'code' | 'nodes' | 'severity' | 'checks'> {
  const finding = { code: 'W_LINK', nodes: [a, b] } as const;
  if (!votes(a, view) || !votes(b, view)) return { ...finding, severity: 'warning', checks: { network: 'warn' } };
  return { ...finding, severity: 'acts-now', checks: { network: 'warn', quorum: 'warn' } };
}

/** Why a node does not hear a peer. Undefined if it does, or has no link to it. */
export function linkProblem(node: NodeStatus, peer: Pick<NodeStatus, 'id'>): string | undefined {
  const link = node.links.find(({ id }) => id === peer.id);
  if (link === undefined) return undefined;
  const { connected, lastSeenMs, error } = link;
  if (connected && (lastSeenMs ?? 0) <= silentMsMax) return undefined;
  return error || (lastSeenMs === undefined ? 'never connected' : `silent for ${formatDuration(lastSeenMs)}`);
}
