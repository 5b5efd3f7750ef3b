/** The servers that Nomad and Consul know through gossip, which outlasts their place in Raft. */
import { formatAddress } from '../../base/address.js';
import { countAt, listAt, serversMax, textAt } from '../../base/json-fields.js';
import type { Finding } from '../../model/observation.js';
import type { Peer } from './survey.js';

/** How a product marks its servers in gossip. A scope is a region or a datacenter. */
export interface GossipDialect {
  /** The tags that a server of this scope has. */
  tags(scope: string): Readonly<Record<string, string>>;
  /** A server's name without its scope. */
  shortName(name: string, scope: string): string;
}

/** Nomad wraps the list of members. */
export const entriesOf = (members: unknown) => [...listAt(members), ...listAt(members, 'Members')];

/** Consul gives the status as a number. */
const statuses = ['none', 'alive', 'leaving', 'left', 'failed'];

/** The servers of this cluster in gossip, by id. Gossip also has clients, and the servers of other regions. */
export function gossipOf(entries: readonly unknown[], dialect: GossipDialect, scope: string) {
  const tags = Object.entries(dialect.tags(scope));
  const servers = entries.filter((entry) => tags.every(([key, value]) => textAt(entry, 'Tags', key) === value));
  const rumours = servers.slice(0, 4 * serversMax).map((entry) => ({
    id: textAt(entry, 'Tags', 'id') ?? '',
    name: dialect.shortName(textAt(entry, 'Name') ?? '', scope) || undefined,
    status: statuses[countAt(entry, 'Status') ?? -1] ?? textAt(entry, 'Status'),
    version: buildOf(entry),
    expect: countAt(entry, 'Tags', 'expect'),
    bootstraps: textAt(entry, 'Tags', 'bootstrap') !== undefined,
    isNonVoter: (textAt(entry, 'Tags', 'nonvoter') ?? textAt(entry, 'Tags', 'read_replica')) !== undefined,
    address: raftAddressOf(entry),
  }));
  return new Map(rumours.map((rumour) => [rumour.id, rumour]));
}

/** The version that a server announces in gossip. Consul appends its commit. */
export const buildOf = (entry: unknown) => textAt(entry, 'Tags', 'build')?.replace(/:.*/s, '');

/** The Raft address that a server announces in gossip. */
export function raftAddressOf(entry: unknown): string | undefined {
  const [host, port] = [textAt(entry, 'Tags', 'rpc_addr') ?? textAt(entry, 'Addr'), countAt(entry, 'Tags', 'port')];
  return host === undefined || port === undefined ? undefined : formatAddress({ host, port });
}

/**
 * Servers that gossip knows and Raft does not. One that has left stays there for days, and one that is alive may be
 * joining. One that has founded a cluster of its own never joins.
 * @param leading the ids of the servers that say that they lead
 */
export function* outsiders(
  peers: readonly Peer[],
  gossip: ReturnType<typeof gossipOf>,
  leading: readonly string[],
): Generator<Finding> {
  for (const { id, name = id, status, bootstraps, address = 'its address' } of gossip.values()) {
    if (id === '' || peers.some((peer) => peer.id === id && (peer.role !== 'none' || !leading.includes(id)))) continue;
    const finding = { id: 'not-in-raft', code: 'W_NOT_IN_RAFT' } as const;
    const what = `${name} is not in the Raft configuration, and gossip lists it as ${status ?? 'a server'}`;
    if (status !== 'alive') yield { ...finding, severity: 'note', what };
    else if (!bootstraps && !leading.includes(id)) {
      yield { ...finding, severity: 'warning', what, next: [`unless it is joining just now, read the log of ${name}`] };
    } else {
      yield {
        id: 'split',
        code: 'W_SPLIT',
        severity: 'acts-now',
        what: `split brain: ${name} at ${address} shares the gossip, but has a Raft cluster of its own`,
        evidence: [leading.includes(id) ? 'it says that it leads' : 'it has the tag bootstrap, so it elects itself'],
        next: [
          'each side takes writes: save a snapshot of each, and choose the side that stays',
          'stop the other servers, empty their data directories, and start them without bootstrap or bootstrap_expect = 1',
        ],
        checks: { members: 'fail' },
      };
    }
  }
}
