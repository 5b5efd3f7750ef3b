import {
  describeFirstElection,
  destroyedHint,
  laterIncarnationOf,
  missingFounders,
  startAdvice,
} from '../../../base/lost-quorum.js';
import { notSecured, repeatBootstrapHint, sameReleaseHint } from '../../../base/peer-facts.js';
import { quorumShortage } from '../../../base/words.js';
import { joinHint, movedNodes, movedText } from '../../../client/routing/moved-nodes.js';
import { nodeLine } from '../../../diagnosis/status-data.js';
import type { Outage } from '../../../model/observation.js';
import { STOPPED, tolerance } from '../../../planning/members/tolerance.js';
import { judgeSituation } from '../../../planning/members/what-if.js';
import { isCertificateExpired } from '../../../rpc/status-error.js';
import { nameOf, statusesOf } from './cluster-data.js';
import { membersIn, shortageOf, situationOf } from './configuration.js';
import { type Facts, shutOut, votes } from './facts.js';

/** Whether the members have different data formats. `identityRules` names them. */
export function hasMixedFormats(view: Facts['view']): boolean {
  return new Set(membersIn(view).flatMap(({ status }) => (status ? [status.dataFormat] : []))).size > 1;
}

/** Why there is no leader, or why it has no majority. */
export function explainOutage(facts: Facts): Outage {
  const cause =
    laterIncarnation(facts) ??
    changedAddresses(facts) ??
    isolatedLeader(facts) ??
    firstElection(facts) ??
    missingVoters(facts) ??
    hiddenMajority(facts) ??
    failedElection(facts);
  const effect = facts.data.leader === null ? 'there is no leader' : 'writes have stopped';
  return { id: 'no-leader', effect, caution: shortageOf(facts.view)?.cautions[0], ...cause };
}

/** This is only a note, because `identityRules` reports the fenced nodes or the copy. */
function laterIncarnation({ data: { leader, nodes, copies } }: Facts): Outage | undefined {
  const hasMetOne = nodes.some(
    (node) => node.role === 'fenced' || copies.some((copy) => copy.address === node.address),
  );
  if (leader !== null || !hasMetOne) return undefined;
  return { severity: 'note', what: 'the nodes have heard of a later incarnation' };
}

function changedAddresses({ view, data }: Facts): Outage | undefined {
  const moved = movedNodes(view.nodes);
  if (data.leader !== null || moved[0] === undefined) return undefined;
  return {
    id: 'moved-node',
    what: `the cluster has other addresses for ${moved.map(({ name }) => name).join(', ')}`,
    evidence: moved.map(movedText),
    next: [
      joinHint(moved[0]),
      data.quorum.available ? 'no restore is needed: all data is still on their disks' : destroyedHint,
    ],
    nodes: moved.map(({ id }) => id),
    explains: shutOut,
  };
}

/** A majority runs with its data, but does not follow the leader. It needs an election, and never a recovery. */
function isolatedLeader({ view, members, data: { leader, quorum } }: Facts): Outage | undefined {
  if (leader === null || quorum.available) return undefined;
  const { sets, live } = situationOf(view);
  const running = situationOf({ ...view, leader: undefined, ledBy: undefined }).live;
  if (tolerance(sets, new Set([...live, ...running])) === STOPPED) return undefined;
  const apart = members.filter(({ id }) => votes(id, view) && running.has(id) && !live.has(id));
  return {
    id: 'isolated-leader',
    what: `enough voters run, but too few of them answer the leader ${nameOf(leader.id, view)}`,
    evidence: apart.map(nodeLine),
    next: ['raftctl check net', 'to wait until a majority has a leader again: raftctl wait tolerance=0'],
    nodes: apart.map(({ id }) => id),
  };
}

/** A majority is not enough here. Voters that run, but do not reach each other, are left to `failedElection`. */
function firstElection({ view, members, data }: Facts): Outage | undefined {
  const nodes = missingFounders(statusesOf(view));
  if (data.leader !== null || nodes.length === 0 || shortageOf(view)?.isSplit) return undefined;
  const missing = members.filter(({ id }) => nodes.includes(id));
  return {
    id: 'first-election',
    ...describeFirstElection(missing.map(({ name }) => name)),
    evidence: missing.map(nodeLine),
    nodes,
    explains: ['W_UNREACHABLE'],
  };
}

function missingVoters({ view, members, data: { config } }: Facts): Outage | undefined {
  const shortage = shortageOf(view);
  if (shortage === undefined) return undefined;
  const nodes = shortage.missing.map(({ id }) => id);
  const counts = shortage.sets.map(({ voters, live }) => {
    const set = config.joint ? ` of {${voters.toSorted((a, b) => a - b)}}` : '';
    return quorumShortage(live, voters.length, set);
  });
  const startable = shortage.missing.filter(({ id, error }) => error && !laterIncarnationOf(id, statusesOf(view)));
  const stopped = shortage.sets.flatMap(({ voters, needed, live }) => {
    const names = startable.flatMap(({ id, name }) => (voters.includes(id) ? name : []));
    return names.length === 0 ? [] : { names, count: needed - live };
  });
  const start = stopped.length === 0 ? [] : [startAdvice(stopped)];
  const { isSplit, cautions } = shortage;
  const isUnfinished = view.strangers.some(({ id, hasMissedBootstrap }) => hasMissedBootstrap && nodes.includes(id));
  const ifLost = cautions.length > 0 ? destroyedHint : 'gone for good? raftctl recover --help';
  const lastResort = isUnfinished ? repeatBootstrapHint : ifLost;
  const joint = config.joint ? ['the configuration is joint: every decision needs a majority of both sets'] : [];
  return {
    id: config.joint ? 'joint-without-majorities' : 'no-quorum',
    what: counts.join('; '),
    evidence: [...joint, ...members.filter(({ id }) => nodes.includes(id)).map(nodeLine)],
    next: isSplit ? [...start, 'see the voters of another incarnation, below'] : [...cautions, ...start, lastResort],
    explains: ['W_UNREACHABLE'],
    nodes,
  };
}

/** A majority runs, but refuses this client. It may have a leader that the other nodes do not hear. */
function hiddenMajority({ view, members }: Facts): Outage | undefined {
  const { sets, live } = situationOf(view);
  const hidden = members.filter(({ id, reachable }) => live.has(id) && !reachable && votes(id, view));
  if (tolerance(sets, new Set(hidden.map(({ id }) => id))) === STOPPED) return undefined;
  const expired = membersIn(view).flatMap(({ name, error }) => (isCertificateExpired(error) ? name : []));
  const renew = `renew the certificates of ${expired.join(', ')}, or check the clock of this machine`;
  return {
    effect: 'the leader is unknown',
    what: 'most voters run, but do not serve this client',
    evidence: hidden.map(nodeLine),
    next: [expired.length > 0 ? renew : 'ask those voters, with the settings that they need'],
  };
}

/** A majority is running, but has not elected a leader. */
function failedElection({ view, members }: Facts): Outage {
  const voters = members.filter(({ set, reachable }) => set.startsWith('voter') && reachable);
  const nodes = voters.map(({ id }) => id);
  const declining = voters.filter(({ electionsPaused }) => electionsPaused);
  if (declining[0] !== undefined && judgeSituation(situationOf(view)).winners.length === 0) {
    return {
      what: 'no reachable voter with an up-to-date log may campaign',
      evidence: declining.map(({ name }) => `${name} has elections paused`),
      next: [`raftctl node election resume ${declining[0].id}`],
      nodes,
    };
  }
  const wait = 'raftctl wait leader --timeout 30s';
  const brokenLinks = view.nodes.flatMap(({ name, status }) =>
    (status?.links ?? [])
      .filter(({ id, connected }) => !connected && nodes.includes(id))
      .map(({ id, error }) => `${name} does not reach ${nameOf(id, view)}${error && `: ${error}`}`),
  );
  if (brokenLinks.length > 0) {
    const isTls = brokenLinks.some((line) => line.includes(notSecured));
    const repair = isTls ? 'compare their certificates and CA files' : 'repair the network between them';
    return {
      what: 'the voters answer this client, but do not reach each other',
      evidence: brokenLinks,
      next: [hasMixedFormats(view) ? sameReleaseHint : repair, wait],
      nodes,
      explains: ['W_LINK'],
    };
  }
  const isSplit = voters.filter(({ role }) => role.endsWith('candidate')).length > 1;
  const what = isSplit ? 'candidates split the votes' : 'an election is running, or about to begin';
  return { what, evidence: voters.map(nodeLine), next: [wait], nodes };
}
