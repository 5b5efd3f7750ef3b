import { createSecureContext } from 'node:tls';
import { messageOf, RaftctlError, refuseOldNode, usageError } from '../../base/errors.js';
import { checkCertifiedKey } from '../../credentials/index.js';
import { AuthServiceService as Auth } from '../../gen/raftctl/v1/auth.js';
import { EventType } from '../../gen/raftctl/v1/history.js';
import { CommandKind, ProposalServiceService as Proposals } from '../../gen/raftctl/v1/proposal.js';
import type { TlsOptions } from '../../rpc/tls.js';
import { type BootstrapNode, type BootstrapPlan, type BootstrapResult, bootstrap } from '../bootstrap.js';
import { viewCluster, watchCluster } from '../cluster-view.js';
import { listEvents, watchEvents } from '../events.js';
import { checkJoiners } from '../joiners.js';
import { findLeader, preferZone, stepDown, transferLeader } from '../leadership.js';
import { readLog } from '../log.js';
import { proposeOnce, read } from '../machine-calls.js';
import { listMembers, updateMember } from '../member-changes.js';
import { drain, nodeStatus, setElections, undrain } from '../node-calls.js';
import { proposeStream } from '../propose-stream.js';
import { callAny, unary } from '../routing/calls.js';
import { ClientContext } from '../routing/context.js';
import type { KnownLeader } from '../routing/directory.js';
import { type ClientOptions, toSettings } from '../routing/options.js';
import { saveSnapshot } from '../snapshot.js';
import { eventTypeNames } from '../wire-names.js';
import * as check from './arguments.js';
import { Changes, memberFields, openChange, runChange, toRequest } from './changes.js';
import type {
  ClusterEvent,
  ClusterStatus,
  DrainResult,
  ElectionsResult,
  EventOptions,
  EventWatchOptions,
  History,
  Identity,
  LeaderChange,
  LogOptions,
  LogPage,
  NodeChange,
  NodeStatus,
  Permission,
  PreferZoneOptions,
  SnapshotOptions,
  StepDownOptions,
  ZonePreference,
} from './cluster-types.js';
import type {
  CallOptions,
  ProposeOptions,
  ProposeOutcome,
  ProposeResult,
  QueryResult,
  ReadOptions,
} from './data-types.js';
import { Kv, Register } from './kv.js';
import { Leases } from './leases.js';
import type {
  ChangeOptions,
  ChangePlan,
  ChangeProgress,
  Member,
  MemberChange,
  Membership,
  MemberUpdate,
} from './member-types.js';
import { toDate, toEvent, toLogPage, toLogRange } from './records.js';
import { toClusterStatus, toConfiguration, toMember, toNodeStatus, toPlan } from './results.js';
import { Runner } from './runner.js';

/**
 * Creates a client, which connects on its first call.
 * @throws RaftctlError E_USAGE for bad options or an old Node; E_TLS if the certificate is expired, not valid yet, or
 * too weak
 */
export function createClient(options: ClientOptions): Client {
  refuseOldNode(process.versions.node);
  checkOptions(options, 'options');
  if (options.endpoints.length === 0) throw usageError("options.endpoints needs an address, such as '127.0.0.1:7401'");
  if (options.tls !== undefined) checkTls(options.tls);
  if (options.token !== undefined && !/^[!-~]+$/.test(options.token)) {
    throw usageError('options.token must be ASCII text without spaces or line ends');
  }
  return openClient(options, 'a new call is a new write: read before you repeat it');
}

/** Like `createClient`, for options that are checked already. @param unknownOutcomeHint as in `toSettings` */
export function openClient(options: ClientOptions, unknownOutcomeHint?: string): Client {
  return new Client(new ClientContext(toSettings(options, unknownOutcomeHint)));
}

/**
 * A client of one cluster. Every call finds the right node, retries until its timeout, and throws `RaftctlError`. A
 * write is retried only if it cannot be applied twice. If no attempt is answered, it fails with E_OUTCOME_UNKNOWN.
 */
export class Client {
  /** The key-value store, which is the default state machine. */
  readonly kv: Kv;
  /** Leases for the keys of the key-value store. */
  readonly leases: Leases;
  /** For nodes that run the state machine `register`. */
  readonly register: Register;
  /** Running and past membership changes. */
  readonly changes: Changes;
  /** If a later client has this id and sends the same writes, they count as retries. */
  readonly clientId: string;
  /** Private, so that a logged client does not show its token. */
  readonly #context: ClientContext;
  readonly #runner: Runner;

  /** Use `createClient`. @hidden */
  constructor(context: ClientContext) {
    const runner = new Runner(context);
    this.#context = context;
    this.#runner = runner;
    this.clientId = context.sessions.clientId;
    this.kv = new Kv(runner);
    this.leases = new Leases(runner);
    this.register = new Register(runner);
    this.changes = new Changes(runner);
  }

  /** For the functions of `src/client`, which return the messages of the protocol in full. @hidden */
  get context(): ClientContext {
    return this.#context;
  }

  /** Proposes a command in the state machine's own encoding, and resolves when it is applied. Strings are UTF-8. */
  propose(command: string | Uint8Array, options: ProposeOptions = {}): Promise<ProposeResult> {
    return this.#runner.call(options, proposeFields, (context) =>
      proposeOnce(context, Proposals.propose, { kind: kindOf(options), payload: check.toBytes(command, 'command') }),
    );
  }

  /** Proposes many commands without waiting for each. If it throws, those without an outcome may have been applied. */
  proposeStream(
    commands: Iterable<string | Uint8Array> | AsyncIterable<string | Uint8Array>,
    options: ProposeOptions = {},
  ): AsyncGenerator<ProposeOutcome> {
    async function* items() {
      for await (const command of commands) yield { kind: kindOf(options), payload: check.toBytes(command, 'command') };
    }
    return this.#runner.stream<ProposeOutcome>(options, proposeFields, async function* (context) {
      check.iterable(commands, 'commands');
      for await (const outcome of proposeStream(context, items())) {
        const { position } = outcome;
        yield 'ok' in outcome ? { ok: true, position, ...outcome.ok } : { ok: false, position, error: outcome.failed };
      }
    });
  }

  /** Sends a query in the state machine's own encoding. Strings are UTF-8. */
  query(query: string | Uint8Array, options: ReadOptions = {}): Promise<QueryResult> {
    return this.#runner.read(options, check.readFields, (context) =>
      read(context, Proposals.query, { query: check.toBytes(query, 'query') }, options.consistency),
    );
  }

  /** Asks all nodes for their status. Needs no leader and no quorum. */
  async status(options: CallOptions = {}): Promise<ClusterStatus> {
    return toClusterStatus(await this.#runner.read(options, {}, (context) => viewCluster(context)));
  }

  /** Yields the status now and after every change. @throws RaftctlError if no node answers */
  watchStatus(options: CallOptions = {}): AsyncGenerator<ClusterStatus> {
    return this.#runner.watch(options, {}, async function* (context, signal) {
      for await (const sight of watchCluster(context, signal, {})) {
        if (sight instanceof RaftctlError) throw sight;
        yield toClusterStatus(sight);
      }
    });
  }

  /** One node's own status. @throws RaftctlError E_NOT_FOUND */
  async nodeStatus(id: number, options: CallOptions = {}): Promise<NodeStatus> {
    check.id(id, 'id');
    return toNodeStatus(await this.#runner.read(options, {}, (context) => nodeStatus(context, id)));
  }

  /** Finds the leader. Waits if an election is in progress. */
  async leader(options: CallOptions = {}): Promise<KnownLeader> {
    return (await this.#runner.read(options, {}, (context) => findLeader(context))).leader;
  }

  /**
   * Creates a cluster from the fresh nodes of the plan.
   * @throws RaftctlError E_ALREADY_BOOTSTRAPPED; E_REFUSED if their cluster may run at the client's other endpoints
   */
  async bootstrap(plan: BootstrapPlan, options: CallOptions = {}): Promise<BootstrapResult> {
    checkPlan(plan, 'plan');
    if (plan.voters.length === 0) throw usageError('plan.voters must name a node');
    return this.#runner.call(options, {}, (context) => bootstrap(context, plan));
  }

  /** The members as the leader knows them, or as any node does if there is no leader. */
  async listMembers(options: CallOptions = {}): Promise<Membership> {
    const { configIndex, confState, members } = await this.#runner.read(options, {}, (context) => listMembers(context));
    return { configIndex, ...toConfiguration(confState), members: members.map(toMember) };
  }

  /** Plans and checks a membership change, but does not start it. */
  planChange(change: MemberChange, options: CallOptions = {}): Promise<ChangePlan> {
    return this.#runner.read(options, {}, async (context, signal) => {
      const { value } = await openChange(context, toRequest(change, true), signal).next();
      return toPlan(value?.plan);
    });
  }

  /**
   * Changes the members. Resolves when the change is done, or waits for `changes.promote` or `changes.leave`.
   * @throws RaftctlError E_REFUSED if a check fails; E_NOT_CONFIRMED if one warns, unless `acceptWarnings` is set;
   * E_WRONG_NODE or E_WRONG_CLUSTER if another node answers at the address of a peer;
   * E_CHANGE_RUNNING, E_CHANGE_FAILED, E_ABORTED, E_PENDING
   */
  changeMembers(change: MemberChange, options: ChangeOptions = {}): Promise<ChangeProgress> {
    return runChange(this.#runner, change, options);
  }

  /**
   * Sets the name, address, zone or priority of a member.
   * @throws RaftctlError E_WRONG_NODE or E_WRONG_CLUSTER if another node answers at the address
   */
  async updateMember(id: number, update: MemberUpdate, options: CallOptions = {}): Promise<Member> {
    check.id(id, 'id');
    check.object(memberFields)(update, 'update');
    const request = { ...update, id, ifConfigIndex: 0, by: '', reason: '' };
    return this.#runner.call(options, {}, async (context) => {
      if (request.address) await checkJoiners(context, [{ id, address: request.address }]);
      return toMember((await updateMember(context, request)).member);
    });
  }

  /** Transfers the leadership, by default to the best voter by zone, priority and round trips (Thesis §3.10). */
  async transferLeader(target?: number, options: CallOptions = {}): Promise<LeaderChange> {
    if (target !== undefined) check.id(target, 'target');
    return this.#runner.call(options, {}, (context) => transferLeader(context, target));
  }

  /** Keeps the leader in a zone, and moves the leadership there if a voter can take it. Null ends the preference. */
  preferZone(zone: string | null, options: PreferZoneOptions = {}): Promise<ZonePreference> {
    return this.#runner.call(options, { reason: check.text }, (context) => {
      if (zone !== null) check.text(zone, 'zone');
      if (zone === '') throw usageError('zone must not be empty; null ends the preference');
      return preferZone(context, { zone: zone ?? '', reason: options.reason ?? '' });
    });
  }

  /** Makes the leader a follower, by a transfer if possible. */
  stepDown(options: StepDownOptions = {}): Promise<LeaderChange> {
    const fields = { cooldownMs: check.integer(0), once: check.boolean };
    return this.#runner.call(options, fields, (context) => stepDown(context, options.cooldownMs, options.once));
  }

  /** Makes a node give up the leadership and stop campaigning. Resolves when it has no calls in flight. */
  async drain(id: number, options: CallOptions = {}): Promise<DrainResult> {
    check.id(id, 'id');
    const { unchanged, leader, elapsedMs } = await this.#runner.call(options, {}, (context) => drain(context, id));
    return { unchanged, leader: leader || undefined, elapsedMs };
  }

  /** Returns a drained node to service. */
  async undrain(id: number, options: CallOptions = {}): Promise<NodeChange> {
    check.id(id, 'id');
    return this.#runner.call(options, {}, (context) => undrain(context, id));
  }

  /** Pauses or resumes campaigning on a node. A leader transfers the leadership before it pauses. */
  async setElections(id: number, state: 'paused' | 'enabled', options: CallOptions = {}): Promise<ElectionsResult> {
    check.id(id, 'id');
    check.oneOf('paused', 'enabled')(state, 'state');
    return this.#runner.call(options, {}, async (context) => {
      const { unchanged, leader } = await setElections(context, id, state === 'paused');
      return { unchanged, leader: leader || undefined };
    });
  }

  /** The history of the cluster, oldest event first. */
  async listEvents(options: EventOptions = {}): Promise<ClusterEvent[]> {
    return (await this.history(options)).events;
  }

  /** Like `listEvents`, but also says whether events may be missing. */
  history(options: EventOptions = {}): Promise<History> {
    return this.#runner.read(options, eventFields, async (context) => {
      const request = { since: options.since ?? 0, types: typesOf(options), limit: 0 };
      const { events, oldest, forgotten, completeSinceMs } = await listEvents(context, request);
      const completeSince = toDate(completeSinceMs);
      return { events: events.map(toEvent), oldest: oldest || undefined, forgotten, completeSince };
    });
  }

  /** Yields each event of the history once. Switches to another node if one fails, and waits if all do. */
  watchEvents(options: EventWatchOptions = {}): AsyncGenerator<ClusterEvent> {
    const fields = { ...eventFields, onMove: check.callback, onOutage: check.callback };
    return this.#runner.watch(options, fields, async function* (context, signal) {
      const events = watchEvents(context, { ...options, types: typesOf(options) }, signal);
      for await (const event of events) yield toEvent(event);
    });
  }

  /**
   * Reads entries of one node's Raft log.
   * @throws RaftctlError E_NOT_FOUND if they are compacted; E_TOO_LARGE above 256 MiB
   */
  readLog(options: LogOptions = {}): Promise<LogPage> {
    const fields = { node: check.id, from: check.integer(1), to: check.integer(1), last: check.integer(1) };
    return this.#runner.read(options, fields, async (context) => {
      const { info, entries } = await readLog(context, (found) => toLogRange(options, found), options.node);
      return toLogPage(info, entries);
    });
  }

  /**
   * Yields the bytes of a snapshot file. `raftctl snapshot verify` checks their checksums.
   * @throws RaftctlError E_CORRUPT if the size is not the one that the node announced
   */
  saveSnapshot(options: SnapshotOptions = {}): AsyncGenerator<Uint8Array> {
    async function* download(context: ClientContext) {
      yield* (await saveSnapshot(context, options.stale ?? false, '', options.node)).chunks;
    }
    return this.#runner.stream(options, { node: check.id, stale: check.boolean }, download, { isRead: true });
  }

  /** The name and role of this client. */
  async whoAmI(options: CallOptions = {}): Promise<Identity> {
    const answer = await this.#runner.read(options, {}, (context) => callAny(context, unary(Auth.whoAmI, {})));
    const { name, role, via, identity, from, expiresMs, nodeId, clusterId } = answer;
    return { name, role, via, identity, from, expiresAt: toDate(expiresMs), node: nodeId, clusterId };
  }

  /** For each method, such as `raftctl.v1.KvService/Get`, whether this client may call it. */
  canI(methods: readonly string[], options: CallOptions = {}): Promise<Permission[]> {
    return this.#runner.read(options, {}, async (context) => {
      check.listOf(check.text)(methods, 'methods');
      return (await callAny(context, unary(Auth.canI, { methods: [...methods] }))).permissions;
    });
  }

  /** Closes all connections. Watches end, and other calls fail with E_STOPPED. */
  close(): void {
    this.#runner.close();
  }
}

const proposeFields = { raw: check.boolean, noop: check.boolean };

function kindOf({ raw, noop }: ProposeOptions): CommandKind {
  if (noop) return CommandKind.UNSPECIFIED;
  return raw ? CommandKind.RAW : CommandKind.MACHINE;
}

const eventFields = {
  since: check.integer(0),
  types: check.listOf(check.oneOf(...Object.values(eventTypeNames).filter((name) => name !== 'unknown'))),
};

function typesOf({ types = [] }: EventOptions): EventType[] {
  return types.map((type) => EventType[type.toUpperCase() as Uppercase<typeof type>]);
}

const checkNodes = check.listOf(
  check.object(
    { id: check.id, address: check.text, name: check.text, zone: check.text } satisfies check.FieldsOf<BootstrapNode>,
    ['id', 'address'],
  ),
);

const checkPlan = check.object(
  {
    name: check.text,
    voters: checkNodes,
    learners: checkNodes,
    clusterId: check.text,
  } satisfies check.FieldsOf<BootstrapPlan>,
  ['name', 'voters'],
);

const checkOptions = check.object(
  {
    endpoints: check.listOf(check.text),
    timeoutMs: check.milliseconds,
    dialTimeoutMs: check.milliseconds,
    tls: check.object({
      ca: check.textOrBytes,
      cert: check.textOrBytes,
      key: check.textOrBytes,
      serverName: check.text,
    }),
    token: check.text,
    origin: check.object({ user: check.text, command: check.text }, ['user', 'command']),
    insecure: check.boolean,
    clusterId: check.text,
    node: check.id,
    discover: check.boolean,
    clientId: check.text,
    onRetry: check.callback,
  } satisfies check.FieldsOf<ClientOptions>,
  ['endpoints'],
);

function checkTls(tls: TlsOptions): void {
  const [ca, cert, key] = (['ca', 'cert', 'key'] as const).map((name) => {
    const pem = tls[name] === undefined ? undefined : Buffer.from(tls[name]);
    if (pem === undefined || pem.includes('-----BEGIN')) return pem;
    throw usageError(`options.tls.${name} must be the content of a PEM file, not its path`);
  });
  if ((cert === undefined) !== (key === undefined)) throw usageError('options.tls needs both cert and key, or neither');
  try {
    createSecureContext({ ca, cert, key });
  } catch (thrown) {
    throw usageError(`options.tls cannot be used: ${messageOf(thrown)}`);
  }
  // If the certificate has expired, a node only closes the connection, and gives no reason.
  if (cert && key)
    checkCertifiedKey({ name: 'options.tls.cert', bytes: cert }, { name: 'options.tls.key', bytes: key }, Date.now());
}
