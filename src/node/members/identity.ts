import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { selfAbilities } from '../abilities.js';
import type { NodeContext } from '../context.js';
import type { PeerIdentity } from '../ports.js';
import type { MemberAddresses } from './addresses.js';
import { lossShownBy } from './data-loss.js';
import { type KnownPeers, membersToTell } from './known-peers.js';

/** Who this node is to its peers, each time as of now. */
export function selfIdentity(
  context: NodeContext,
  addresses: Pick<MemberAddresses, 'hasMoved'>,
  peers: KnownPeers,
): PeerIdentity {
  const { id, store, address, version, stateMachine, wallClock } = context.options;
  return {
    nodeId: id,
    get clusterId() {
      return store.identity.clusterId;
    },
    get incarnation() {
      return store.identity.incarnation;
    },
    address,
    version,
    stateMachine: stateMachine.name,
    instance: store.identity.instance,
    instanceOf: (other) => peers.find(other)?.instance,
    get wallClockMs() {
      return wallClock();
    },
    abilities: selfAbilities(context.options),
    isVoter: (other) =>
      [...context.applied.confState.voters, ...context.applied.confState.votersOutgoing].includes(other),
    get configIndex() {
      return context.applied.configIndex;
    },
    isKnown: (other) => peers.isKnown(other),
    get members() {
      return membersToTell(context);
    },
    get declinesLeadership() {
      return !context.core.raft.campaigns || context.space.level !== SpaceLevel.AMPLE;
    },
    get space() {
      return context.space.level;
    },
    get committed() {
      const { raftLog } = context.core.raft;
      const index = Math.min(raftLog.committed, raftLog.persisted);
      return index === 0 ? undefined : { index, term: raftLog.term(index) ?? 0 };
    },
    lost: (remembered) => context.lost ?? lossShownBy(context, remembered),
    get hasMoved() {
      return addresses.hasMoved;
    },
  };
}
