/**
 * Surveys the servers of Vault or OpenBao. A standby goes on naming an active server that has died. So a leader is
 * heard only if it says so itself, or if a call succeeds that a standby has forwarded to it.
 */

import { withoutScheme } from '../../base/address.js';
import { optional, orError, RaftctlError } from '../../base/errors.js';
import { countAt, durationMsAt, fieldAt, flagAt, listAt, serversMax, textAt } from '../../base/json-fields.js';
import { isCertificateExpired } from '../../rpc/status-error.js';
import { type Api, type Contact, originOf, type Product } from '../hashicorp/api.js';
import { testProgress } from '../hashicorp/progress.js';
import { withStartTimes } from '../hashicorp/start-times.js';
import {
  heardAgain,
  latencyOf,
  type Peer,
  prevented,
  probePeers,
  type Server,
  type Survey,
  saysNothing,
  uninitialized,
} from '../hashicorp/survey.js';
import type { LookOptions } from '../model.js';
import { isLoopbackUrl, isSameAddress } from '../probing/advertised.js';
import { timed } from '../probing/timed.js';
import {
  forwardsReads,
  indexesOf,
  isActive,
  namedAddressOf,
  ownWordOf,
  place,
  sealOf,
  standIn,
  standIns,
  stateOf,
  unredacted,
} from './contacts.js';
import { outageOf, recoveryFindings, sealFinding, stateFindings, unreadOutage } from './findings.js';

/** A standby calls the active server every 5 s. */
const echoMs = 5500;
/** Autopilot copies the figures of these calls every 2 s. */
const reportMs = echoMs + 2000;

/** The types of autopilot for a server that it keeps without a vote. */
const permanentTypes = ['non-voter', 'read-replica', 'zone-standby'];

/** Facts from earlier looks. A command that watches thus keeps the names when the active server is lost. */
export interface Memory {
  peers?: readonly Peer[];
  stableSince?: string | undefined;
  readonly idsByUrl: Map<string, string>;
}

export async function surveyVault(api: Api, memory: Memory, options: LookOptions): Promise<Survey> {
  const { signal } = options;
  const { tool } = api.product;
  const askLeader = (url: string) => api.ask(url, { path: '/v1/sys/leader', needs: 'no right', signal });
  const known = await Promise.all((await api.contacts(signal)).map((contact) => unredacted(contact, askLeader)));
  const read = readerOf(api, signal);
  const { via, configuration, failure } = await readConfiguration(known, read);
  const fromLeader = (path: string) => (via === undefined ? undefined : orError(read(via.url, path)));
  const [status, autopilot, settingsRead] = await Promise.all([
    fromLeader('ha-status'),
    fromLeader('storage/raft/autopilot/state'),
    timed(() => fromLeader('storage/raft/autopilot/configuration')),
  ]);
  const settings = settingsRead.result;
  const listed = serversIn(configuration);
  if (listed.length > 0) memory.peers = listed.map(peerOf);
  else refuseWithoutRaft(known, api.product);
  const activeId = textAt(
    listed.find((server) => flagAt(server, 'leader')),
    'node_id',
  );
  const nodesIn = (json: unknown) => nodesOf(json, memory, activeId);
  const advertised = learnUrls(nodesIn(status), memory);
  const named = known.flatMap((contact) => (contact.isOwn && contact.identity?.urls) || []);
  await api.learnAdvertised([...advertised, ...named]);
  const met = await api.meet([...advertised, ...named], known, signal);
  // Loopback addresses can be dialled only now, and may lead to two active servers.
  if ([...known, ...met].filter(isActive).length > 1 && met.some(isActive)) await api.contacts(signal);
  const contacts = [...known, ...(await Promise.all(met.map((contact) => unredacted(contact, askLeader))))];

  const peers = memory.peers ?? standIns(contacts, api.endpoints);
  const placed = place(contacts, peers, memory.idsByUrl, isActive(via) ? activeId : undefined);
  const isForwarded =
    via !== undefined &&
    (isActive(via) || forwardsReads(via) || [status, autopilot].some((one) => !(one instanceof RaftctlError)));
  const claiming = peers.find(({ id }) => isActive(placed.get(id)));
  const leader = (isForwarded && peers.find(({ id }) => id === activeId)) || claiming;
  const leaderAddresses = [
    leader?.address,
    namedAddressOf(claiming === leader ? placed.get(leader?.id ?? '') : undefined),
  ];
  const silent = peers.filter(({ id }) => !placed.get(id)?.identity);
  const [ports, moves, seal] = await Promise.all([
    probePeers(api.target, silent.length > 0 ? await dialable(peers, api) : [], { signal }),
    movesOf(peers, nodesIn(status), leader, leaderAddresses[1]),
    brokenSeal(contacts, api, signal),
  ]);
  // If no standby answers this client, as from outside a Kubernetes cluster, only the leader can vouch for them.
  const isOutside = peers.every((peer) => peer === leader || silent.includes(peer));
  const awaited = silent.filter(
    (peer) =>
      peer !== leader &&
      ports.get(peer.id)?.state !== 'refused' &&
      !api.endpoints.includes(placed.get(peer.id)?.url ?? ''),
  );
  const echoesOf = (json: unknown) =>
    new Map(
      nodesIn(json)
        .entries()
        .map(([id, node]) => [id, textAt(node, 'last_echo')]),
    );
  const readEchoes = async () => echoesOf(await fromLeader('ha-status'));
  const heard = await heardAgain(isOutside ? awaited.map(({ id }) => id) : [], echoesOf(status), readEchoes, echoMs);

  // A restore restarts autopilot. The indexes of this look may be older than that, so the next look differs too.
  const stableSince = textAt(autopilot, 'servers', leader?.id ?? '', 'stable_since');
  const epoch = `${memory.stableSince ?? stableSince} ${stableSince}`;
  memory.stableSince = stableSince;

  const serverOf = (peer: Peer, contact: Contact | undefined): Server => {
    const judged = fieldAt(autopilot, 'servers', peer.id);
    const isMissed = flagAt(judged, 'healthy') === false;
    const isHeard = heard.has(peer.id) && !isMissed;
    // An advertised address need not be meant for this client.
    const isExcused =
      (isHeard || peer === leader) &&
      !api.endpoints.includes(contact?.url ?? '') &&
      !isCertificateExpired(contact?.error);
    return {
      ...peer,
      own:
        contact?.identity &&
        ownWordOf(
          contact,
          leaderAddresses.filter((one) => one !== undefined),
          flagAt(judged, 'healthy'),
          epoch,
        ),
      silence: contact?.error && !isExcused ? { url: contact.url, error: contact.error } : undefined,
      port: ports.get(peer.id),
      movedTo: moves.get(peer.id),
      staysLearner:
        permanentTypes.includes(textAt(judged, 'node_type') ?? '') || listAt(autopilot, 'non_voters').includes(peer.id),
      restartProblem: seal && 'its seal does not work, so it would stay sealed',
      isHeard,
      reportedIndex: countAt(judged, 'last_index'),
      missedBy: isMissed ? 'leader' : undefined,
      version: textAt(sealOf(contact), 'version') ?? textAt(judged, 'version'),
    };
  };
  const unplaced = contacts.filter(
    (one) => api.endpoints.includes(one.url) && !placed.values().some((other) => other === one),
  );
  const servers = [
    ...peers.map((peer) => serverOf(peer, placed.get(peer.id))),
    ...unplaced.filter(stateOf).map((contact) => serverOf({ ...standIn(contact), role: 'none' }, contact)),
  ];
  const told = sealOf(contacts.find(({ isOwn }) => isOwn));
  const unread = failure && (leader !== undefined || saysNothing(failure)) ? unreadOutage(failure) : undefined;
  const isPartial = memory.peers === undefined;
  // An address that a standby names may be the active server of a cluster that works.
  const mayBeActive =
    contacts.some(({ error }) => error !== undefined && error.code !== 'E_CONN_REFUSED') ||
    named.some((url) => !contacts.some((contact) => contact.url === originOf(url)));
  const unlisted = {
    check: 'the list of members',
    reason: 'only an active server tells it; the endpoints are shown instead',
  };
  const survey: Survey = {
    cluster: { id: textAt(told, 'cluster_id') ?? '', name: textAt(told, 'cluster_name') ?? 'vault' },
    servers,
    leader: leader?.id,
    isLeaderHeard: leader !== undefined,
    isPartial,
    outage: (isPartial && unread) || (leader ? undefined : (unread ?? outageOf(tool, servers, isPartial, mayBeActive))),
    latency: latencyOf('leader-read', settingsRead),
    automation: {
      promotesAfterMs: durationMsAt(settings, 'server_stabilization_time'),
      removesDead: flagAt(settings, 'cleanup_dead_servers'),
      votersMin: countAt(settings, 'min_quorum') || undefined,
    },
    strays: unplaced.flatMap(({ url, error }) => (error ? { url, error } : [])),
    findings: [
      ...stateFindings(tool, servers),
      ...(seal ? [seal] : []),
      ...(isPartial && !leader && !unread && !mayBeActive ? recoveryFindings(servers) : []),
    ],
    notChecked: [
      ...(isPartial ? [unlisted] : []),
      ...(status instanceof RaftctlError ? [prevented('the HTTP addresses of the servers', status)] : []),
      ...[autopilot, settings]
        .filter((answer) => answer instanceof RaftctlError)
        .map((error) => prevented('autopilot', error)),
    ],
  };
  return testProgress(await withStartTimes(survey, api, options), {
    indexes: async (_, url) => indexesOf((await askLeader(url)).json),
    reportedIndex: async (id) => countAt(await fromLeader('storage/raft/autopilot/state'), 'servers', id, 'last_index'),
    reportMs,
    reportsApplied: true,
  });
}

/** The servers in the Raft configuration. */
export async function listPeers(api: Api): Promise<Peer[]> {
  const { configuration } = await readConfiguration(await api.contacts(), readerOf(api));
  return serversIn(configuration).map(peerOf);
}

const serversIn = (configuration: unknown) => listAt(configuration, 'config', 'servers').slice(0, serversMax);

function readerOf(api: Api, signal?: AbortSignal) {
  return async (url: string, path: string, isWhole = (data: unknown): boolean => data instanceof Object) => {
    const needs = `path "sys/${path}" { capabilities = ["read"] }`;
    const expects = (json: unknown) => isWhole(fieldAt(json, 'data'));
    return fieldAt((await api.ask(url, { path: `/v1/sys/${path}`, needs, expects, signal })).json, 'data');
  };
}

/** Asks the active server, or else the standbys, which forward the call. @throws RaftctlError E_PERMISSION */
async function readConfiguration(contacts: readonly Contact[], read: ReturnType<typeof readerOf>) {
  const isWhole = (data: unknown) =>
    serversIn(data).length > 0 &&
    serversIn(data).every((one) => textAt(one, 'node_id') && flagAt(one, 'voter') !== undefined);
  const own = contacts.filter(({ isOwn }) => isOwn);
  const asked = own.some(isActive) ? own.filter(isActive) : own;
  const answers = await Promise.all(asked.map(({ url }) => orError(read(url, 'storage/raft/configuration', isWhole))));
  const at = answers.findIndex((answer) => !(answer instanceof RaftctlError));
  const denial = answers.find((answer) => answer instanceof RaftctlError && answer.code === 'E_PERMISSION');
  if (at < 0 && denial) throw denial;
  const errors = at < 0 ? answers.filter((answer) => answer instanceof RaftctlError) : [];
  return { via: asked[at], configuration: answers[at], failure: errors.find(saysNothing) ?? errors[0] };
}

function refuseWithoutRaft(contacts: readonly Contact[], { name, tool }: Product): void {
  const answering = contacts.filter(({ identity }) => identity);
  const types = answering.map((contact) => textAt(sealOf(contact), 'storage_type') ?? 'raft');
  if (!types.includes('raft')) {
    const hint = types.includes('consul') ? 'its Raft cluster is that of Consul: raftctl help consul' : undefined;
    throw new RaftctlError('E_REFUSED', `this ${name} has no Raft cluster: its storage is ${types[0]}`, { hint });
  }
  if (contacts.every((contact) => stateOf(contact) === uninitialized)) {
    const hint = `if this is a new cluster: ${tool} operator init`;
    throw new RaftctlError('E_NOT_BOOTSTRAPPED', `this ${name} is not initialized`, { hint });
  }
}

function peerOf(server: unknown): Peer {
  const id = textAt(server, 'node_id') ?? '';
  return { id, name: id, address: textAt(server, 'address'), role: flagAt(server, 'voter') ? 'voter' : 'learner' };
}

/**
 * The entries of `sys/ha-status`, by the id of their peer. They have no id, so a server that is listed at another
 * address is found only if it leads, or is the only one left.
 */
function nodesOf(status: unknown, { peers = [] }: Memory, activeId: string | undefined): Map<string, unknown> {
  const nodes = listAt(status, 'nodes');
  const nodeOf = ({ id, address }: Peer) =>
    nodes.find((node) => addressOf(node) === address) ??
    nodes.find((node) => id === activeId && flagAt(node, 'active_node'));
  const found = new Map(peers.map((peer) => [peer.id, nodeOf(peer)]));
  const [spare, ...moreSpare] = nodes.filter((node) => !found.values().some((other) => other === node));
  const [missing, ...moreMissing] = peers.filter(({ id }) => found.get(id) === undefined);
  if (spare && missing && moreSpare.length + moreMissing.length === 0) found.set(missing.id, spare);
  return found;
}

const addressOf = (node: unknown) => withoutScheme(textAt(node, 'cluster_address') ?? '');

/** The servers whose own Raft address is not the listed one, by id. */
async function movesOf(
  peers: readonly Peer[],
  nodes: ReadonlyMap<string, unknown>,
  leader: Peer | undefined,
  ofLeader: string | undefined,
) {
  const moves = new Map<string, string>();
  for (const peer of peers) {
    const own = (peer === leader && ofLeader) || addressOf(nodes.get(peer.id));
    if (own && peer.address && !(await isSameAddress(own, peer.address))) moves.set(peer.id, own);
  }
  return moves;
}

async function dialable(peers: readonly Peer[], { isLocal }: Api): Promise<Peer[]> {
  const isSkipped = await Promise.all(peers.map(async ({ address = '' }) => !isLocal && isLoopbackUrl(address)));
  return peers.filter((_, at) => !isSkipped[at]);
}

/** Asks the servers that unseal automatically. All have the same seal, and only one that has used it knows its state. */
async function brokenSeal(contacts: readonly Contact[], api: Api, signal: AbortSignal | undefined) {
  const expects = (json: unknown) => flagAt(json, 'healthy') !== undefined;
  const call = { path: '/v1/sys/seal-backend-status', needs: 'no right', expects, signal };
  const asked = contacts.filter((one) => one.isOwn && (textAt(sealOf(one), 'type') ?? 'shamir') !== 'shamir');
  const answers = await Promise.all(asked.map(({ url }) => optional(api.ask(url, call))));
  const { json, url = '' } = answers.find((answer) => flagAt(answer?.json, 'healthy') === false) ?? {};
  const broken = listAt(json, 'backends').filter((backend) => flagAt(backend, 'healthy') === false);
  return json === undefined
    ? undefined
    : sealFinding(
        broken.flatMap((backend) => textAt(backend, 'name') ?? []),
        url,
      );
}

/** Notes which server has which URL, and returns the URLs. One that several servers advertise is a load balancer's. */
function learnUrls(nodes: ReadonlyMap<string, unknown>, { idsByUrl }: Memory): string[] {
  const byUrl = Map.groupBy(nodes.keys(), (id) => originOf(textAt(nodes.get(id), 'api_address') ?? ''));
  for (const [url = '', [id = '', ...others]] of byUrl) {
    if (others.length === 0) idsByUrl.set(url, id);
    else idsByUrl.delete(url);
  }
  return [...byUrl.keys()].filter((url) => url !== undefined);
}
