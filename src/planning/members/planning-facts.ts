import type { ConfState } from '../../gen/raft/v1/raft.js';
import type { Member, NodeAbilities, SpaceLevel, Tombstone } from '../../gen/raftctl/v1/member.js';
import type { Topology } from './placement/distances.js';

/** The leader's view of another node. */
interface PeerFacts {
  /** Highest acknowledged index; undefined until a new leader has found it. */
  readonly match: number | undefined;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  /** The node lacks an entry that was committed an election timeout ago, so a transfer to it would time out. */
  readonly isTooLateToLead?: boolean;
  /** The node responds, although it may not count as live. */
  readonly answers?: boolean;
}

/** Facts that a node has reported about itself, on connecting or in an announcement. */
export interface SaidFacts {
  readonly instance?: string | undefined;
  /** Only a node with the id of this member and another data directory answers. */
  readonly isWiped?: boolean | undefined;
  readonly version?: string | undefined;
  /** Cluster that it belongs to; empty: none yet. */
  readonly clusterId?: string | undefined;
  readonly incarnation?: number | undefined;
  readonly diskFreeBytes?: number | undefined;
  readonly space?: SpaceLevel | undefined;
  /** The part of the free space that a snapshot may not use. */
  readonly appendReserveBytes?: number | undefined;
  /** Its supported features and the names in its certificate. */
  readonly abilities?: NodeAbilities | undefined;
  /** Estimate of how far its wall clock is ahead of the leader's. */
  readonly clockOffsetMs?: number | undefined;
  /** The round trip of the link that measured the offset; absent if the offset comes from an announcement. */
  readonly rttMs?: number | undefined;
  /** The node does not campaign, because it is drained, paused, or has just stepped down. */
  readonly declinesLeadership?: boolean | undefined;
  /** The node does not lead even if no other voter can. */
  readonly electionsPaused?: boolean | undefined;
  /** Clients would refuse its certificate. It keeps its open links, but may not get new ones. */
  readonly hasBadCertificate?: boolean | undefined;
}

/** The leader's view of the cluster at the time of planning. */
export interface PlanningFacts {
  /** The applied configuration and the index of the entry that made it. */
  readonly confState: ConfState;
  readonly configIndex: number;
  readonly members: readonly Member[];
  /** Non-members that have announced their address. */
  readonly announced: readonly Member[];
  /** 0: no leader. */
  readonly leader: number;
  readonly leaderForMs: number;
  /** The zone to which the leadership returns; empty: none. */
  readonly preferredZone: string;
  /** An operator chose this leader, so it stays outside the preferred zone. */
  readonly isPinned: boolean;
  readonly distances: Topology['distances'];
  readonly tickMs: number;
  readonly electionTimeoutMs: number;
  /** The nodes that respond, including the leader. Voters that are seconds behind, and full peers, are left out. */
  readonly live: ReadonlySet<number>;
  readonly progress: ReadonlyMap<number, PeerFacts>;
  readonly commit: number;
  readonly applied: number;
  /** The first index in the leader's log. A new node needs a snapshot if this is above 1. */
  readonly firstIndex: number;
  /** Index of a configuration change in the log that is not applied; 0: none. */
  readonly unappliedConfIndex: number;
  /** Id of the running change; empty: none. */
  readonly runningChange: string;
  /** The target of a leadership transfer; 0: none. */
  readonly transferee: number;
  /** Bytes of the snapshot that a new node would be sent; 0: not known. */
  readonly snapshotBytes: number;
  readonly snapshotBytesPerSecondMax: number;
  /** The default for the maximum lag of a caught-up node, in entries. */
  readonly maxLag: number;
  /** Voters that left, whose ids must not come back with an empty disk. */
  readonly removed: readonly Tombstone[];
  /** By node id, including non-members. */
  readonly said: ReadonlyMap<number, SaidFacts>;
  readonly clusterId: string;
  readonly incarnation: number;
  /** Version of the leader's program. */
  readonly version: string;
  /** The features that the leader supports. */
  readonly features: readonly string[];
  /** Why TLS would refuse a certificate with these names at this address. Absent without TLS. */
  readonly certificateMismatch?: ((address: string, names: readonly string[]) => string | undefined) | undefined;
}

/** The number of committed entries that a node lacks; undefined if the leader does not know. */
export function lagOf(facts: PlanningFacts, id: number): number | undefined {
  if (id === facts.leader) return 0;
  const match = facts.progress.get(id)?.match;
  return match === undefined ? undefined : Math.max(0, facts.commit - match);
}
