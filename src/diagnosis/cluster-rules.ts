import {
  describeFirstElection,
  destroyedHint,
  laterIncarnationOf,
  missingFounders,
  startAdvice,
} from '../base/lost-quorum.js';
import { notSecured, repeatBootstrapHint, sameReleaseHint } from '../base/peer-facts.js';
import { formatIds } from '../base/units.js';
import { counted, formatDuration, quorumShortage } from '../base/words.js';
import type { GetChangeResponse } from '../client/index.js';
import { joinHint, movedNodes, movedText } from '../client/routing/moved-nodes.js';
import { isCertificateExpired } from '../client/routing/status-error.js';
import { STOPPED, tolerance } from '../planning/members/tolerance.js';
import { judgeSituation, without } from '../planning/members/what-if.js';
import { nameOf, statusesOf } from './cluster-data.js';
import { membersIn, shortageOf, situationOf } from './configuration.js';
import { type Facts, type Finding, nodeLine, type Rules, shutOut, votes } from './finding.js';

/** A change that takes no step for this long is reported as stuck. */
const changeIdleMsMax = 30_000;

/** Findings about the cluster as a whole: leader, quorum, membership changes, versions. */
export const clusterRules = {
  *unavailable(facts) {
    const { leader, quorum } = facts.data;
    if (leader !== null && quorum.available) return;
    const { state = leader === null ? 'there is no leader' : 'writes have stopped', ...cause } =
      laterIncarnation(facts) ??
      changedAddresses(facts) ??
      isolatedLeader(facts) ??
      firstElection(facts) ??
      missingVoters(facts) ??
      hiddenMajority(facts) ??
      failedElection(facts);
    yield {
      id: 'no-leader',
      code: 'W_NO_LEADER',
      severity: 'acts-now',
      ...cause,
      what: `${state}: ${cause.what}`,
      checks: { ...(leader === null && { leader: 'fail' }), ...(!quorum.available && { quorum: 'fail' }) },
    };
  },

  /** `diskRules` names each disk. Writes need a leader with ample space, and a majority that is not nearly full. */
  *noSpace({ view, members, data: { leader, quorum } }) {
    if (leader === null || !quorum.available) return;
    const { sets, live } = situationOf(view);
    const able = members.filter(({ id, space }) => live.has(id) && votes(id, view) && space !== 'full');
    const isMajority = (nodes: typeof able) => tolerance(sets, new Set(nodes.map(({ id }) => id))) !== STOPPED;
    const roomy = able.filter(({ id }) => !view.nodes.find((node) => node.id === id)?.status?.space?.nearlyFull);
    if (isMajority(roomy) && able.some(({ space }) => space !== 'low')) return;
    yield {
      id: 'disk',
      code: 'W_NO_SPACE',
      severity: 'acts-now',
      what: 'writes have stopped: too few voters have disk space',
      evidence: isMajority(able) ? [] : ['after a change of leader, linearizable reads and leases may fail too'],
      next: ['free some space on the nodes named below'],
      checks: { quorum: 'fail' },
    };
  },

  /** A voter that catches up answers heartbeats, so it counts as live. But it acknowledges no new entries. */
  *lateMajority({ view, members, data: { leader, quorum } }) {
    if (leader === null || !quorum.available) return;
    const { sets, live } = situationOf(view);
    const commit = view.leader?.hardState?.commit ?? 0;
    const late = members.filter(({ id, space, progress }) => {
      const { state, needsSnapshot, farBehind, match } = progress ?? {};
      const isLate = state === 'snapshot' || needsSnapshot || (farBehind && (match ?? commit) < commit);
      return isLate && live.has(id) && votes(id, view) && space !== 'full';
    });
    const nodes = late.map(({ id }) => id);
    if (tolerance(sets, without({ live }, nodes).live) !== STOPPED) return;
    yield {
      id: 'late-majority',
      code: 'W_LATE_MAJORITY',
      severity: 'acts-now',
      what: `writes have stopped: too few voters have caught up; late: ${late.map(({ name }) => name).join(', ')}`,
      next: ['raftctl progress --watch'],
      nodes,
      checks: { quorum: 'fail' },
    };
  },

  *noMargin({ view, data: { leader, quorum } }) {
    if (leader === null || !quorum.available || quorum.tolerates > 0 || quorum.toleratesNominal === 0) return;
    const nodes = quorum.minimalCuts.filter(({ length }) => length === 1).flat();
    // Full disks or stalled nodes have stopped writes already, and have findings of their own.
    if (nodes.length === 0) return;
    yield {
      id: 'no-margin',
      code: 'W_NO_MARGIN',
      severity: 'note',
      what: `one more voter failure (${nodes.map((id) => nameOf(id, view)).join(' or ')}) stops writes`,
      next: [`raftctl what-if --down ${nodes[0]}`],
      nodes,
      checks: { quorum: 'warn' },
    };
  },

  *tolerance({ data: { quorum }, requireTolerance }) {
    if (requireTolerance === undefined || (quorum.available && quorum.tolerates >= requireTolerance)) return;
    const what = `tolerates ${counted(quorum.tolerates, 'failure')}, ${requireTolerance} required`;
    yield { id: 'tolerance', code: 'W_TOLERANCE', severity: 'note', what, checks: { tolerance: 'fail' } };
  },

  *runningChange({ data: { change, changeState, config, quorum }, extra }) {
    if (change === null) return;
    const { phase = '', text = '', runsMs = null, stillMs = 0 } = changeState ?? {};
    // A spare may wait for its promotion for months.
    const isStandby = phase === 'ready' && !config.joint;
    const isStuck = extra?.change?.stuck || phase === 'stuck' || phase === 'in-doubt';
    const seemsStuck = isStuck || !quorum.available || (stillMs > changeIdleMsMax && !isStandby);
    const step = [text.startsWith(phase) ? '' : phase, text].filter(Boolean).join(', ');
    const short = quorum.sets.filter(({ live, needed }) => live < needed).map(({ name }) => name);
    const awaited =
      extra?.change?.catchUp.filter(({ required, ready }) => required && !ready).map(({ id }) => id) ?? [];

    let what = `change ${change} ${runsMs === null ? 'is running' : `has been running for ${formatDuration(runsMs)}`}`;
    if (seemsStuck && stillMs > 0) what += `, without a step for ${formatDuration(stillMs)}`;
    if (step !== '') what += `: ${step}`;
    if (short.length > 0) what += `. It cannot finish or be aborted: no majority of ${short.join(' or ')}`;
    yield {
      id: isStuck ? 'change-stuck' : 'change-running',
      code: seemsStuck ? 'W_CHANGE_STUCK' : 'W_CHANGE',
      severity: isStuck ? 'acts-now' : 'note',
      what,
      evidence: extra?.change ? changeEvidence(extra.change) : [],
      next: ['raftctl member change status', ...(extra?.change?.canAbort ? ['raftctl member change abort'] : [])],
      nodes: [...new Set(extra?.change?.quorums.flatMap(({ missing }) => missing))],
      ...(isStuck && awaited.length > 0 && { nodes: awaited, explains: ['W_UNREACHABLE'] }),
      checks: isStandby ? {} : { configuration: 'warn' },
      forMs: runsMs,
    };
  },

  *jointConfiguration({ data: { config, change, quorum } }) {
    const { joint, index, autoLeave, voters, votersOutgoing } = config;
    if (!joint || (change !== null && (autoLeave || !quorum.available))) return;
    const leave = 'raftctl member change leave';
    yield {
      id: 'joint-left-open',
      code: 'W_JOINT',
      severity: autoLeave ? 'note' : 'warning',
      what: `the configuration ${autoLeave ? 'is joint' : `stays joint until it is left: ${leave}`}`,
      evidence: [`since @${index}, writes need a majority of {${voters}} and of {${votersOutgoing}}`],
      next: autoLeave ? [] : [leave],
      checks: { configuration: 'warn' },
    };
  },

  *versionSkew({ view, members }) {
    const known = members.filter(({ version }) => version !== null);
    const versions = [...new Set(known.map(({ version }) => version))].sort();
    if (versions.length < 2 || hasMixedFormats(view)) return;
    yield {
      id: 'version-skew',
      code: 'W_VERSIONS',
      severity: 'warning',
      what: `the nodes run different versions: ${versions.join(', ')}`,
      evidence: known.map(({ name, version }) => `${name} ${version}`),
      next: ['bring all nodes to the same version, one at a time'],
      checks: { versions: 'warn' },
    };
  },
} satisfies Rules;

/** `identityRules` names the nodes. */
function hasMixedFormats(view: Facts['view']): boolean {
  return new Set(membersIn(view).flatMap(({ status }) => (status ? [status.dataFormat] : []))).size > 1;
}

/** Why the cluster is unavailable. `state` replaces the usual words for the effect. */
type Cause = Pick<Finding, 'what'> & Partial<Finding> & { readonly state?: string };

/** This is only a note, because `identityRules` reports the fenced nodes or the copy. */
function laterIncarnation({ data: { leader, nodes, copies } }: Facts): Cause | undefined {
  const hasMetOne = nodes.some(
    (node) => node.role === 'fenced' || copies.some((copy) => copy.address === node.address),
  );
  if (leader !== null || !hasMetOne) return undefined;
  return { severity: 'note', what: 'the nodes have heard of a later incarnation' };
}

function changedAddresses({ view, data }: Facts): Cause | undefined {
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
function isolatedLeader({ view, members, data: { leader, quorum } }: Facts): Cause | undefined {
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
function firstElection({ view, members, data }: Facts): Cause | undefined {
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

function missingVoters({ view, members, data: { config } }: Facts): Cause | undefined {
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
function hiddenMajority({ view, members }: Facts): Cause | undefined {
  const { sets, live } = situationOf(view);
  const hidden = members.filter(({ id, reachable }) => live.has(id) && !reachable && votes(id, view));
  if (tolerance(sets, new Set(hidden.map(({ id }) => id))) === STOPPED) return undefined;
  const expired = membersIn(view).flatMap(({ name, error }) => (isCertificateExpired(error) ? name : []));
  const renew = `renew the certificates of ${expired.join(', ')}, or check the clock of this machine`;
  return {
    state: 'the leader is unknown',
    what: 'most voters run, but do not serve this client',
    evidence: hidden.map(nodeLine),
    next: [expired.length > 0 ? renew : 'ask those voters, with the settings that they need'],
  };
}

/** A majority is running, but has not elected a leader. */
function failedElection({ view, members }: Facts): Cause {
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

function changeEvidence({ quorums, fromLeader, advice }: GetChangeResponse): string[] {
  const sets = quorums.map(({ set, voters, needed, acked, missing }) => {
    // Only the leader knows which nodes have acknowledged. It does not count them as missing, even if they fail later.
    const state = missing.length > 0 ? [`missing ${missing}`] : fromLeader ? [] : ['all reachable'];
    const counts = [`${needed} needed`, ...(fromLeader ? [`${acked.length} acknowledged`] : []), ...state];
    return `${set} {${formatIds(voters)}}: ${counts.join(', ')}`;
  });
  // Without a leader, the finding about the quorum has better advice: it knows this client's errors too.
  return fromLeader ? [...sets, ...advice] : sets;
}
