/**
 * The client. Only this folder finds leaders and retries calls. It enforces no cluster rules and prints nothing.
 *
 * Start at `library/client.ts`. `library/` is the entry `raftctl/client`: the class `Client` checks arguments, and
 * returns plain data. The files in this folder are functions over a `ClientContext`, which take and return the messages
 * of the protocol. Commands that show those messages in full call them with `client.context`. `store/` has those that use etcd's messages. `sharing/` lets concurrent calls on keys share
 * requests. `routing/` delivers each call:
 *
 *     calls.ts ─► survey.ts, no-leader.ts          find the leader, or explain its absence
 *        └──────► connection.ts                    sends the request, with the settings and errors of `src/rpc`
 *                   └─► token-guard.ts             gives the token only to members
 *
 * A write is resent only if it is idempotent, usually through a session (`../proposals`) or a request id.
 */
export { RaftctlError } from '../base/errors.js';
export type { ConfState } from '../gen/raft/v1/raft.js';
export type {
  CredentialsSummary,
  GetStateHashResponse,
  LogStatus,
  NodeStatus,
  PeerProgress,
  Role,
  SnapshotInfo,
  StateHashPhase,
} from '../gen/raftctl/v1/cluster.js';
export type { EventType, HistoryEvent } from '../gen/raftctl/v1/history.js';
export type { TransferLeaderResponse } from '../gen/raftctl/v1/leader.js';
export type { GetLogInfoResponse } from '../gen/raftctl/v1/log.js';
export type {
  CatchUp,
  ChangeMembersRequest,
  ChangeMembersResponse,
  ChangePhase,
  ChangePlan,
  ChangeRecord,
  ChangeResult,
  CheckStatus,
  GetChangeResponse,
  ListMembersResponse,
  Member,
  PromoteWhen,
  QuorumAcks,
  SpaceLevel,
  Tombstone,
  UpdateMemberRequest,
} from '../gen/raftctl/v1/member.js';
export type { SaveSnapshotResponse } from '../gen/raftctl/v1/snapshot.js';
export type {
  KvComparison,
  KvEvent,
  KvKeys,
  KvOperation,
  KvOperationResult,
  KvPair,
  KvTxn,
  KvTxnResult,
} from '../rpc/keys/types.js';
export { hasHungUp, isTokenWithheld, seemsDown } from '../rpc/status-error.js';
export type { TlsOptions } from '../rpc/tls.js';
export type { ClusterSight, ClusterView, ClusterWatchOptions, NodeView, Stranger } from './cluster-view.js';
export type { LeaderSight } from './leadership.js';
export { type Client, createClient } from './library/client.js';
export type { ClusterEvent, EventOptions, LeaderChange, LogEntry, LogPage } from './library/cluster-types.js';
export type * from './library/data-types.js';
export type { OnOutage } from './member-changes.js';
export type { ClientOptions } from './routing/options.js';
export { isJoining } from './routing/survey.js';
export { grantLeaseWithId, renewLease, revokeLease } from './store/lease-calls.js';
