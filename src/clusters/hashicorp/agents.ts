/** Surveys the servers of Nomad or Consul, whose agents have nearly the same API. */
import { orError, RaftctlError } from '../../base/errors.js';
import type { LookOptions } from '../model.js';
import type { Automation, Finding, NotChecked } from '../observation.js';
import type { Api, Contact } from './api.js';
import { countAt, durationMsAt, fieldAt, flagAt, listAt, serversMax, textAt } from './fields.js';
import { heardAgain, type Peer, peerAt, prevented, probePeers, type Server, type Survey } from './survey.js';

/** What differs between the two products. */
export interface Dialect {
  /** Reads `/v1/agent/self`. */
  self(json: unknown): Self;
  /** The word for the scope of one Raft cluster. It is also the key in the target's settings. */
  readonly scope: 'region' | 'datacenter';
  /** The tags that a server of this scope has in gossip. */
  tags(scope: string): Readonly<Record<string, string>>;
  /** A server's name without its scope. */
  shortName(name: string, scope: string): string;
  /** The rules that a token needs. */
  readonly needs: Readonly<Record<'self' | 'gossip' | 'configuration' | 'autopilot', string>>;
  /** A read that the leader answers only after a majority has confirmed it. */
  readonly verifiedRead?: string;
  /** The byte that makes a Raft port switch to TLS. */
  readonly tlsByte: number;
}

interface Self {
  readonly scope: string | undefined;
  /** Its entry in gossip. */
  readonly member: unknown;
  /** The figures of Raft. A client agent has none. */
  readonly raft: unknown;
  /** The Raft address of the leader that it hears. */
  readonly leaderAddress: string | undefined;
  readonly dataDir: string | undefined;
  readonly hasPeerTls: boolean;
}

type Witness = Self & { readonly id: string; readonly contact: Contact };
type Get = (url: string, path: string, needs: string, accepts?: number[]) => Promise<unknown>;

/** Autopilot asks each server every 2 s, and waits up to 1 s for those that are silent. */
const autopilotRoundMs = 3200;

export async function surveyAgents(api: Api, dialect: Dialect, { signal, isThorough }: LookOptions): Promise<Survey> {
  const { needs } = dialect;
  const get: Get = async (url, path, needs, accepts = []) =>
    (await api.ask(url, { path: `/v1/${path}`, needs, accepts, signal })).json;
  const contacts = await api.contacts(signal);
  const { witnesses, scope, denial, failures } = await askAgents(api, dialect, contacts, get);
  const via = (witnesses[0]?.contact ?? contacts.find(({ isOwn }) => isOwn))?.url ?? '';
  const { peers, claimed } =
    witnesses.length > 0 ? ownConfiguration(witnesses) : await relayedConfiguration(via, dialect, get, denial);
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
  const fromLeader = (path: string, accepts?: number[]) =>
    leaderUrl === undefined ? undefined : orError(get(leaderUrl, path, needs.autopilot, accepts));
  const readHealth = () => fromLeader('operator/autopilot/health', [429]);
  const [ports, members, health, settings, verified] = await Promise.all([
    probing,
    orError(get(via, 'agent/members', needs.gossip)),
    readHealth(),
    fromLeader('operator/autopilot/configuration'),
    dialect.verifiedRead === undefined ? undefined : fromLeader(dialect.verifiedRead),
  ]);
  const gossip = gossipOf([...witnesses.map(({ member }) => member), ...entriesOf(members)], dialect, scope);
  const autopilot = autopilotOf(health);
  const silenceOf = (id: string) => failures.find(({ url }) => peerAt(url, peers)?.id === id);
  const awaited = silent.flatMap(({ id }) => (silenceOf(id) || ports.get(id)?.state === 'refused' ? [] : id));
  const followers = awaited.filter((id) => id !== claimed?.id);
  const heard = await heardAgain(
    followers,
    stampsOf(health),
    async () => stampsOf(await readHealth()),
    autopilotRoundMs,
  );

  const leading = witnessOf(claimed?.id);
  const removed = witnesses.filter(({ id }) => !peers.some((peer) => peer.id === id));
  const servers = [...peers, ...removed.map(({ id }): Peer => ({ id, name: id, role: 'none' }))].map((peer): Server => {
    const { id } = peer;
    const [witness, rumour, judged] = [witnessOf(id), gossip.get(id), autopilot.get(id)];
    const name = rumour?.name ?? textAt(judged, 'Name') ?? peer.name;
    const isGivenUp = rumour !== undefined && rumour.status !== 'alive';
    return {
      ...peer,
      name: dialect.shortName(name, scope),
      version: rumour?.version ?? textAt(judged, 'Version'),
      own: witness && ownWordOf(witness, claimed, leading),
      silence: witness ? undefined : silenceOf(id),
      port: ports.get(id),
      isHeard: heard.has(id),
      missedBy: isGivenUp ? 'peers' : flagAt(judged, 'Healthy') === false ? 'leader' : undefined,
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
  return {
    cluster: { id: '', name: scope },
    servers,
    leader: leading && !isLeader(leading) ? undefined : claimed?.id,
    isLeaderHeard: isLeaderHeard || isVerified,
    isVerified: dialect.verifiedRead === undefined ? undefined : isVerified,
    automation: { ...automationOf(settings), votersExpected },
    strays: failures.filter((failure) => !servers.some(({ silence }) => silence === failure)),
    findings: [...outsiders(servers, gossip, dialect, scope), ...unjoined(contacts)],
    notChecked,
  };
}

/** Asks every agent about itself. */
async function askAgents(api: Api, dialect: Dialect, contacts: readonly Contact[], get: Get) {
  const asked = contacts.filter(({ isOwn }) => isOwn);
  if (asked.length === 0) {
    const hint = 'start as many servers as bootstrap_expect says, with retry_join naming each other';
    throw new RaftctlError('E_NOT_BOOTSTRAPPED', 'the servers that answer have not formed a cluster yet', { hint });
  }
  const answers = await Promise.all(asked.map(({ url }) => orError(get(url, 'agent/self', dialect.needs.self))));
  const failures = contacts.flatMap(({ url, error }) => (error ? { url, error } : []));
  const witnesses: Witness[] = [];
  let scope = '';
  let denial: RaftctlError | undefined;
  for (const [at, contact] of asked.entries()) {
    const answer = answers[at];
    if (answer instanceof RaftctlError) {
      if (answer.code === 'E_PERMISSION') denial = answer;
      else failures.push({ url: contact.url, error: answer });
      continue;
    }
    const self = dialect.self(answer);
    const id = textAt(self.member, 'Tags', 'id');
    scope = self.scope ?? scope;
    if (self.raft && id && !witnesses.some((other) => other.id === id)) witnesses.push({ ...self, id, contact });
  }
  const wanted = api.target.settings?.[dialect.scope];
  if (wanted && scope && wanted !== scope) {
    const message = `the endpoints are in the ${dialect.scope} ${scope}, and not in ${wanted}`;
    throw new RaftctlError('E_WRONG_CLUSTER', message, { hint: `name the servers of ${wanted} with -e` });
  }
  return { witnesses, scope, denial, failures };
}

const isLeader = ({ raft }: Witness) => textAt(raft, 'state') === 'Leader';
const termOf = ({ raft }: Witness) => countAt(raft, 'term');

/** The configuration of the leader, or else of the server with the newest log. It needs no leader and few rights. */
function ownConfiguration(witnesses: readonly Witness[]) {
  const byNewest = (key: string) => (a: Witness, b: Witness) =>
    (countAt(b.raft, key) ?? 0) - (countAt(a.raft, key) ?? 0);
  const newest = witnesses.toSorted(byNewest('last_log_index')).sort(byNewest('last_log_term'));
  const leading = newest.filter(isLeader).sort(byNewest('term'))[0];
  const text = fieldAt((leading ?? newest[0])?.raft, 'latest_configuration');
  const entries = String(text).matchAll(/\{Suffrage:(\w{1,16}) ID:(\S{1,300}) Address:([^\s}]{1,300})\}/g);
  const peers = [...entries.take(serversMax)].map(
    ([, suffrage, id = '', address]): Peer => ({
      id,
      name: id,
      address,
      role: suffrage === 'Voter' ? 'voter' : 'learner',
    }),
  );
  if (peers.length === 0) throw new RaftctlError('E_VERSION_SKEW', 'the servers tell no Raft configuration');
  const voters = newest.filter(({ id }) => peers.some((peer) => peer.id === id && peer.role === 'voter'));
  const address = voters.sort(byNewest('term')).find(({ leaderAddress }) => leaderAddress)?.leaderAddress;
  return { peers, claimed: peers.find((peer) => (leading ? peer.id === leading.id : peer.address === address)) };
}

/** The configuration of any server, through a client agent or with a token that may not read agents. */
async function relayedConfiguration(url: string, { needs }: Dialect, get: Get, denial: RaftctlError | undefined) {
  const json = await get(url, 'operator/raft/configuration?stale', needs.configuration).catch((thrown) =>
    Promise.reject(denial ?? thrown),
  );
  const listed = listAt(json, 'Servers').slice(0, serversMax);
  const peers = listed.map((server): Peer => {
    const [id = '', name] = [textAt(server, 'ID'), textAt(server, 'Node')];
    const role = flagAt(server, 'Voter') ? 'voter' : 'learner';
    return { id, name: name === '(unknown)' ? id : (name ?? id), address: textAt(server, 'Address'), role };
  });
  if (peers.length === 0) throw new RaftctlError('E_VERSION_SKEW', `${url} tells no Raft configuration`);
  return { peers, claimed: peers[listed.findIndex((server) => flagAt(server, 'Leader'))] };
}

function ownWordOf(witness: Witness, claimed: Peer | undefined, leading: Witness | undefined): Server['own'] {
  const { raft, contact, leaderAddress, dataDir } = witness;
  const [term, index] = [countAt(raft, 'last_log_term'), countAt(raft, 'last_log_index')];
  const isInTerm = leading === undefined || termOf(witness) === termOf(leading);
  return {
    url: contact.url,
    certificates: contact.certificates,
    follows: textAt(raft, 'state') === 'Follower' && leaderAddress === claimed?.address && isInTerm,
    term: termOf(witness),
    commit: countAt(raft, 'commit_index'),
    applied: countAt(raft, 'applied_index'),
    lastEntry: term === undefined || index === undefined ? undefined : { term, index },
    dataDir,
  };
}

/** Nomad wraps the list of members. */
const entriesOf = (members: unknown) => [...listAt(members), ...listAt(members, 'Members')];

/** Consul gives the status as a number. */
const statuses = ['none', 'alive', 'leaving', 'left', 'failed'];

/** The servers of this cluster in gossip, by id. Gossip also has clients, and the servers of other regions. */
function gossipOf(entries: readonly unknown[], dialect: Dialect, scope: string) {
  const tags = Object.entries(dialect.tags(scope));
  const servers = entries.filter((entry) => tags.every(([key, value]) => textAt(entry, 'Tags', key) === value));
  const rumours = servers.slice(0, 4 * serversMax).map((entry) => ({
    id: textAt(entry, 'Tags', 'id') ?? '',
    name: textAt(entry, 'Name'),
    status: statuses[countAt(entry, 'Status') ?? -1] ?? textAt(entry, 'Status'),
    version: textAt(entry, 'Tags', 'build')?.replace(/:.*/s, ''),
    expect: countAt(entry, 'Tags', 'expect'),
  }));
  return new Map(rumours.map((rumour) => [rumour.id, rumour]));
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

/** Servers that gossip knows and Raft does not. One that has left stays there for days, so this is only a note. */
function* outsiders(
  servers: readonly Server[],
  gossip: ReturnType<typeof gossipOf>,
  dialect: Dialect,
  scope: string,
): Generator<Finding> {
  for (const { id, name = id, status } of gossip.values()) {
    if (servers.some((server) => server.id === id && server.role !== 'none')) continue;
    const what = `${dialect.shortName(name, scope)} is not in the Raft configuration, and gossip lists it as ${status}`;
    yield { id: 'not-in-raft', code: 'W_NOT_IN_RAFT', severity: 'note', what };
  }
}

function* unjoined(contacts: readonly Contact[]): Generator<Finding> {
  for (const { url } of contacts.filter(({ identity }) => identity?.marks.length === 0)) {
    const next = ['check that its retry_join names the other servers'];
    yield { id: 'not-joined', code: 'W_NOT_JOINED', severity: 'warning', what: `${url} has joined no cluster`, next };
  }
}
