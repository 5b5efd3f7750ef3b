import {
  type ClusterSight,
  type ClusterView,
  type ClusterWatchOptions,
  viewCluster,
  watchCluster,
} from '../../client/cluster-view.js';
import { listEvents, type WatchOptions, watchEvents } from '../../client/events.js';
import { checkJoiners, type Joiner, statusIfUp } from '../../client/joiners.js';
import { findLeader, type LeaderSight, transferLeader } from '../../client/leadership.js';
import { Client } from '../../client/library/client.js';
import * as members from '../../client/member-changes.js';
import { nodeStatus, requireNode } from '../../client/node-calls.js';
import { RefusalMark } from '../../client/refusal-mark.js';
import { backOff, callAny, callLeader, callNode, readLeader, unary } from '../../client/routing/calls.js';
import { ClientContext, type UnansweredChange } from '../../client/routing/context.js';
import type { NearestNode } from '../../client/routing/directory.js';
import { type ClientOptions, toSettings } from '../../client/routing/options.js';
import { getStatus, leaderIn, type Probe, survey } from '../../client/routing/survey.js';
import { saveSnapshot } from '../../client/snapshot.js';
import * as cluster from '../../gen/raftctl/v1/cluster.js';
import type * as history from '../../gen/raftctl/v1/history.js';
import type * as leader from '../../gen/raftctl/v1/leader.js';
import * as log from '../../gen/raftctl/v1/log.js';
import * as member from '../../gen/raftctl/v1/member.js';
import * as nodes from '../../gen/raftctl/v1/node.js';
import * as snapshot from '../../gen/raftctl/v1/snapshot.js';
import type { TlsOptions } from '../../rpc/tls.js';
import type { Keys } from '../keys/keys.js';
import { ownKeys } from './keys.js';

/**
 * The client of raftctl's own nodes. The commands for status, diagnosis, members and snapshots show the messages of
 * the protocol in full, and get them here. All other commands use `client`, which shares the connections.
 */
export class RaftctlAdapter {
  readonly client: Client;
  /** For the functions of `src/client`. */
  readonly context: ClientContext;
  readonly keys: Keys;

  readonly changes = {
    list: (limit?: number) => members.listChanges(this.context, limit),
    get: (id?: string) => members.getChange(this.context, id),
    getFromLeader: (id: string) => members.getChangeFromLeader(this.context, id),
    watch: (id?: string, signal?: AbortSignal, onOutage?: members.OnOutage) =>
      members.watchChange(this.context, id, signal, onOutage),
    abort: (request?: Partial<member.AbortChangeRequest>) => members.abortChange(this.context, request),
    promote: (request?: Partial<member.PromoteChangeRequest>) => members.promoteChange(this.context, request),
    leave: (id?: string) => members.leaveJoint(this.context, id),
  };

  /** Connects on the first call. @throws RaftctlError E_USAGE for missing or bad endpoints */
  constructor(options: ClientOptions) {
    this.context = new ClientContext(toSettings(options));
    this.client = new Client(this.context);
    this.keys = ownKeys(this.client, this.context);
  }

  /** Whether a member has ever answered this client. */
  get hasAnswered(): boolean {
    return this.context.directory.stateMachine !== '';
  }

  /** The writes in flight. If the program ends now, their outcome is unknown. */
  get unanswered(): readonly UnansweredChange[] {
    return [...this.context.unanswered];
  }

  /** The node that serves local reads. Undefined before the first one, or if the settings name a node. */
  get nearest(): Readonly<NearestNode> | undefined {
    return this.context.directory.nearest;
  }

  /** Uses renewed credentials for all later connections. */
  useTls(tls: TlsOptions): void {
    this.context.useTls(tls);
  }

  /** Asks all nodes for their status in parallel. Needs no leader and no quorum. */
  view(): Promise<ClusterView> {
    return viewCluster(this.context);
  }

  /** Yields the view now and after every change, until the signal is aborted. */
  watch(signal: AbortSignal, options: ClusterWatchOptions = {}): AsyncGenerator<ClusterSight> {
    return watchCluster(this.context, signal, options);
  }

  /** Finds the leader. Waits if an election is in progress. */
  leader(): Promise<LeaderSight> {
    return findLeader(this.context);
  }

  /** Whether some node hears a leader now. It does not wait for an election. */
  async hasLeader(): Promise<boolean> {
    const isLed = (probes: readonly Probe[]) => leaderIn(probes) !== undefined;
    return isLed(await survey(this.context, Infinity, isLed));
  }

  /** One node's own status. */
  nodeStatus(id: number): Promise<cluster.NodeStatus> {
    return nodeStatus(this.context, id);
  }

  /** The status of the node at an address. It need not be a member. */
  async identify(address: string): Promise<cluster.NodeStatus> {
    return getStatus(this.context.connect(address), this.context.dialDeadline());
  }

  /** Like `identify`, but undefined if nothing is running at the address. @param id the expected node, if known */
  statusIfUp(address: string, id?: number) {
    return statusIfUp(this.context, address, id);
  }

  /** The mark of the batch that begins with this payload. */
  refusalMark(first: Uint8Array): RefusalMark {
    return new RefusalMark(this.context, first);
  }

  /** The member list of the leader, or of any node if there is no leader. */
  listMembers(): Promise<member.ListMembersResponse> {
    return members.listMembers(this.context);
  }

  /** The member list to base a change on. Without a leader it fails, because another node may have missed a change. */
  listMembersOfLeader(): Promise<member.ListMembersResponse> {
    return readLeader(this.context, unary(member.MemberServiceService.listMembers, {}));
  }

  /** Refuses new or moved nodes that could never take part. @returns those that do not answer */
  checkJoiners(joiners: readonly Joiner[], acceptRisks?: readonly string[]): Promise<readonly Joiner[]> {
    return checkJoiners(this.context, joiners, acceptRisks);
  }

  /** Runs a membership change and yields its events, the plan first. The signal ends the events, not the change. */
  changeMembers(
    request: member.ChangeMembersRequest,
    signal?: AbortSignal,
    onOutage?: members.OnOutage,
  ): AsyncGenerator<member.ChangeMembersResponse> {
    return members.changeMembers(this.context, request, { signal, onOutage });
  }

  /** Sets the name, address, zone or priority of a member. */
  updateMember(request: member.UpdateMemberRequest): Promise<member.UpdateMemberResponse> {
    return members.updateMember(this.context, request);
  }

  /** Transfers the leadership, by default to the best voter. @param isOnce act only once for the id of the client */
  transferLeader(target?: number, maxLag?: number, isOnce = false): Promise<leader.TransferLeaderResponse> {
    return transferLeader(this.context, target, maxLag, isOnce);
  }

  /** The settings of one node, and the end of the log of its process. Needs the role operator, but no quorum. */
  diagnostics(id: number): Promise<nodes.GetDiagnosticsResponse> {
    return callNode(this.context, id, unary(nodes.NodeServiceService.getDiagnostics, { nodeId: id }));
  }

  /** The history of the cluster, oldest event first. */
  listEvents(request: history.ListEventsRequest): Promise<history.ListEventsResponse> {
    return listEvents(this.context, request);
  }

  /** Yields history events until the signal is aborted. Switches to another node if one fails. */
  watchEvents(options: WatchOptions, signal: AbortSignal): AsyncGenerator<history.HistoryEvent> {
    return watchEvents(this.context, options, signal);
  }

  /** Makes every node hash its state at one index. @param at 0: the next index @param bytesPerSecond 0: no limit */
  beginStateHash(at: number, bytesPerSecond: number): Promise<cluster.BeginStateHashResponse> {
    const attempt = unary(cluster.ClusterServiceService.beginStateHash, { at, bytesPerSecond });
    return callLeader(this.context, attempt, {
      // A given index may have passed by the time of a retry.
      idempotent: at === 0,
      hint: 'it is safe to repeat: raftctl cluster verify',
    });
  }

  /** Polls a node until its hash is done or missed, or until `performance.now()` reaches the deadline. */
  async awaitStateHash(id: number, index: number, deadlineMs: number): Promise<cluster.GetStateHashResponse> {
    for (;;) {
      const response = await callNode(this.context, id, async (node, callDeadlineMs, signal) => {
        const hash = await node.unary(cluster.ClusterServiceService.getStateHash, { index }, callDeadlineMs, signal);
        requireNode(id, hash.nodeId, node.address);
        return hash;
      });
      const { DONE, MISSED } = cluster.StateHashPhase;
      if (response.phase === DONE || response.phase === MISSED || performance.now() >= deadlineMs) return response;
      // The pause does not grow, because it would add to the time of the command.
      await backOff(this.context, 1, deadlineMs);
    }
  }

  /** Takes a snapshot on one node. */
  triggerSnapshot(id: number, keepEntries: number): Promise<snapshot.TriggerSnapshotResponse> {
    const attempt = unary(snapshot.SnapshotServiceService.triggerSnapshot, { keepEntries });
    return callNode(this.context, id, attempt, { idempotent: false, hint: `raftctl snapshot list ${id}` });
  }

  /** Streams a snapshot of one node, by default the leader. @param stale skip the quorum check */
  saveSnapshot(stale: boolean, reason: string, id?: number): Promise<AsyncGenerator<snapshot.SaveSnapshotResponse>> {
    return saveSnapshot(this.context, stale, reason, id);
  }

  /** The snapshots that one node stores. */
  listSnapshots(id: number): Promise<snapshot.ListSnapshotsResponse> {
    return callNode(this.context, id, unary(snapshot.SnapshotServiceService.listSnapshots, {}));
  }

  /** A summary of the log of one node, by default the leader. */
  logInfo(id?: number): Promise<log.GetLogInfoResponse> {
    return callAny(this.context, unary(log.LogServiceService.getLogInfo, {}), id);
  }

  /** Closes all connections. Calls in flight fail. */
  close(): void {
    this.client.close();
  }
}
