import { createSecureContext } from 'node:tls';
import { messageOf, RaftctlError, refuseOldNode, usageError } from '../../base/errors.js';
import { checkCertifiedKey } from '../../credentials/index.js';
import { EventType } from '../../gen/raftctl/v1/history.js';
import { CommandKind } from '../../gen/raftctl/v1/proposal.js';
import type { BootstrapNode, BootstrapPlan, BootstrapResult } from '../bootstrap.js';
import type { Client as WireClient } from '../client.js';
import { ClientContext } from '../routing/context.js';
import type { KnownLeader } from '../routing/directory.js';
import { type ClientOptions, type TlsOptions, toSettings } from '../routing/options.js';
import { eventTypeNames } from '../wire-names.js';
import * as check from './arguments.js';
import { Changes, memberFields, openChange, runChange, toRequest } from './changes.js';
import type {
  ClusterEvent,
  ClusterStatus,
  EventOptions,
  Identity,
  LeaderChange,
  NodeStatus,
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
import { toClusterStatus, toConfiguration, toEvent, toMember, toNodeStatus, toPlan } from './results.js';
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
  const settings = toSettings(options, 'a new call is a new write: read before you repeat it');
  return new Client(new Runner(new ClientContext(settings)));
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
  readonly #runner: Runner;

  /** Use `createClient`. @hidden */
  constructor(runner: Runner) {
    this.#runner = runner;
    this.kv = new Kv(runner);
    this.leases = new Leases(runner);
    this.register = new Register(runner);
    this.changes = new Changes(runner);
  }

  /** Proposes a command in the state machine's own encoding, and resolves when it is applied. Strings are UTF-8. */
  propose(command: string | Uint8Array, options: ProposeOptions = {}): Promise<ProposeResult> {
    return this.#runner.call(options, proposeFields, (wire) =>
      wire.propose(kindOf(options), check.toBytes(command, 'command')),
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
    return this.#runner.stream<ProposeOutcome>(options, proposeFields, async function* (wire) {
      check.iterable(commands, 'commands');
      for await (const outcome of wire.proposeStream(items())) {
        const { position } = outcome;
        yield 'ok' in outcome ? { ok: true, position, ...outcome.ok } : { ok: false, position, error: outcome.failed };
      }
    });
  }

  /** Sends a query in the state machine's own encoding. Strings are UTF-8. */
  query(query: string | Uint8Array, options: ReadOptions = {}): Promise<QueryResult> {
    return this.#runner.read(options, check.readFields, (wire) =>
      wire.query(check.toBytes(query, 'query'), options.consistency),
    );
  }

  /** Asks all nodes for their status. Needs no leader and no quorum. */
  async status(options: CallOptions = {}): Promise<ClusterStatus> {
    return toClusterStatus(await this.#runner.read(options, {}, (wire) => wire.view()));
  }

  /** Yields the status now and after every change. @throws RaftctlError if no node answers */
  watchStatus(options: CallOptions = {}): AsyncGenerator<ClusterStatus> {
    return this.#runner.watch(options, {}, async function* (wire, signal) {
      for await (const sight of wire.watch(signal)) {
        if (sight instanceof RaftctlError) throw sight;
        yield toClusterStatus(sight);
      }
    });
  }

  /** One node's own status. @throws RaftctlError E_NOT_FOUND */
  async nodeStatus(id: number, options: CallOptions = {}): Promise<NodeStatus> {
    check.id(id, 'id');
    return toNodeStatus(await this.#runner.read(options, {}, (wire) => wire.nodeStatus(id)));
  }

  /** Finds the leader. Waits if an election is in progress. */
  async leader(options: CallOptions = {}): Promise<KnownLeader> {
    return (await this.#runner.read(options, {}, (wire) => wire.leader())).leader;
  }

  /**
   * Creates a cluster from the fresh nodes of the plan.
   * @throws RaftctlError E_ALREADY_BOOTSTRAPPED; E_REFUSED if their cluster may run at the client's other endpoints
   */
  async bootstrap(plan: BootstrapPlan, options: CallOptions = {}): Promise<BootstrapResult> {
    checkPlan(plan, 'plan');
    if (plan.voters.length === 0) throw usageError('plan.voters must name a node');
    return this.#runner.call(options, {}, (wire) => wire.bootstrap(plan));
  }

  /** The members as the leader knows them, or as any node does if there is no leader. */
  async listMembers(options: CallOptions = {}): Promise<Membership> {
    const { configIndex, confState, members } = await this.#runner.read(options, {}, (wire) => wire.listMembers());
    return { configIndex, ...toConfiguration(confState), members: members.map(toMember) };
  }

  /** Plans and checks a membership change, but does not start it. */
  planChange(change: MemberChange, options: CallOptions = {}): Promise<ChangePlan> {
    return this.#runner.read(options, {}, async (wire, signal) => {
      const { value } = await openChange(wire, toRequest(change, true), signal).next();
      return toPlan(value?.plan);
    });
  }

  /**
   * Changes the members. Resolves when the change is done, or waits for `changes.promote` or `changes.leave`. A check
   * that only warns does not stop it: `planChange` shows the warnings.
   * @throws RaftctlError E_REFUSED if a check fails; E_WRONG_NODE or E_WRONG_CLUSTER if another node answers at the
   * address of a peer; E_CHANGE_RUNNING, E_CHANGE_FAILED, E_ABORTED, E_PENDING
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
    return this.#runner.call(options, {}, async (wire) => {
      if (request.address) await wire.checkJoiners([{ id, address: request.address }]);
      return toMember((await wire.updateMember(request)).member);
    });
  }

  /** Transfers the leadership, by default to the best voter by zone, priority and round trips (Thesis §3.10). */
  async transferLeader(target?: number, options: CallOptions = {}): Promise<LeaderChange> {
    if (target !== undefined) check.id(target, 'target');
    const { from, to, term, elapsedMs } = await this.#runner.call(options, {}, (wire) => wire.transferLeader(target));
    return { from, to, term, elapsedMs };
  }

  /** Keeps the leader in a zone, and moves the leadership there if a voter can take it. Null ends the preference. */
  preferZone(zone: string | null, options: PreferZoneOptions = {}): Promise<ZonePreference> {
    return this.#runner.call(options, { reason: check.text }, (wire) => {
      if (zone !== null) check.text(zone, 'zone');
      if (zone === '') throw usageError('zone must not be empty; null ends the preference');
      return wire.preferZone({ zone: zone ?? '', reason: options.reason ?? '' });
    });
  }

  /** Makes the leader a follower, by a transfer if possible. */
  stepDown(options: StepDownOptions = {}): Promise<LeaderChange> {
    return this.#runner.call(options, { cooldownMs: check.integer(0) }, (wire) => wire.stepDown(options.cooldownMs));
  }

  /** Makes a node give up the leadership and stop campaigning. Resolves when it has no calls in flight. */
  async drain(id: number, options: CallOptions = {}): Promise<void> {
    check.id(id, 'id');
    await this.#runner.call(options, {}, (wire) => wire.drain(id));
  }

  /** Returns a drained node to service. */
  async undrain(id: number, options: CallOptions = {}): Promise<void> {
    check.id(id, 'id');
    await this.#runner.call(options, {}, (wire) => wire.undrain(id));
  }

  /** The history of the cluster, oldest event first. */
  listEvents(options: EventOptions = {}): Promise<ClusterEvent[]> {
    return this.#runner.read(options, eventFields, async (wire) => {
      const { events } = await wire.listEvents({ since: 0, limit: 0, ...toSelection(options) });
      return events.map(toEvent);
    });
  }

  /** Yields each event of the history once. Switches to another node if one fails, and waits if all do. */
  watchEvents(options: EventOptions = {}): AsyncGenerator<ClusterEvent> {
    return this.#runner.watch(options, eventFields, async function* (wire, signal) {
      for await (const event of wire.watchEvents(toSelection(options), signal)) yield toEvent(event);
    });
  }

  /**
   * Yields the bytes of a snapshot file. `raftctl snapshot verify` checks their checksums.
   * @throws RaftctlError E_CORRUPT if the size is not the one that the node announced
   */
  saveSnapshot(options: SnapshotOptions = {}): AsyncGenerator<Uint8Array> {
    async function* download(wire: WireClient) {
      let announced: number | undefined;
      let bytes = 0;
      for await (const { part } of await wire.saveSnapshot(options.stale ?? false, '', options.node)) {
        if (part?.$case === 'snapshot') announced ??= part.value.bytes;
        if (part?.$case !== 'chunk') continue;
        bytes += part.value.length;
        if (bytes > (announced ?? 0)) break;
        yield part.value;
      }
      if (bytes === announced) return;
      throw new RaftctlError('E_CORRUPT', `the node sent ${bytes} bytes of a snapshot of ${announced ?? 0} bytes`);
    }
    return this.#runner.stream(options, { node: check.id, stale: check.boolean }, download, { isRead: true });
  }

  /** The name and role of this client. */
  async whoAmI(options: CallOptions = {}): Promise<Identity> {
    const { name, role, via } = await this.#runner.read(options, {}, (wire) => wire.whoAmI());
    return { name, role, via };
  }

  /**
   * Closes all connections. Watches end, and other calls fail with E_STOPPED. Only a handshake or unsent data
   * for a silent machine can then delay the exit of the process, because grpc-js cannot cancel them.
   */
  close(): void {
    this.#runner.close();
  }
}

const proposeFields = { raw: check.boolean };

function kindOf({ raw }: ProposeOptions): CommandKind {
  return raw ? CommandKind.RAW : CommandKind.MACHINE;
}

const eventFields = {
  since: check.integer(0),
  types: check.listOf(check.oneOf(...Object.values(eventTypeNames).filter((name) => name !== 'unknown'))),
};

function toSelection({ since, types = [] }: EventOptions) {
  const numbers = types.map((type) => EventType[type.toUpperCase() as Uppercase<typeof type>]);
  return { types: numbers, ...(since === undefined ? {} : { since }) };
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
