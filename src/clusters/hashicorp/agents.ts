/** Surveys the servers of Nomad or Consul, whose agents have nearly the same API. */

import { optional, orError, RaftctlError } from '../../base/errors.js';
import { countAt, durationMsAt, flagAt, listAt, textAt } from '../../base/json-fields.js';
import type { Automation, Finding, NotChecked } from '../../model/observation.js';
import { seemsDown } from '../../rpc/status-error.js';
import type { LookOptions } from '../model.js';
import { timed } from '../probing/timed.js';
import type { Api } from './api.js';
import { buildOf, entriesOf, gossipOf, outsiders, raftAddressOf } from './gossip.js';
import { testProgress } from './progress.js';
import { problemText, servingFindings, testServing } from './serving.js';
import { withStartTimes } from './start-times.js';
import {
  heardAgain,
  latencyOf,
  type Peer,
  peerAt,
  prevented,
  probePeers,
  type Server,
  type Survey,
  saysNothing,
  uninitialized,
} from './survey.js';
import {
  askAgents,
  type Dialect,
  type Get,
  isLeader,
  isWholeSelf,
  ownConfiguration,
  ownWordOf,
  relayedConfiguration,
  resetTerms,
} from './witnesses.js';

/** Autopilot asks each server every 2 s, and waits up to 1 s for those that are silent. */
const autopilotRoundMs = 3200;

export async function surveyAgents(api: Api, dialect: Dialect, options: LookOptions): Promise<Survey> {
  const { signal, isThorough } = options;
  const { needs } = dialect;
  const { get, contacts, witnesses, scope, denial, failures, via, peers, claimed } = await readPeers(
    api,
    dialect,
    signal,
  );
  const witnessOf = (id: string | undefined) => witnesses.find((witness) => witness.id === id);

  const silent = peers.filter(({ id }) => !witnessOf(id));
  const tlsByte = witnesses.some(({ hasPeerTls }) => hasPeerTls) ? dialect.tlsByte : undefined;
  // The ports of the servers that answer show whether a firewall is in the way.
  const isProbed = silent.length > 0 || (isThorough && tlsByte !== undefined);
  const probing = probePeers(api.target, isProbed ? peers : [], { signal, tlsByte });
  // Without a leader, a forwarded call is held for seconds.
  const mayLead = async ({ id }: Peer) => {
    const probes = witnessOf(id) ? undefined : await probing;
    return probes?.get(id)?.state !== 'refused' || !probes.values().some(({ state }) => state === 'open');
  };
  const leaderUrl = claimed && (await mayLead(claimed)) ? (witnessOf(claimed.id)?.contact.url ?? via) : undefined;
  const fromLeader = (path: string, more?: Parameters<Get>[3]) =>
    leaderUrl === undefined ? undefined : orError(get(leaderUrl, path, needs.autopilot, more));
  // The status 429 means that a server is not healthy, unless it comes from a rate limit.
  const readHealth = () =>
    fromLeader('operator/autopilot/health', { accepts: [429], expects: (json) => listAt(json, 'Servers').length > 0 });
  const leading = witnessOf(claimed?.id);
  const following = witnesses.filter(
    (one) => peers.some(({ id }) => id === one.id) && (one === leading || ownWordOf(one, claimed, leading)?.follows),
  );
  const pool = { get, dialect, scope, peers, leader: claimed?.id, via: leading?.contact.url ?? via };
  const [ports, { members, problems }, health, settingsRead, verifiedRead] = await Promise.all([
    probing,
    testServing({ ...pool, witnesses: leaderUrl === undefined ? [] : following }),
    readHealth(),
    timed(() => fromLeader('operator/autopilot/configuration')),
    timed(() => (dialect.verifiedRead === undefined ? undefined : fromLeader(dialect.verifiedRead))),
  ]);
  const [settings, verified] = [settingsRead.result, verifiedRead.result];
  const gossip = gossipOf([...witnesses.map(({ member }) => member), ...entriesOf(members)], dialect, scope);
  const autopilot = autopilotOf(health);
  const silenceOf = (id: string) => failures.find(({ url }) => peerAt(url, peers)?.id === id);
  const unjoined = contacts.filter(({ identity }) => identity?.marks.length === 0);
  const emptyOf = (id: string) => unjoined.find(({ url }) => peerAt(url, peers)?.id === id);
  const isHopeless = (id: string) =>
    ports.get(id)?.state === 'refused' || silenceOf(id)?.error.code === 'E_CONN_TIMEOUT';
  const awaited = silent.flatMap(({ id }) => (id === claimed?.id || isHopeless(id) ? [] : id));
  const heard = await heardAgain(awaited, stampsOf(health), async () => stampsOf(await readHealth()), autopilotRoundMs);

  // Autopilot also calls a slow server unhealthy. One that runs and refuses to tell its id may be any of them.
  const mayBeAmongMute = failures.some(
    ({ url, error }) => !seemsDown(error) && contacts.some((one) => one.url === url && one.isOwn),
  );
  // Autopilot keeps one voter in each redundancy zone.
  const hasZones = textAt(settings, 'RedundancyZoneTag') !== undefined || flagAt(settings, 'EnableRedundancyZones');
  const removed = witnesses.filter(({ id }) => !peers.some((peer) => peer.id === id));
  const servers = [...peers, ...removed.map(({ id }): Peer => ({ id, name: id, role: 'none' }))].map((peer): Server => {
    const { id } = peer;
    const [witness, rumour, judged] = [witnessOf(id), gossip.get(id), autopilot.get(id)];
    const empty = emptyOf(id);
    const isGivenUp = rumour?.status !== undefined && rumour.status !== 'alive';
    const ownAddress = raftAddressOf(witness?.member);
    const problem = problems.get(id);
    return {
      ...peer,
      name: rumour?.name ?? dialect.shortName(textAt(judged, 'Name') ?? peer.name, scope),
      // Gossip may still have the version from before a restart.
      version: buildOf(witness?.member) ?? rumour?.version ?? textAt(judged, 'Version'),
      servingProblem: problem && `it ${problemText(problem)}`,
      own: witness
        ? ownWordOf(witness, claimed, leading)
        : empty && { url: empty.url, certificates: empty.certificates, state: uninitialized, follows: false },
      silence: witness ? undefined : silenceOf(id),
      movedTo: peer.address === undefined || ownAddress === peer.address ? undefined : ownAddress,
      staysLearner: peer.role === 'learner' && (hasZones || rumour?.isNonVoter),
      port: ports.get(id),
      isHeard: heard.has(id),
      reportedIndex: countAt(judged, 'LastIndex'),
      missedBy: isGivenUp ? 'peers' : flagAt(judged, 'Healthy') === false && !mayBeAmongMute ? 'leader' : undefined,
    };
  });

  const expected = gossip.values().flatMap(({ expect, status }) => (status === 'alive' && expect ? [expect] : []));
  const votersExpected = Math.max(0, ...expected) || undefined;
  const isLeaderHeard = leading ? isLeader(leading) : flagAt(autopilot.get(claimed?.id ?? ''), 'Leader') === true;
  const isVerified = verified !== undefined && !(verified instanceof RaftctlError);
  const notChecked: NotChecked[] = [
    ...(denial ? [prevented("each server's own state", denial)] : []),
    ...(members instanceof RaftctlError ? [prevented('gossip', members)] : []),
    ...(settings instanceof RaftctlError ? [prevented('autopilot', settings)] : []),
    // Consul hides the nodes that the token may not read.
    ...(Array.isArray(members) && members.length === 0
      ? [{ check: 'gossip', reason: `it needs: ${needs.gossip}` }]
      : []),
  ];
  const survey: Survey = {
    cluster: { id: '', name: scope },
    servers,
    leader: leading && !isLeader(leading) ? undefined : claimed?.id,
    isLeaderHeard: isLeaderHeard || isVerified,
    isVerified: dialect.verifiedRead === undefined || saysNothing(verified) ? undefined : isVerified,
    peerTls: witnesses.length === 0 ? 'unknown' : tlsByte === undefined ? undefined : 'yes',
    latency: dialect.verifiedRead ? latencyOf('quorum-read', verifiedRead) : latencyOf('leader-read', settingsRead),
    automation: { ...automationOf(settings), votersExpected },
    strays: failures.filter((failure) => !servers.some(({ silence }) => silence === failure)),
    findings: [
      ...outsiders(
        servers,
        gossip,
        witnesses.filter(isLeader).map(({ id }) => id),
      ),
      ...servingFindings(servers, problems, claimed?.id),
      ...(claimed ? resetTerms(witnesses, servers) : []),
      ...unjoined.map(({ url }) => notJoined(url, peerAt(url, peers))),
    ],
    notChecked,
  };
  return testProgress(await withStartTimes(survey, api, options), {
    async indexes({ id }, url) {
      const witness = witnessOf(id);
      const self = dialect.self(await get(url, 'agent/self', needs.self));
      // A load balancer may lead to another server each time.
      if (witness === undefined || textAt(self.member, 'Tags', 'id') !== id || !isWholeSelf(self)) return undefined;
      return ownWordOf({ ...witness, ...self }, claimed, leading);
    },
    reportedIndex: async (id) => countAt(autopilotOf(await readHealth()).get(id), 'LastIndex'),
    reportMs: autopilotRoundMs,
  });
}

/** The servers in the Raft configuration, with the names that gossip gives them. */
export async function listPeers(api: Api, dialect: Dialect): Promise<Peer[]> {
  const { get, witnesses, scope, via, peers } = await readPeers(api, dialect);
  const members = await optional(get(via, 'agent/members', dialect.needs.gossip));
  const gossip = gossipOf([...witnesses.map(({ member }) => member), ...entriesOf(members)], dialect, scope);
  return peers.map((peer) => ({ ...peer, name: gossip.get(peer.id)?.name ?? dialect.shortName(peer.name, scope) }));
}

/** Asks the agents about themselves, and for the Raft configuration. */
async function readPeers(api: Api, dialect: Dialect, signal?: AbortSignal) {
  const get: Get = async (url, path, needs, more) =>
    (await api.ask(url, { path: `/v1/${path}`, needs, signal, ...more })).json;
  const contacts = await api.contacts(signal);
  const { witnesses, scope, denial, failures } = await askAgents(dialect, contacts, get);
  const via = (witnesses[0]?.contact ?? contacts.find(({ isOwn }) => isOwn))?.url ?? '';
  const { peers, claimed } =
    witnesses.length > 0 ? ownConfiguration(witnesses) : await relayedConfiguration(via, dialect, get, denial);
  return { get, contacts, witnesses, scope, denial, failures, via, peers, claimed };
}

function autopilotOf(health: unknown): Map<string, unknown> {
  return new Map(listAt(health, 'Servers').map((server) => [textAt(server, 'ID') ?? '', server]));
}

/** Autopilot repeats the last figures of a server that has stopped answering. Fresh ones differ in `LastContact`. */
function stampsOf(health: unknown) {
  const stampOf = (server: unknown) => (flagAt(server, 'Healthy') ? textAt(server, 'LastContact') : undefined);
  return new Map(
    autopilotOf(health)
      .entries()
      .map(([id, server]) => [id, stampOf(server)]),
  );
}

function automationOf(settings: unknown): Automation {
  return {
    promotesAfterMs: durationMsAt(settings, 'ServerStabilizationTime'),
    removesDead: flagAt(settings, 'CleanupDeadServers'),
    votersMin: countAt(settings, 'MinQuorum') || undefined,
  };
}

function notJoined(url: string, peer: Peer | undefined): Finding {
  return {
    id: 'not-joined',
    code: 'W_NOT_JOINED',
    severity: 'warning',
    what: `the server at ${url} has no data, and has joined no cluster`,
    next: ['check that its retry_join names the other servers'],
    ...(peer && { nodes: [peer.id], replaces: ['W_SILENT'], checks: { members: 'warn' } }),
  };
}
