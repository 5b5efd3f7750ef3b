/** Turns a survey into an observation. */

import { majority } from '../../base/majority.js';
import { compareIds } from '../../base/member-id.js';
import { shellWord } from '../../base/shell-word.js';
import type { Finding, Member, NotChecked, Observation, Outage, SecurePort } from '../../model/observation.js';
import type { Target } from '../model.js';
import { certificatesIn } from '../probing/port-probe.js';
import { type Server, type Survey, uninitialized } from './survey.js';

export function observationOf(survey: Survey, target: Target): Observation {
  const servers = survey.servers.toSorted((a, b) => compareIds(a.name, b.name));
  // A leader that has just died is still named by its followers.
  const leader = servers.find(
    (server) => server.id === survey.leader && livenessOf(server, survey).liveness !== 'down',
  );
  const members = servers.map((server) => memberOf(server, leader, survey));
  const voters = members.filter(({ role }) => role === 'voter');
  const quorum = quorumOf(voters, leader !== undefined, survey);
  return {
    cluster: survey.cluster,
    leader: leader && { id: leader.id, term: leader.own?.term },
    quorum,
    outage: survey.outage ?? (leader && quorum !== 'proven' ? stallOutage(voters, leader, survey) : undefined),
    isPartial: survey.isPartial,
    voterSets: [voters.map(({ id }) => id)],
    members,
    automation: survey.automation,
    latency: survey.latency,
    certificates: [...certificatesIn(target.tls?.cert, 'client'), ...certificatesIn(target.tls?.ca, 'authority')],
    findings: [
      ...survey.findings,
      ...stallFindings(voters),
      ...addressFindings(servers, survey),
      ...strayFindings(survey),
    ],
    notChecked: [...survey.notChecked, ...unasked(members, leader !== undefined)],
    details: {},
  };
}

/**
 * Vault and Nomad have no read that confirms the leadership: their leaders answer alone until a lease ends. So this
 * client does what the leader would: it counts the voters that have confirmed the leader during this look.
 * Consul has such a read, but a voter that stores nothing confirms it too. After any sign of that, the count decides.
 */
function quorumOf(voters: readonly Member[], hasLeader: boolean, survey: Survey): Observation['quorum'] {
  const isMajority = (test: (voter: Member) => boolean) => voters.filter(test).length >= majority(voters.length);
  if (hasLeader) {
    if (survey.isVerified === false || survey.commits === false) return 'unknown';
    const isDoubted = survey.servers.some(
      ({ role, isStalled, missedBy }) => role === 'voter' && (isStalled || missedBy === 'leader'),
    );
    const isConfirmed =
      survey.isLeaderHeard &&
      !survey.isPartial &&
      isMajority(({ replicates, isStalled }) => replicates === true && !isStalled);
    return isConfirmed || (survey.isVerified && !isDoubted) ? 'proven' : 'unknown';
  }
  const hasWitness = voters.some(({ seenBy }) => seenBy === 'itself');
  return hasWitness && !survey.isPartial && !isMajority(survives) ? 'lost' : 'unknown';
}

/** The outage of a cluster whose leader still has a majority for its heartbeats, but none for its entries. */
function stallOutage(voters: readonly Member[], leader: Server, { commits }: Survey): Outage | undefined {
  if (commits !== false && !voters.some(({ isStalled }) => isStalled)) return undefined;
  const able = voters.filter(({ liveness, isStalled }) => liveness !== 'down' && !isStalled);
  const unable = voters.filter((voter) => !able.includes(voter));
  const hasStopped = commits === false || able.length < majority(voters.length);
  return {
    what: `no majority ${hasStopped ? 'stores' : 'is known to store'} the entries of the leader ${leader.name}`,
    effect: hasStopped ? 'writes have stopped' : undefined,
    evidence: unable.map(({ name, isStalled }) => `${name} ${isStalled ? 'is stalled' : 'is down'}`),
    next: ['start the voters that are down, and check the disks of the others'],
    nodes: unable.map(({ id }) => id),
  };
}

function* stallFindings(voters: readonly Member[]): Generator<Finding> {
  for (const { id, name, lag } of voters.filter(({ isStalled }) => isStalled)) {
    yield {
      id: 'stalled-node',
      code: 'W_STALLED',
      severity: 'acts-now',
      what: `${name} follows the leader, but does not store its entries in time`,
      evidence: [`${lag ? `it lacks ${lag} of them, and ` : 'it '}does not count for writes`],
      next: [
        'if it has just started, let it catch up: raftctl wait healthy',
        `otherwise check the disk and the log of ${name}`,
      ],
      nodes: [id],
      explains: ['W_LAG'],
      checks: { replication: 'fail' },
    };
  }
}

/** A leader dials its followers, so writes can work while no server could reach it at its listed address. */
function* addressFindings(servers: readonly Server[], { isPartial }: Survey): Generator<Finding> {
  for (const { id, name, address, movedTo } of isPartial ? [] : servers) {
    if (movedTo === undefined) continue;
    const replace = `stop ${name}, run raftctl member remove ${shellWord(name)}, and let it join with an empty data directory`;
    yield {
      id: 'listed-address',
      code: 'W_ADDRESS',
      severity: 'warning',
      what: `${name} has the address ${movedTo}, but Raft lists it at ${address}`,
      evidence: ['the other servers dial the listed address, so they lose this one at the next election'],
      next: [
        `give ${name} the address ${address} in its configuration, and restart it`,
        `or: ${servers.length > 1 ? replace : `stop it, and list it at ${movedTo} in raft/peers.json`}`,
      ],
      nodes: [id],
      peerProblem: `it has the address ${movedTo}, and is listed at ${address}`,
      checks: { members: 'warn' },
    };
  }
}

/** Whether a server may still run with its data. */
export function survives({ liveness, state }: Member): boolean {
  return liveness !== 'down' && state !== uninitialized;
}

function livenessOf(server: Server, survey: Survey): Pick<Member, 'liveness' | 'seenBy'> {
  const { id, own, silence, port, isHeard, missedBy } = server;
  if (own) return { liveness: 'live', seenBy: 'itself' };
  if (isHeard || (id === survey.leader && survey.isLeaderHeard)) return { liveness: 'live', seenBy: 'leader' };
  if (port?.state === 'open') {
    // The kernel also accepts connections for a process that hangs, so no verdict may count on this server.
    return { liveness: 'unknown', seenBy: 'port' };
  }
  // A firewall refuses connections too, but then at every server.
  const areOthersOpen = survey.servers.some((other) => other.port?.state === 'open');
  if (port?.state === 'refused' && areOthersOpen) return { liveness: 'down', seenBy: 'port' };
  if (missedBy) return { liveness: 'down', seenBy: missedBy };
  const isRefused = silence?.error.code === 'E_CONN_REFUSED' && port?.state !== 'silent';
  return isRefused ? { liveness: 'down', seenBy: 'port' } : { liveness: 'unknown', seenBy: 'nobody' };
}

function memberOf(server: Server, leader: Server | undefined, survey: Survey): Member {
  const { id, name, role, address, own, silence, port, version } = server;
  const { liveness, seenBy } = livenessOf(server, survey);
  const replicates = () => {
    if (liveness === 'down' || own?.state !== undefined) return false;
    if (leader === undefined) return undefined;
    if (own) return server === leader || own.follows;
    if (seenBy === 'leader') return true;
    return server.missedBy ? false : undefined;
  };
  const [commit, held] = [leader?.own?.commit, own?.lastEntry?.index ?? own?.commit];
  const isExpired = port?.certificates.some(({ use, endsMs }) => use === 'peer' && endsMs < Date.now());
  return {
    ...{ id, name, role, liveness, seenBy, version },
    address: own?.url ?? silence?.url,
    peerAddresses: address === undefined ? [] : [address],
    error: own ? undefined : silence?.error,
    mayHang: !own && silence?.error.code === 'E_CONN_TIMEOUT' && (address === undefined || port?.state === 'open'),
    replicates: replicates(),
    isStalled: server.isStalled,
    servingProblem: server.servingProblem,
    notReady: server.servingProblem,
    startedMs: server.startedMs,
    state: own?.state,
    term: own?.term,
    commit: own?.commit,
    commitMark: own?.commitMark,
    applied: own?.applied,
    lastEntry: own?.lastEntry,
    lag: commit === undefined || held === undefined ? undefined : Math.max(commit - held, 0),
    restartProblem: isExpired ? 'its certificate for Raft has expired' : server.restartProblem,
    staysLearner: server.staysLearner,
    // Nomad and Consul usually have one certificate for both ports.
    certificates: own?.certificates.length
      ? [...own.certificates, ...(port?.certificates ?? []).filter((one) => !own.certificates.some(isSame(one)))]
      : (port?.certificates ?? []),
    securePeerPorts: securePeerPortsOf(server, survey),
    details: { ...(own?.dataDir && { dataDir: own.dataDir }), ...(own?.seal && { seal: own.seal }) },
  };
}

function securePeerPortsOf({ address, port }: Server, { peerTls }: Survey): SecurePort[] {
  if (peerTls === undefined || address === undefined) return [];
  const unasked = peerTls === 'yes' ? 'was not asked' : 'may use TLS, but no server has told this client';
  return [{ certificates: [], ...port, address, problem: port?.problem ?? unasked }];
}

type Dates = Member['certificates'][number];
const isSame = (one: Dates) => (other: Dates) => one.subject === other.subject && one.endsMs === other.endsMs;

function* unasked(members: readonly Member[], hasLeader: boolean): Generator<NotChecked> {
  const unsure = members.filter(
    ({ seenBy, replicates }) => hasLeader && seenBy === 'itself' && replicates === undefined,
  );
  if (unsure.length > 0) {
    yield { check: `the replication to ${unsure.map(({ name }) => name).join(', ')}`, reason: 'no answer tells it' };
  }
  const names = members.flatMap(({ name, address, liveness }) => (address || liveness === 'down' ? [] : name));
  if (names.length === 0) return;
  const check = `the own state of ${names.join(', ')}`;
  yield { check, reason: 'no HTTP address is known; name every server with -e' };
}

/** A stray endpoint may be a listed server under another name. It is only reported if too few servers are silent. */
function* strayFindings({ strays, servers }: Survey): Generator<Finding> {
  if (strays.length <= servers.filter(({ own, silence }) => !own && !silence).length) return;
  yield {
    id: 'stray-endpoint',
    code: 'W_ENDPOINT',
    severity: 'warning',
    what: 'an endpoint does not answer, and the cluster lists no such server',
    evidence: strays.map(({ error }) => error.message),
    next: [
      'if autopilot has removed that server, start it again',
      'if it is gone for good, drop it from the endpoints',
    ],
  };
}
