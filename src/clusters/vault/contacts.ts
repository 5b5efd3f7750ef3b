/** Reads a Vault server's answers without a token, and finds its peer. It tells its id only if configured to. */
import { withoutScheme } from '../../base/address.js';
import type { Contact } from '../hashicorp/api.js';
import { countAt, flagAt, textAt } from '../hashicorp/fields.js';
import { type OwnWord, type Peer, peerAt, uninitialized } from '../hashicorp/survey.js';

/** The three answers of `identify`. */
export const sealOf = (contact: Contact | undefined) => contact?.identity?.answers[0]?.json;
const leaderOf = (contact: Contact | undefined) => contact?.identity?.answers[1]?.json;
const healthOf = (contact: Contact | undefined) => contact?.identity?.answers[2]?.json;

export const isActive = (contact: Contact | undefined) => flagAt(leaderOf(contact), 'is_self') === true;

export function stateOf(contact: Contact): string | undefined {
  const seal = sealOf(contact);
  if (flagAt(seal, 'removed_from_cluster')) return 'removed';
  if (flagAt(seal, 'initialized') === false) return uninitialized;
  return flagAt(seal, 'sealed') ? 'sealed' : undefined;
}

/** The id in a header that `enable_response_header_raft_node_id` turns on. */
const toldIdOf = ({ identity }: Contact) => textAt(identity?.answers[0]?.headers, 'x-vault-raft-node-id');

export function standIn(contact: Contact): Peer {
  const id = toldIdOf(contact) ?? withoutScheme(contact.url);
  return { id, name: id, role: 'voter' };
}

/** Without a configuration, each endpoint stands for a voter. A lone one is joined by the server that it names. */
export function standIns(contacts: readonly Contact[], endpoints: readonly string[]): Peer[] {
  const shown = contacts.filter(({ url }) => endpoints.length === 1 || endpoints.includes(url));
  const peers = shown.filter((contact) => stateOf(contact) !== 'removed').map(standIn);
  return peers.filter(({ id }, at) => peers.findIndex((other) => other.id === id) === at);
}

/** Which contact is which peer. An address that answers counts before one that does not. */
export function place(
  contacts: readonly Contact[],
  peers: readonly Peer[],
  idsByUrl: ReadonlyMap<string, string>,
): Map<string, Contact> {
  const placed = new Map<string, Contact>();
  const candidates = contacts.filter((contact) => stateOf(contact) !== 'removed');
  const free = () => candidates.filter((contact) => !placed.values().some((other) => other === contact));
  const ownAddressOf = (contact: Contact) =>
    isActive(contact) && withoutScheme(textAt(leaderOf(contact), 'leader_cluster_address') ?? '');
  const rules: ((contact: Contact) => string | undefined)[] = [
    (contact) => standIn(contact).id,
    ({ url }) => idsByUrl.get(url),
    (contact) => peers.find(({ address }) => address === ownAddressOf(contact))?.id,
    ({ url }) => peerAt(url, peers)?.id,
  ];
  for (const answers of [true, false]) {
    for (const rule of rules) {
      for (const contact of free().filter(({ identity }) => (identity !== undefined) === answers)) {
        const id = rule(contact) ?? '';
        if (peers.some((peer) => peer.id === id) && !placed.has(id)) placed.set(id, contact);
      }
    }
  }
  // The active server forgets the address of a sealed one, whose host may have another name in the configuration.
  const sealed = free().filter((contact) => stateOf(contact) === 'sealed');
  const missing = peers.filter(({ id }) => !placed.has(id));
  if (sealed[0] && missing[0] && sealed.length === 1 && missing.length === 1) placed.set(missing[0].id, sealed[0]);
  return placed;
}

export function ownWordOf(contact: Contact, leader: Peer | undefined, isMissed: boolean, epoch: string): OwnWord {
  const said = leaderOf(contact);
  const atMs = contact.identity?.answers[1]?.atMs;
  const namesLeader = withoutScheme(textAt(said, 'leader_cluster_address') ?? '') === leader?.address;
  return {
    url: contact.url,
    certificates: contact.certificates,
    state: stateOf(contact),
    // Older versions do not tell whether they reach the active server.
    follows: namesLeader && (flagAt(healthOf(contact), 'ha_connection_healthy') ?? !isMissed),
    ...indexesOf(said),
    commitMark: atMs === undefined ? undefined : { atMs, epoch },
  };
}

/** The indexes in an answer of `sys/leader`. Vault calls an entry committed as soon as this server has stored it. */
export function indexesOf(said: unknown) {
  return { commit: countAt(said, 'raft_committed_index'), applied: countAt(said, 'raft_applied_index') };
}
