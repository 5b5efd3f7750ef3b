/** Reads a Vault server's answers without a token, and finds its peer. It tells its id only if configured to. */

import { withoutScheme } from '../../base/address.js';
import { optional } from '../../base/errors.js';
import { countAt, flagAt, textAt } from '../../base/json-fields.js';
import type { Contact } from '../hashicorp/api.js';
import { type OwnWord, type Peer, peerAt, uninitialized } from '../hashicorp/survey.js';
import type { Answer } from '../probing/http.js';

/** The three answers of `identify`. */
export const sealOf = (contact: Contact | undefined) => contact?.identity?.answers[0]?.json;
const leaderOf = (contact: Contact | undefined) => contact?.identity?.answers[1]?.json;
const healthOf = (contact: Contact | undefined) => contact?.identity?.answers[2]?.json;

/** Either answer is enough, because a rate limit spares only `sys/health`. */
export function isActive(contact: Contact | undefined): boolean {
  const health = healthOf(contact);
  return (
    flagAt(leaderOf(contact), 'is_self') || (flagAt(health, 'standby') === false && flagAt(health, 'sealed') === false)
  );
}

/** The Raft address of the active server, as a server names it. Undefined if it is redacted, or there is none. */
export function namedAddressOf(contact: Contact | undefined): string | undefined {
  const url = textAt(leaderOf(contact), 'leader_cluster_address');
  return url && withoutScheme(url);
}

/** A standby of OpenBao answers from its own data. OpenBao begins at version 2, and has no field `enterprise`. */
export function forwardsReads(contact: Contact | undefined): boolean {
  const version = textAt(sealOf(contact), 'version');
  return version?.startsWith('1.') === true || flagAt(healthOf(contact), 'enterprise') !== undefined;
}

/** With `redact_addresses`, `sys/leader` tells an address only to a caller with a token. */
export async function unredacted(contact: Contact, ask: (url: string) => Promise<Answer>): Promise<Contact> {
  const { url, identity, isOwn } = contact;
  if (!isOwn || !identity || flagAt(leaderOf(contact), 'ha_enabled') !== true || namedAddressOf(contact))
    return contact;
  const answer = await optional(ask(url));
  return answer === undefined
    ? contact
    : { ...contact, identity: { ...identity, answers: identity.answers.with(1, answer) } };
}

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

/**
 * Which contact is which peer. An address that answers counts before one that does not.
 * @param activeId the peer that the active server lists as the leader
 */
export function place(
  contacts: readonly Contact[],
  peers: readonly Peer[],
  idsByUrl: ReadonlyMap<string, string>,
  activeId: string | undefined,
): Map<string, Contact> {
  const placed = new Map<string, Contact>();
  const candidates = contacts.filter((contact) => stateOf(contact) !== 'removed');
  const free = () => candidates.filter((contact) => !placed.values().some((other) => other === contact));
  const ownAddressOf = (contact: Contact) => isActive(contact) && (namedAddressOf(contact) ?? '');
  const rules: ((contact: Contact) => string | undefined)[] = [
    (contact) => standIn(contact).id,
    (contact) => (isActive(contact) ? activeId : undefined),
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

/**
 * @param leaderAddresses the Raft address of the leader as it is listed, and by its own word
 * @param isHealthy the verdict of autopilot on this server
 */
export function ownWordOf(
  contact: Contact,
  leaderAddresses: readonly string[],
  isHealthy: boolean | undefined,
  epoch: string,
): OwnWord {
  const said = leaderOf(contact);
  const atMs = contact.identity?.answers[1]?.atMs;
  const named = namedAddressOf(contact);
  const namesLeader = named === undefined || leaderAddresses.length === 0 ? undefined : leaderAddresses.includes(named);
  // Older versions do not tell whether they reach the active server.
  const reaches = flagAt(healthOf(contact), 'ha_connection_healthy') ?? isHealthy;
  return {
    url: contact.url,
    seal: textAt(sealOf(contact), 'type'),
    certificates: contact.certificates,
    state: stateOf(contact),
    follows: namesLeader === false ? false : (reaches ?? namesLeader),
    ...indexesOf(said),
    commitMark: atMs === undefined ? undefined : { atMs, epoch },
  };
}

/** The indexes in an answer of `sys/leader`. Vault calls an entry committed as soon as this server has stored it. */
export function indexesOf(said: unknown) {
  return { commit: countAt(said, 'raft_committed_index'), applied: countAt(said, 'raft_applied_index') };
}

export const appliedBy = (contact: Contact) => indexesOf(leaderOf(contact)).applied;
