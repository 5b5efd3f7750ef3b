/**
 * Surveys the servers of Vault. Only the active server tells the Raft configuration. A standby goes on naming an
 * active server that has died, so its word makes no leader.
 */
import { withoutScheme } from '../../base/address.js';
import { orError, RaftctlError } from '../../base/errors.js';
import { isCertificateExpired } from '../../client/routing/status-error.js';
import { type Api, type Contact, originOf } from '../hashicorp/api.js';
import { countAt, durationMsAt, fieldAt, flagAt, listAt, serversMax, textAt } from '../hashicorp/fields.js';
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
  uninitialized,
} from '../hashicorp/survey.js';
import type { LookOptions } from '../model.js';
import { timed } from '../timed.js';
import { indexesOf, isActive, ownWordOf, place, sealOf, standIn, standIns, stateOf } from './contacts.js';
import { outageOf, recoveryFindings, stateFindings } from './findings.js';

/** A standby calls the active server every 5 s. */
const echoMs = 5500;
/** Autopilot copies the figures of these calls every 2 s. */
const reportMs = echoMs + 2000;

/** Facts from earlier looks. A command that watches thus keeps the names when the active server is lost. */
export interface Memory {
  peers?: readonly Peer[];
  stableSince?: string | undefined;
  readonly idsByUrl: Map<string, string>;
}

export async function surveyVault(api: Api, memory: Memory, options: LookOptions): Promise<Survey> {
  const { signal } = options;
  const first = await api.contacts(signal);
  const named = first.flatMap(({ isOwn, identity }) => (isOwn && identity?.urls) || []);
  const known = [...first, ...(await api.meet(named, first, signal))];
  const read = readerOf(api, signal);
  const { via, configuration } = await readConfiguration(known, read);
  const fromLeader = (path: string) => (via === undefined ? undefined : orError(read(via, path)));
  const [status, autopilot, settingsRead] = await Promise.all([
    fromLeader('ha-status'),
    fromLeader('storage/raft/autopilot/state'),
    timed(() => fromLeader('storage/raft/autopilot/configuration')),
  ]);
  const settings = settingsRead.result;
  const listed = serversIn(configuration);
  if (listed.length > 0) memory.peers = listed.map(peerOf);
  else refuseWithoutRaft(known);
  const advertised = learnUrls(nodesOf(status, memory), memory);
  const contacts = [...known, ...(await api.meet(advertised, known, signal))];

  const peers = memory.peers ?? standIns(contacts, api.endpoints);
  const placed = place(contacts, peers, memory.idsByUrl);
  const active = listed.find((server) => flagAt(server, 'leader'));
  const leader = peers.find(({ id }) => (active ? id === textAt(active, 'node_id') : isActive(placed.get(id))));
  const silent = peers.filter(({ id }) => !placed.get(id)?.identity);
  const ports = await probePeers(api.target, silent.length > 0 ? peers : [], { signal });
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
      nodesOf(json, memory)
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
      own: contact?.identity && ownWordOf(contact, leader, isMissed, epoch),
      silence: contact?.error && !isExcused ? { url: contact.url, error: contact.error } : undefined,
      port: ports.get(peer.id),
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
  const seal = sealOf(contacts.find(({ isOwn }) => isOwn));
  const isPartial = memory.peers === undefined;
  // An address that a standby names may be the active server of a cluster that works.
  const mayBeActive = contacts.some(({ error }) => error !== undefined && error.code !== 'E_CONN_REFUSED');
  const unlisted = {
    check: 'the list of members',
    reason: 'only an active server tells it; the endpoints are shown instead',
  };
  const survey: Survey = {
    cluster: { id: textAt(seal, 'cluster_id') ?? '', name: textAt(seal, 'cluster_name') ?? 'vault' },
    servers,
    leader: leader?.id,
    isLeaderHeard: leader !== undefined,
    isPartial,
    outage: leader ? undefined : outageOf(servers, isPartial, mayBeActive),
    latency: latencyOf('leader-read', settingsRead),
    automation: {
      promotesAfterMs: durationMsAt(settings, 'server_stabilization_time'),
      removesDead: flagAt(settings, 'cleanup_dead_servers'),
      votersMin: countAt(settings, 'min_quorum') || undefined,
    },
    strays: unplaced.flatMap(({ url, error }) => (error ? { url, error } : [])),
    findings: [...stateFindings(servers), ...(isPartial && !leader && !mayBeActive ? recoveryFindings(servers) : [])],
    notChecked: [
      ...(isPartial ? [unlisted] : []),
      ...(status instanceof RaftctlError ? [prevented('the HTTP addresses of the servers', status)] : []),
      ...[autopilot, settings]
        .filter((answer) => answer instanceof RaftctlError)
        .map((error) => prevented('autopilot', error)),
    ],
  };
  return testProgress(await withStartTimes(survey, api, options), {
    indexes: async (_, url) =>
      indexesOf((await api.ask(url, { path: '/v1/sys/leader', needs: 'no right', signal })).json),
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
  return async (url: string, path: string) => {
    const needs = `path "sys/${path}" { capabilities = ["read"] }`;
    return fieldAt((await api.ask(url, { path: `/v1/sys/${path}`, needs, signal })).json, 'data');
  };
}

/** Asks the active server, or else the standbys, which forward the call. @throws RaftctlError E_PERMISSION */
async function readConfiguration(contacts: readonly Contact[], read: (url: string, path: string) => Promise<unknown>) {
  const own = contacts.filter(({ isOwn }) => isOwn);
  const asked = own.some(isActive) ? own.filter(isActive) : own;
  const answers = await Promise.all(asked.map(({ url }) => orError(read(url, 'storage/raft/configuration'))));
  const at = answers.findIndex((answer) => !(answer instanceof RaftctlError));
  const denial = answers.find((answer) => answer instanceof RaftctlError && answer.code === 'E_PERMISSION');
  if (at < 0 && denial) throw denial;
  return { via: asked[at]?.url, configuration: answers[at] };
}

function refuseWithoutRaft(contacts: readonly Contact[]): void {
  const answering = contacts.filter(({ identity }) => identity);
  const types = answering.map((contact) => textAt(sealOf(contact), 'storage_type') ?? 'raft');
  if (!types.includes('raft')) {
    const hint = types.includes('consul') ? 'its Raft cluster is that of Consul: raftctl help consul' : undefined;
    throw new RaftctlError('E_REFUSED', `this Vault has no Raft cluster: its storage is ${types[0]}`, { hint });
  }
  if (contacts.every((contact) => stateOf(contact) === uninitialized)) {
    const hint = 'if this is a new cluster: vault operator init';
    throw new RaftctlError('E_NOT_BOOTSTRAPPED', 'this Vault is not initialized', { hint });
  }
}

function peerOf(server: unknown): Peer {
  const id = textAt(server, 'node_id') ?? '';
  return { id, name: id, address: textAt(server, 'address'), role: flagAt(server, 'voter') ? 'voter' : 'learner' };
}

/** The entries of `sys/ha-status`, by the id of their peer. */
function nodesOf(status: unknown, { peers = [] }: Memory): Map<string, unknown> {
  const nodes = listAt(status, 'nodes');
  const nodeAt = (address = '') =>
    nodes.find((node) => withoutScheme(textAt(node, 'cluster_address') ?? '') === address);
  return new Map(peers.map(({ id, address }) => [id, nodeAt(address)]));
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
