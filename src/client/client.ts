import { RaftctlError } from '../base/errors.js';
import { namesakeText } from '../base/peer-facts.js';
import * as auth from '../gen/raftctl/v1/auth.js';
import * as cluster from '../gen/raftctl/v1/cluster.js';
import type * as history from '../gen/raftctl/v1/history.js';
import * as leader from '../gen/raftctl/v1/leader.js';
import * as log from '../gen/raftctl/v1/log.js';
import * as member from '../gen/raftctl/v1/member.js';
import * as nodes from '../gen/raftctl/v1/node.js';
import * as proposal from '../gen/raftctl/v1/proposal.js';
import * as snapshot from '../gen/raftctl/v1/snapshot.js';
import { type BootstrapPlan, type BootstrapResult, bootstrap } from './bootstrap.js';
import { ChangesClient, changeMembers, type OnOutage } from './changes-client.js';
import {
  type ClusterSight,
  type ClusterView,
  type ClusterWatchOptions,
  viewCluster,
  watchCluster,
} from './cluster-view.js';
import { listEvents, type WatchOptions, watchEvents } from './events.js';
import { checkJoiners, type Joiner, statusIfUp } from './joiners.js';
import { KvClient, proposeOnce, type ReadConsistency, RegisterClient, read } from './kv-client.js';
import { moveLeadership, preferZone } from './leadership.js';
import { type BatchItem, type BatchOutcome, proposeStream } from './propose-stream.js';
import { RefusalMark } from './refusal-mark.js';
import {
  type Attempt,
  backOff,
  callAny,
  callLeader,
  callNode,
  checkBeforeRead,
  readLeader,
  unary,
} from './routing/calls.js';
import type { Connection } from './routing/connection.js';
import { ClientContext, type UnansweredChange } from './routing/context.js';
import type { KnownLeader, NearestNode } from './routing/directory.js';
import { type ClientOptions, type TlsOptions, toSettings } from './routing/options.js';
import { getStatus, leaderIn, type Probe, survey } from './routing/survey.js';
import type { StoreClient } from './store/store-client.js';

/** The leader and its own status. */
export interface LeaderSight {
  readonly leader: KnownLeader;
  readonly status: cluster.NodeStatus;
}

/** Creates a client, which connects on its first call. @throws RaftctlError E_USAGE for missing or bad endpoints */
export function createClient(options: ClientOptions): Client {
  return new Client(new ClientContext(toSettings(options)));
}

/**
 * A client of one cluster. Every method finds the right node, retries until `timeoutMs`, and throws `RaftctlError`.
 * A write is retried only if it cannot be applied twice. If its response is lost, it fails with E_OUTCOME_UNKNOWN.
 */
export class Client {
  readonly kv: KvClient;
  readonly register: RegisterClient;
  readonly changes: ChangesClient;
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
    this.kv = new KvClient(this.#context);
    this.register = new RegisterClient(this.#context);
    this.changes = new ChangesClient(this.#context);
  }

  /** If a later client has this id and sends the same proposals, the cluster treats them as retries. */
  get clientId(): string {
    return this.#context.sessions.clientId;
  }

  /** The writes in flight. If the program ends now, their outcome is unknown. */
  get unanswered(): readonly UnansweredChange[] {
    return [...this.#context.unanswered];
  }

  /** The node that serves local reads. Undefined before the first one, or if the settings name a node. */
  get nearest(): Readonly<NearestNode> | undefined {
    return this.#context.directory.nearest;
  }

  /** Uses renewed credentials for all later connections. */
  useTls(tls: TlsOptions): void {
    this.#context.useTls(tls);
  }

  /** History, transactions, watches and leases. They are loaded on demand, because most commands do not need them. */
  async store(): Promise<StoreClient> {
    const { StoreClient } = await import('./store/store-client.js');
    return new StoreClient(this.#context);
  }

  /** Creates a cluster from the fresh nodes of the plan. Refuses if one may run at the other endpoints. */
  bootstrap(plan: BootstrapPlan): Promise<BootstrapResult> {
    return bootstrap(this.#context, plan);
  }

  /** Asks all nodes for their status in parallel. Needs no leader and no quorum. */
  view(): Promise<ClusterView> {
    return viewCluster(this.#context);
  }

  /** Yields the view now and after every change, until the signal is aborted. */
  watch(signal: AbortSignal, options: ClusterWatchOptions = {}): AsyncGenerator<ClusterSight> {
    return watchCluster(this.#context, signal, options);
  }

  /** Finds the leader. Waits if an election is in progress. */
  leader(): Promise<LeaderSight> {
    return callLeader(this.#context, async (node, deadlineMs) => {
      const status = await getStatus(node, deadlineMs);
      if (status.role !== cluster.Role.LEADER) {
        throw new RaftctlError('E_NOT_LEADER', `${node.address} is not the leader`, { retryable: true });
      }
      return { leader: { id: status.id, address: node.address, term: status.hardState?.term ?? 0 }, status };
    });
  }

  /** Whether some node hears a leader now. It does not wait for an election. */
  async hasLeader(): Promise<boolean> {
    const isLed = (probes: readonly Probe[]) => leaderIn(probes) !== undefined;
    return isLed(await survey(this.#context, Infinity, isLed));
  }

  /** One node's own status. */
  nodeStatus(id: number): Promise<cluster.NodeStatus> {
    return callNode(this.#context, id, async (node, deadlineMs) => {
      const status = await getStatus(node, deadlineMs);
      requireNode(id, status.id, node.address);
      return status;
    });
  }

  /** The status of the node at an address. It need not be a member. */
  async identify(address: string): Promise<cluster.NodeStatus> {
    return getStatus(this.#context.connect(address), this.#context.dialDeadline());
  }

  /** Like `identify`, but undefined if nothing is running at the address. @param id the expected node, if known */
  statusIfUp(address: string, id?: number): Promise<cluster.NodeStatus | undefined> {
    return statusIfUp(this.#context, address, id);
  }

  /** Proposes one command, and resolves when it is applied. */
  propose(kind: proposal.CommandKind, payload: Uint8Array): Promise<proposal.ProposeResponse> {
    return proposeOnce(this.#context, proposal.ProposalServiceService.propose, { kind, payload });
  }

  /** Proposes many commands without waiting for each. */
  proposeStream(items: Iterable<BatchItem> | AsyncIterable<BatchItem>): AsyncGenerator<BatchOutcome> {
    return proposeStream(this.#context, items);
  }

  /** The mark of the batch that begins with this payload. */
  refusalMark(first: Uint8Array): RefusalMark {
    return new RefusalMark(this.#context, first);
  }

  /** Sends a query in the state machine's own encoding. */
  query(query: Uint8Array, consistency: ReadConsistency = 'quorum'): Promise<proposal.QueryResponse> {
    return read(this.#context, proposal.ProposalServiceService.query, { query }, consistency);
  }

  /** The member list of the leader, or of any node if there is no leader. */
  listMembers(): Promise<member.ListMembersResponse> {
    return callAny(this.#context, unary(member.MemberServiceService.listMembers, {}));
  }

  /** The member list to base a change on. Without a leader it fails, because another node may have missed a change. */
  listMembersOfLeader(): Promise<member.ListMembersResponse> {
    return readLeader(this.#context, unary(member.MemberServiceService.listMembers, {}));
  }

  /** Refuses new or moved nodes that could never take part. @returns those that do not answer */
  checkJoiners(joiners: readonly Joiner[], acceptRisks?: readonly string[]): Promise<readonly Joiner[]> {
    return checkJoiners(this.#context, joiners, acceptRisks);
  }

  /** Runs a membership change and yields its events, the plan first. The signal ends the events, not the change. */
  changeMembers(
    request: member.ChangeMembersRequest,
    signal?: AbortSignal,
    onOutage?: OnOutage,
  ): AsyncGenerator<member.ChangeMembersResponse> {
    return changeMembers(this.#context, request, { signal, onOutage });
  }

  /** Sets the name, address, zone or priority of a member. */
  updateMember(request: member.UpdateMemberRequest): Promise<member.UpdateMemberResponse> {
    const attempt = unary(member.MemberServiceService.updateMember, request);
    return callLeader(this.#context, attempt, { idempotent: false, hint: 'raftctl member list' });
  }

  /** Transfers the leadership, by default to the best voter. @param isOnce as for `moveLeadership` */
  transferLeader(target?: number, maxLag?: number, isOnce = false): Promise<leader.TransferLeaderResponse> {
    const attempt = unary(leader.LeaderServiceService.transferLeader, { target: target ?? 0, maxLag });
    return moveLeadership(this.#context, attempt, isOnce);
  }

  /** Sets the zone to which the leadership returns. An empty zone ends the preference. */
  preferZone(request: leader.PreferZoneRequest): Promise<leader.PreferZoneResponse> {
    return preferZone(this.#context, request);
  }

  /** Makes the leader a follower, by a transfer if possible. It then does not campaign for `cooldownMs`. */
  stepDown(cooldownMs?: number, isOnce = false): Promise<leader.StepDownResponse & { unchanged?: boolean }> {
    return moveLeadership(this.#context, unary(leader.LeaderServiceService.stepDown, { cooldownMs }), isOnce);
  }

  /** Makes a node give up the leadership and stop campaigning. Resolves when it has no calls in flight. */
  async drain(id: number): Promise<nodes.DrainResponse> {
    const attempt = this.#onMember(unary(nodes.NodeServiceService.drain, { nodeId: id }));
    // A retry may override a later undrain. That is the safe side, because the caller is about to stop the node.
    const response = await callNode(this.#context, id, attempt, { idempotent: true, hint: `raftctl node drain ${id}` });
    this.#context.directory.learnHandOver(id, response.leader);
    return response;
  }

  /** Returns a drained node to service. */
  undrain(id: number): Promise<nodes.UndrainResponse> {
    const attempt = this.#onMember(unary(nodes.NodeServiceService.undrain, { nodeId: id }));
    return callNode(this.#context, id, attempt, { idempotent: false, hint: 'raftctl status' });
  }

  /** Pauses or resumes campaigning on a node. A leader transfers the leadership before it pauses. */
  async setElections(id: number, paused: boolean): Promise<nodes.SetElectionsResponse> {
    const attempt = this.#onMember(unary(nodes.NodeServiceService.setElections, { nodeId: id, paused }));
    const response = await callNode(this.#context, id, attempt, { idempotent: false, hint: 'raftctl status' });
    this.#context.directory.learnHandOver(id, response.leader);
    return response;
  }

  /** The settings of one node, and the end of the log of its process. Needs the role operator, but no quorum. */
  diagnostics(id: number): Promise<nodes.GetDiagnosticsResponse> {
    return callNode(this.#context, id, unary(nodes.NodeServiceService.getDiagnostics, { nodeId: id }));
  }

  /** The history of the cluster, oldest event first. */
  listEvents(request: history.ListEventsRequest): Promise<history.ListEventsResponse> {
    return listEvents(this.#context, request);
  }

  /** Yields history events until the signal is aborted. Switches to another node if one fails. */
  watchEvents(options: WatchOptions, signal: AbortSignal): AsyncGenerator<history.HistoryEvent> {
    return watchEvents(this.#context, options, signal);
  }

  /** Makes every node hash its state at one index. @param at 0: the next index @param bytesPerSecond 0: no limit */
  beginStateHash(at: number, bytesPerSecond: number): Promise<cluster.BeginStateHashResponse> {
    const attempt = unary(cluster.ClusterServiceService.beginStateHash, { at, bytesPerSecond });
    return callLeader(this.#context, attempt, {
      // A given index may have passed by the time of a retry.
      idempotent: at === 0,
      hint: 'it is safe to repeat: raftctl cluster verify',
    });
  }

  /** Polls a node until its hash is done or missed, or until `performance.now()` reaches the deadline. */
  async awaitStateHash(id: number, index: number, deadlineMs: number): Promise<cluster.GetStateHashResponse> {
    for (let attempt = 1; ; attempt++) {
      const response = await callNode(this.#context, id, async (node, callDeadlineMs, signal) => {
        const hash = await node.unary(cluster.ClusterServiceService.getStateHash, { index }, callDeadlineMs, signal);
        requireNode(id, hash.nodeId, node.address);
        return hash;
      });
      const { DONE, MISSED } = cluster.StateHashPhase;
      if (response.phase === DONE || response.phase === MISSED || performance.now() >= deadlineMs) return response;
      await backOff(this.#context, attempt, deadlineMs);
    }
  }

  /** Takes a snapshot on one node. */
  triggerSnapshot(id: number, keepEntries: number): Promise<snapshot.TriggerSnapshotResponse> {
    const attempt = unary(snapshot.SnapshotServiceService.triggerSnapshot, { keepEntries });
    return callNode(this.#context, id, attempt, { idempotent: false, hint: `raftctl snapshot list ${id}` });
  }

  /**
   * Streams a snapshot of one node, by default the leader: first the metadata, then the bytes. There is no timeout.
   * @param stale skip the quorum check; without a leader, use the most up-to-date node
   */
  async saveSnapshot(
    stale: boolean,
    reason: string,
    id?: number,
  ): Promise<AsyncGenerator<snapshot.SaveSnapshotResponse>> {
    const method = snapshot.SnapshotServiceService.saveSnapshot;
    await checkBeforeRead(this.#context);
    const source = id ?? (stale ? undefined : (await this.leader()).leader.id);
    return callAny(this.#context, async (node, _, signal) => node.download(method, { stale, reason }, signal), source);
  }

  /** The snapshots that one node stores. */
  listSnapshots(id: number): Promise<snapshot.ListSnapshotsResponse> {
    return callNode(this.#context, id, unary(snapshot.SnapshotServiceService.listSnapshots, {}));
  }

  /** A summary of the log of one node, by default the leader. */
  logInfo(id?: number): Promise<log.GetLogInfoResponse> {
    return callAny(this.#context, unary(log.LogServiceService.getLogInfo, {}), id);
  }

  /**
   * The summary and some entries of one node's log, by default the leader's.
   * @throws RaftctlError E_TOO_LARGE above 256 MiB
   */
  logEntries(chooseRange: (info: log.GetLogInfoResponse) => log.ListEntriesRequest, id?: number) {
    const attempt = async (node: Connection, deadlineMs: number) => {
      const info = await node.unary(log.LogServiceService.getLogInfo, {}, deadlineMs);
      return { info, entries: await collectEntries(node, chooseRange(info), deadlineMs, logBytesMax) };
    };
    return callAny(this.#context, attempt, id);
  }

  /** The identity and role of this client. */
  whoAmI(): Promise<auth.WhoAmIResponse> {
    return callAny(this.#context, unary(auth.AuthServiceService.whoAmI, {}));
  }

  /** For each method, such as `raftctl.v1.KvService/Get`, whether this client may call it. */
  async canI(methods: readonly string[]): Promise<readonly auth.MethodPermission[]> {
    return (await callAny(this.#context, unary(auth.AuthServiceService.canI, { methods: [...methods] }))).permissions;
  }

  /** Closes all connections. Calls in flight fail. */
  close(): void {
    this.#context.close();
  }

  /** Refuses a node that only has the id of a member. The caller would believe that the member had changed. */
  #onMember<Result>(attempt: Attempt<Result>): Attempt<Result> {
    return async (node, deadlineMs, signal) => {
      const status = await getStatus(node, deadlineMs, signal);
      if (!this.#context.directory.isNamesake(status)) return attempt(node, deadlineMs, signal);
      throw new RaftctlError('E_WRONG_NODE', namesakeText(status.id, node.address), { hint: 'raftctl doctor' });
    };
  }
}

const logBytesMax = 256 * 1024 * 1024;
const entryOverheadBytes = 256;

/** Reads a stream of log entries into at most `bytesMax` of memory. */
export async function collectEntries(
  node: Connection,
  request: log.ListEntriesRequest,
  deadlineMs: number,
  bytesMax: number,
): Promise<readonly log.ListEntriesResponse[]> {
  const entries: log.ListEntriesResponse[] = [];
  let bytes = 0;
  for await (const entry of node.serverStream(log.LogServiceService.listEntries, request, deadlineMs)) {
    bytes += entryOverheadBytes + (entry.entry?.data.length ?? 0);
    if (bytes > bytesMax) {
      const hint = 'request a smaller range: --from INDEX --to INDEX';
      throw new RaftctlError('E_TOO_LARGE', `${node.address} sent over ${bytesMax / 1024 ** 2} MiB of log`, { hint });
    }
    entries.push(entry);
  }
  return entries;
}

/** The address may be that of a load balancer, or of a node that has replaced the wanted one. */
function requireNode(wanted: number, found: number, address: string): void {
  if (found !== wanted)
    throw new RaftctlError('E_WRONG_NODE', `node ${found} answers at ${address}, not node ${wanted}`);
}
