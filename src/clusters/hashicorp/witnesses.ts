/** The reports of Nomad's and Consul's agents about themselves. They need no leader. */

import { optional, orError, RaftctlError } from '../../base/errors.js';
import { countAt, fieldAt, flagAt, listAt, serversMax, textAt } from '../../base/json-fields.js';
import type { Finding } from '../../model/observation.js';
import type { Call, Contact } from './api.js';
import { type GossipDialect, raftAddressOf } from './gossip.js';
import type { Peer, Server } from './survey.js';

/** The differences between the two products. */
export interface Dialect extends GossipDialect {
  /** Reads `/v1/agent/self`. */
  self(json: unknown): Self;
  /** The rules that a token needs. */
  readonly needs: Readonly<Record<'self' | 'gossip' | 'configuration' | 'autopilot', string>>;
  /** A read that the leader answers only after a majority has confirmed it. */
  readonly verifiedRead?: string;
  /** A read that a follower forwards to the leader, and that needs no right. */
  readonly forwardedRead: string;
  /** The byte that makes a Raft port switch to TLS. */
  readonly tlsByte: number;
}

interface Self {
  /** Its region or datacenter, which has one Raft cluster. */
  readonly scope: string | undefined;
  /** Its entry in gossip. */
  readonly member: unknown;
  /** The figures of Raft. Absent for a client agent. */
  readonly raft: unknown;
  /** The Raft address of the leader that it hears. It is empty without a leader. */
  readonly leaderAddress: unknown;
  readonly dataDir: string | undefined;
  readonly hasPeerTls: boolean;
}

/** A server that has answered for itself. */
export type Witness = Self & { readonly id: string; readonly contact: Contact; readonly answeredMs: number };
export type Get = (
  url: string,
  path: string,
  needs: string,
  more?: Pick<Call, 'accepts' | 'expects' | 'timeoutMs'>,
) => Promise<unknown>;

/** A figure that is missing would read as a server without a leader or a log. A client agent has none of them. */
export function isWholeSelf({ raft, leaderAddress }: Self): boolean {
  const counts = ['term', 'commit_index', 'last_log_index', 'last_log_term'].map((name) => countAt(raft, name));
  const texts = ['state', 'latest_configuration'].map((name) => textAt(raft, name));
  return raft === undefined || (typeof leaderAddress === 'string' && ![...counts, ...texts].includes(undefined));
}

/** Asks every agent about itself. */
export async function askAgents(dialect: Dialect, contacts: readonly Contact[], get: Get) {
  const asked = contacts.filter(({ isOwn }) => isOwn);
  if (asked.length === 0) {
    const hint = 'start as many servers as bootstrap_expect says, with retry_join naming each other';
    throw new RaftctlError('E_NOT_BOOTSTRAPPED', 'the servers that answer have not formed a cluster yet', { hint });
  }
  const ask = async ({ url }: Contact) => ({
    json: await get(url, 'agent/self', dialect.needs.self, {
      expects: (json) => json !== undefined && isWholeSelf(dialect.self(json)),
    }),
    atMs: performance.now(),
  });
  const answers = await Promise.all(asked.map((contact) => orError(ask(contact))));
  const failures = contacts.flatMap(({ url, error }) => (error ? { url, error } : []));
  const witnesses: Witness[] = [];
  let scope = '';
  let denial: RaftctlError | undefined;
  for (const [at, contact] of asked.entries()) {
    const answer = answers[at]!;
    if (answer instanceof RaftctlError) {
      if (answer.code === 'E_PERMISSION') denial = answer;
      else failures.push({ url: contact.url, error: answer });
      continue;
    }
    const self = dialect.self(answer.json);
    const id = textAt(self.member, 'Tags', 'id');
    scope = self.scope ?? scope;
    if (self.raft && id && !witnesses.some((other) => other.id === id))
      witnesses.push({ ...self, id, contact, answeredMs: answer.atMs });
  }
  return { witnesses, scope, denial, failures };
}

export const isLeader = ({ raft }: Witness) => textAt(raft, 'state') === 'Leader';
const termOf = ({ raft }: Witness) => countAt(raft, 'term');

/** The configuration of the leader, or else of the server with the newest log. It needs no leader and few rights. */
export function ownConfiguration(witnesses: readonly Witness[]) {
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

/** The configuration of the leader or else of any server, if no server answers for itself. */
export async function relayedConfiguration(
  url: string,
  { needs }: Dialect,
  get: Get,
  denial: RaftctlError | undefined,
) {
  const expects = (json: unknown) =>
    listAt(json, 'Servers').every((one) => textAt(one, 'ID') && flagAt(one, 'Voter') !== undefined);
  const read = (query: string) => get(url, `operator/raft/configuration${query}`, needs.configuration, { expects });
  const json = (await optional(read(''))) ?? (await read('?stale').catch((thrown) => Promise.reject(denial ?? thrown)));
  const listed = listAt(json, 'Servers').slice(0, serversMax);
  const peers = listed.map((server): Peer => {
    const [id = '', name] = [textAt(server, 'ID'), textAt(server, 'Node')];
    const role = flagAt(server, 'Voter') ? 'voter' : 'learner';
    return { id, name: name === '(unknown)' ? id : (name ?? id), address: textAt(server, 'Address'), role };
  });
  if (peers.length === 0) throw new RaftctlError('E_VERSION_SKEW', `${url} tells no Raft configuration`);
  return { peers, claimed: peers[listed.findIndex((server) => flagAt(server, 'Leader'))] };
}

export function ownWordOf(witness: Witness, claimed: Peer | undefined, leading: Witness | undefined): Server['own'] {
  const { raft, contact, leaderAddress, dataDir } = witness;
  const [term, index] = [countAt(raft, 'last_log_term'), countAt(raft, 'last_log_index')];
  const isInTerm = leading === undefined || termOf(witness) === termOf(leading);
  const namesLeader =
    claimed !== undefined &&
    [claimed.address, raftAddressOf(leading?.member) ?? claimed.address].some((one) => one === leaderAddress);
  const commit = countAt(raft, 'commit_index');
  // A restore makes a snapshot beyond the log. The commit index jumps there once a majority has that snapshot.
  const epoch = Math.min(countAt(raft, 'last_snapshot_index') ?? 0, commit ?? 0);
  return {
    url: contact.url,
    certificates: contact.certificates,
    follows: textAt(raft, 'state') === 'Follower' && namesLeader && isInTerm,
    term: termOf(witness),
    commit,
    commitMark: { atMs: witness.answeredMs, epoch },
    applied: countAt(raft, 'applied_index'),
    lastEntry: term === undefined || index === undefined ? undefined : { term, index },
    dataDir,
  };
}

/**
 * A server takes the snapshot with the highest term for its newest one. If the terms have begun again at 1, it deletes
 * its new snapshots, and loads the old one at its next start. A single server that has lost its term learns it again.
 */
export function* resetTerms(witnesses: readonly Witness[], servers: readonly Server[]): Generator<Finding> {
  const term = Math.max(...witnesses.map((witness) => termOf(witness) ?? 0));
  const ahead = witnesses.flatMap(({ id, raft }) => {
    const ofSnapshot = countAt(raft, 'last_snapshot_term') ?? 0;
    return ofSnapshot > term ? { id, ofSnapshot, name: servers.find((one) => one.id === id)?.name ?? id } : [];
  });
  if (ahead.length === 0) return;
  const highest = Math.max(...ahead.map(({ ofSnapshot }) => ofSnapshot));
  yield {
    id: 'term-reset',
    code: 'W_TERM_RESET',
    severity: 'acts-now',
    what: 'the term has gone back, as after raft.db was deleted: new snapshots are discarded, and a restart can lose writes',
    evidence: ahead.map(
      ({ name, ofSnapshot }) => `${name} has a snapshot of term ${ofSnapshot}, and the term is ${term}`,
    ),
    next: [
      `on every server, while it runs: move the folders of raft/snapshots whose first number is above ${term} elsewhere`,
      'then make each write a new snapshot: raftctl snapshot save FILE --stale -e ITS_ADDRESS',
      `or move the leadership until the term is above ${highest}: each election raises it by one`,
    ],
    nodes: ahead.map(({ id }) => id),
    checks: { storage: 'fail' },
  };
}
