import { connectivityState } from '@grpc/grpc-js';
import type { NodeStatus } from '../../gen/raftctl/v1/cluster.js';
import { ProposalServiceClient } from '../../gen/raftctl/v1/proposal.js';
import { channelTo, type PeerTls } from '../../transport/index.js';

/** Each channel has its own connection, without the backoff of an earlier one. A dead connection ends within 5 s. */
const channelOptions = {
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_retries': 0,
  // The leader limits the size of results. A refused message would break the stream for all proposals.
  'grpc.max_receive_message_length': -1,
  'grpc.keepalive_time_ms': 1000,
  // On a full line, a ping waits for several round trips of proposals.
  'grpc.keepalive_timeout_ms': 4000,
  'grpc.keepalive_permit_without_calls': 1,
  // The bytes of results per round trip. The default of 64 KiB would slow down a node far from its leader.
  'grpc-node.flow_control_window': 1024 * 1024,
};

interface Peer {
  readonly id: number;
  readonly address: string;
}

/**
 * The relay's channels to other nodes. Connecting takes three round trips, or as long as the election itself on a
 * local network. So spare channels to possible leaders are opened before an election.
 */
export class ForwardChannels {
  readonly #spares = new Map<string, ProposalServiceClient>();

  constructor(private readonly tlsFor: (id: number) => PeerTls | undefined) {}

  /** The spare channel if it is connected, or else a new one. The caller closes it. */
  take(peer: Peer): ProposalServiceClient {
    const spare = this.#spares.get(keyOf(peer));
    this.#spares.delete(keyOf(peer));
    if (spare?.getChannel().getConnectivityState(false) === connectivityState.READY) return spare;
    spare?.close();
    const [target, credentials, options] = channelTo(peer.address, this.tlsFor(peer.id));
    const client = new ProposalServiceClient(target, credentials, { ...options, ...channelOptions });
    client.getChannel().getConnectivityState(true);
    return client;
  }

  /** Keeps a spare channel to each of these peers, and closes the other spares. */
  keep(peers: readonly Peer[]): void {
    const kept = peers.map((peer) => [keyOf(peer), this.take(peer)] as const);
    for (const spare of this.#spares.values()) spare.close();
    this.#spares.clear();
    for (const [key, spare] of kept) this.#spares.set(key, spare);
  }
}

/** The connected voters that could lead next. */
export function possibleLeaders({ members, links, leader, confState }: NodeStatus): Peer[] {
  return members.filter(
    ({ id }) =>
      id !== leader && confState?.voters.includes(id) && links.some((link) => link.id === id && link.connected),
  );
}

function keyOf({ id, address }: Peer): string {
  return `${id}@${address}`;
}
