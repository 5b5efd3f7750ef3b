/** The servers that Nomad and Consul know through gossip, which outlasts their place in Raft. */
import type { Finding } from '../observation.js';
import { countAt, listAt, serversMax, textAt } from './fields.js';
import type { Peer } from './survey.js';
import type { Dialect } from './witnesses.js';

/** Nomad wraps the list of members. */
export const entriesOf = (members: unknown) => [...listAt(members), ...listAt(members, 'Members')];

/** Consul gives the status as a number. */
const statuses = ['none', 'alive', 'leaving', 'left', 'failed'];

/** The servers of this cluster in gossip, by id. Gossip also has clients, and the servers of other regions. */
export function gossipOf(entries: readonly unknown[], dialect: Dialect, scope: string) {
  const tags = Object.entries(dialect.tags(scope));
  const servers = entries.filter((entry) => tags.every(([key, value]) => textAt(entry, 'Tags', key) === value));
  const rumours = servers.slice(0, 4 * serversMax).map((entry) => ({
    id: textAt(entry, 'Tags', 'id') ?? '',
    name: dialect.shortName(textAt(entry, 'Name') ?? '', scope) || undefined,
    status: statuses[countAt(entry, 'Status') ?? -1] ?? textAt(entry, 'Status'),
    version: textAt(entry, 'Tags', 'build')?.replace(/:.*/s, ''),
    expect: countAt(entry, 'Tags', 'expect'),
  }));
  return new Map(rumours.map((rumour) => [rumour.id, rumour]));
}

/** Servers that gossip knows and Raft does not. One that has left stays there for days, so this is only a note. */
export function* outsiders(peers: readonly Peer[], gossip: ReturnType<typeof gossipOf>): Generator<Finding> {
  for (const { id, name = id, status } of gossip.values()) {
    if (peers.some((peer) => peer.id === id)) continue;
    const what = `${name} is not in the Raft configuration, and gossip lists it as ${status}`;
    yield { id: 'not-in-raft', code: 'W_NOT_IN_RAFT', severity: 'note', what };
  }
}
