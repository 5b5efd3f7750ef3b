/**
 * The client library. Only this folder finds leaders and retries calls. It enforces no cluster rules and prints
 * nothing.
 *
 *     const client = createClient({ endpoints: ['127.0.0.1:7401'] });
 *     await client.kv.put('greeting', '"hello"');
 *     client.close();
 *
 * The files in this folder are the API: start at `client.ts`. `routing/` delivers each call:
 *
 *     calls.ts ─► survey.ts, no-leader.ts          find the leader, or explain its absence
 *        └──────► connection.ts, status-error.ts   send the request, and convert its error
 *
 * A write is resent only if it is idempotent, usually through a session (`routing/sessions.ts`) or a request id.
 */
export { type ErrorCode, ExitCode } from '../base/error-codes.js';
export { RaftctlError } from '../base/errors.js';
export type { ConfState, Entry } from '../gen/raft/v1/raft.js';
export type { MethodPermission, WhoAmIResponse } from '../gen/raftctl/v1/auth.js';
export type {
  BeginStateHashResponse,
  GetStateHashResponse,
  LogStatus,
  NodeStatus,
  PeerLink,
  PeerProgress,
  Role,
  SnapshotInfo,
  StateHashPhase,
} from '../gen/raftctl/v1/cluster.js';
export type {
  AuditRecord,
  EventType,
  HistoryEvent,
  ListEventsRequest,
  ListEventsResponse,
} from '../gen/raftctl/v1/history.js';
export type { KvExpectation, KvPair } from '../gen/raftctl/v1/kv.js';
export type { TransferLeaderResponse } from '../gen/raftctl/v1/leader.js';
export type { GetLogInfoResponse, ListEntriesRequest, ListEntriesResponse, TermRun } from '../gen/raftctl/v1/log.js';
export type {
  AbortChangeResponse,
  CatchUp,
  ChangeMembersRequest,
  ChangeMembersResponse,
  ChangePhase,
  ChangePlan,
  ChangeRecord,
  ChangeResult,
  CheckStatus,
  GetChangeResponse,
  LeaveJointResponse,
  ListMembersResponse,
  Member,
  PromoteWhen,
  QuorumAcks,
  SpaceLevel,
  Tombstone,
  UpdateMemberRequest,
  UpdateMemberResponse,
} from '../gen/raftctl/v1/member.js';
export type { DrainResponse, SetElectionsResponse, UndrainResponse } from '../gen/raftctl/v1/node.js';
export { CommandKind, type ProposeResponse } from '../gen/raftctl/v1/proposal.js';
export type { RegisterExpectation } from '../gen/raftctl/v1/register.js';
export type { SaveSnapshotResponse } from '../gen/raftctl/v1/snapshot.js';
export type { BootstrapNode, BootstrapPlan, BootstrapResult } from './bootstrap.js';
export type { AbortOutcome, ChangesClient } from './changes-client.js';
export { Client, createClient, type LeaderSight } from './client.js';
export type { ClusterSight, ClusterView, NodeView, Stranger } from './cluster-view.js';
export type { WatchOptions } from './events.js';
export type { KvClient, KvListOptions, KvPutOptions, ReadConsistency, RegisterClient } from './kv-client.js';
export type { BatchItem, BatchOutcome } from './propose-stream.js';
export type { UnansweredChange } from './routing/context.js';
export type { KnownLeader } from './routing/directory.js';
export { type ClientOptions, defaultDialTimeoutMs, defaultTimeoutMs, type TlsOptions } from './routing/options.js';
export type { LedBy } from './routing/survey.js';
