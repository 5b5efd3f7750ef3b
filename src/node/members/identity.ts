import type { BootstrapSpec } from '../../gen/raftctl/v1/cluster.js';
import type { NodeContext } from '../context.js';
import type { Candidacy } from '../leadership/candidacy.js';
import { selfAbilities } from '../options.js';
import type { LogStore, PeerIdentity } from '../ports.js';
import { lossShownBy } from './data-loss.js';
import type { KnownPeers } from './known-peers.js';
import type { MemberUpdates } from './updates.js';

/** The live view of this node that the transport uses in handshakes. */
export function selfIdentity(
  context: NodeContext,
  updates: MemberUpdates,
  peers: KnownPeers,
  candidacy: Candidacy,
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
    get seedClusterId() {
      return context.seedClusterId;
    },
    get firstConfiguration() {
      return firstConfigurationOf(store);
    },
    planId: store.identity.origin?.planId,
    memberAddresses: () => context.members.map((member) => ({ id: member.id, address: member.address })),
    address,
    version,
    stateMachine: stateMachine.name,
    instance: store.identity.instance,
    instanceOf: (other) => peers.find(other)?.instance ?? context.founders.instanceOf(other),
    get wallClockMs() {
      return wallClock();
    },
    get abilities() {
      return selfAbilities(context.options);
    },
    isVoter: (other) => context.isVoter(other),
    get configIndex() {
      return context.applied.configIndex;
    },
    isKnown: (other) => peers.isKnown(other),
    get members() {
      return appliedMembers(context);
    },
    get declinesLeadership() {
      return !context.core.raft.campaigns || context.space.isLow;
    },
    get electionsPaused() {
      return context.options.store.settings.electionsPaused;
    },
    get declineCause() {
      return candidacy.declineCause;
    },
    get space() {
      return context.space.level;
    },
    get spaceNeed() {
      return context.space.need;
    },
    get committed() {
      return committedOnDisk(context);
    },
    lost: (remembered) => context.lost ?? lossShownBy(context, remembered),
    get distances() {
      return context.distances;
    },
    follows: (other) => context.core.raft.leaderId === other,
    isDelayed: (other) => context.core.raft.delayedPeers.includes(other),
    get hasMoved() {
      return updates.hasMoved;
    },
  };
}

function firstConfigurationOf({ bootstrapSpec, identity }: LogStore): string | undefined {
  // A recovery or a restore gives all nodes the same state, however they began.
  return bootstrapSpec && identity.incarnation === 1 ? describeSets(bootstrapSpec) : undefined;
}

function appliedMembers({ members, applied }: NodeContext): PeerIdentity['members'] {
  return { configIndex: applied.configIndex, members: members.map(({ id, instance }) => ({ id, instance })) };
}

function committedOnDisk({ core }: NodeContext): PeerIdentity['committed'] {
  const { raftLog } = core.raft;
  const index = Math.min(raftLog.committed, raftLog.persisted);
  return index === 0 ? undefined : { index, term: raftLog.term(index) ?? 0 };
}

/** Peers compare this text, so it must stay the same in all versions. */
function describeSets({ voters, learners }: BootstrapSpec): string {
  const list = (ids: readonly number[]) => ids.toSorted((a, b) => a - b).join();
  return learners.length === 0 ? `voters ${list(voters)}` : `voters ${list(voters)}, learners ${list(learners)}`;
}
