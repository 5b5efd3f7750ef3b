import { createServer, type Socket } from 'node:net';
import {
  type handleBidiStreamingCall,
  type handleServerStreamingCall,
  type handleUnaryCall,
  Metadata,
  Server,
  ServerCredentials,
  type ServiceDefinition,
  type StatusObject,
  type sendUnaryData,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { RaftctlError } from '../../src/base/errors.js';
import { LeaseService } from '../../src/gen/etcdserverpb/etcd.js';
import { AuthServiceService, WhoAmIResponse } from '../../src/gen/raftctl/v1/auth.js';
import {
  type BootstrapSpec,
  ClusterServiceService,
  NodeStatus,
  PeerProgress,
  type PrepareBootstrapRequest,
  Role,
} from '../../src/gen/raftctl/v1/cluster.js';
import { Changed, ErrorDetail } from '../../src/gen/raftctl/v1/errors.js';
import { HistoryServiceService } from '../../src/gen/raftctl/v1/history.js';
import { KvServiceService } from '../../src/gen/raftctl/v1/kv.js';
import { LeaderServiceService } from '../../src/gen/raftctl/v1/leader.js';
import { LogServiceService } from '../../src/gen/raftctl/v1/log.js';
import { MemberServiceService } from '../../src/gen/raftctl/v1/member.js';
import { NodeServiceService } from '../../src/gen/raftctl/v1/node.js';
import {
  ProposalServiceService,
  type ProposeStreamRequest,
  type ProposeStreamResponse,
} from '../../src/gen/raftctl/v1/proposal.js';
import { SnapshotServiceService } from '../../src/gen/raftctl/v1/snapshot.js';
import { listenOn } from '../../src/server/connections/listener.js';

/**
 * The response to a unary call: a message or an error. With `lost` the node receives the call and drops the connection.
 * With `expired` it receives the call and ends it with DEADLINE_EXCEEDED.
 */
export type Answer<Response> = Response | RaftctlError | 'lost' | 'expired';

type Handlers = Record<string, (request: never) => Answer<object> | Promise<Answer<object>>>;

const services = [
  AuthServiceService,
  ClusterServiceService,
  HistoryServiceService,
  KvServiceService,
  LeaderServiceService,
  // The client sends one renewal in each stream.
  { leaseKeepAlive: { ...LeaseService.leaseKeepAlive, requestStream: false } },
  LogServiceService,
  MemberServiceService,
  NodeServiceService,
  ProposalServiceService,
  SnapshotServiceService,
] as readonly ServiceDefinition[];

/** The responses of a stream, and its final error. To stay open, the iterator must wait. */
export type Telling = AsyncIterable<object | RaftctlError>;

/** A scripted node on loopback. Tests set handlers by method name; other methods are unimplemented. */
export class FakeNode {
  readonly calls: { method: string; request: unknown; peer: string }[] = [];
  readonly handlers: Handlers = {};
  readonly tellers = new Map<string, (request: never) => Telling>();
  /** The handler for proposal streams. */
  onProposals: handleBidiStreamingCall<ProposeStreamRequest, ProposeStreamResponse> = (call) => {
    call.emit('error', { code: status.UNIMPLEMENTED, details: 'not told what to say to proposals' });
  };
  status: NodeStatus;
  bootstrapped: BootstrapSpec | undefined;
  readonly #listener = createServer({ noDelay: true });
  readonly #sockets = new Set<Socket>();
  #port = 0;

  private constructor(id: number) {
    this.status = NodeStatus.fromPartial({ id, name: `n${id}`, role: Role.FOLLOWER, hardState: { term: 1 } });
    this.on('getStatus', () => ({ status: this.status }));
    this.on('whoAmI', () => WhoAmIResponse.create());
    // As on a real node, a plan is the first event of the change.
    this.on('planChange', async ({ change }: { change: never }) => {
      for await (const event of this.tellers.get('changeMembers')?.(change) ?? []) {
        return event instanceof RaftctlError ? event : { event };
      }
      return {};
    });
    const server = new Server();
    for (const service of services) server.addService(service, this.#implement(service));
    const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
    this.#listener.on('connection', (socket) => {
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
      injector.injectConnection(socket);
    });
  }

  static async start(id: number): Promise<FakeNode> {
    const node = new FakeNode(id);
    await node.listen();
    node.status.address = node.address;
    return node;
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  on<Request>(method: string, handler: (request: Request) => Answer<object> | Promise<Answer<object>>): void {
    (this.handlers as Record<string, typeof handler>)[method] = handler;
  }

  /** Sets the handler of a server-streaming method. */
  onStream<Request>(method: string, teller: (request: Request) => Telling): void {
    this.tellers.set(method, teller);
  }

  /** Requests that came for a method. */
  requests<Request>(method: string): Request[] {
    return this.calls.filter((call) => call.method === method).map((call) => call.request as Request);
  }

  /** Handles a bootstrap like a fresh node, and stores the spec. */
  acceptBootstrap(): void {
    this.on('prepareBootstrap', ({ nodeId }: PrepareBootstrapRequest) => ({
      nodeId,
      existing: this.bootstrapped,
      stateMachine: 'kv',
    }));
    this.on('bootstrap', ({ spec }: { spec?: BootstrapSpec }) => {
      const changed = this.bootstrapped === undefined;
      this.bootstrapped = spec;
      this.status.clusterId = spec?.clusterId ?? '';
      return { configIndex: 1, changed };
    });
  }

  /** Listens, on the same port after a restart. */
  async listen(): Promise<void> {
    this.#port = await listenOn(this.#listener, this.address);
  }

  /** Breaks every connection off and refuses new ones. */
  stop(): void {
    this.#listener.close();
    this.#dropConnections();
  }

  /** The port stays open. To bind it again would race with the end of the test, and with other processes. */
  #dropConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #implement(service: ServiceDefinition): UntypedServiceImplementation {
    const answered = Object.entries(service)
      .filter(([, { requestStream }]) => !requestStream)
      .map(([name, { responseStream }]) => [name, responseStream ? this.#stream(name) : this.#unary(name)]);
    const proposeStream: typeof this.onProposals = (call) => this.onProposals(call);
    return { ...Object.fromEntries(answered), ...('proposeStream' in service ? { proposeStream } : {}) };
  }

  #unary(name: string): handleUnaryCall<object, object> {
    return (call, callback) => {
      this.calls.push({ method: name, request: call.request, peer: call.getPeer() });
      void this.#answer(name, call.request as never, callback);
    };
  }

  #stream(name: string): handleServerStreamingCall<object, object> {
    return async (call) => {
      this.calls.push({ method: name, request: call.request, peer: call.getPeer() });
      const teller = this.tellers.get(name);
      if (teller === undefined) {
        call.emit('error', { code: status.UNIMPLEMENTED, details: `not told what to say to ${name}` });
        return;
      }
      for await (const told of teller(call.request as never)) {
        if (call.cancelled) return;
        if (told instanceof RaftctlError) {
          call.emit('error', toStatus(told));
          return;
        }
        call.write(told);
      }
      call.end();
    };
  }

  async #answer(name: string, request: never, callback: sendUnaryData<object>): Promise<void> {
    const handler = this.handlers[name];
    if (handler === undefined) {
      callback({ code: status.UNIMPLEMENTED, details: `not told what to say to ${name}` });
      return;
    }
    const answer = await handler(request);
    if (answer === 'lost') {
      this.#dropConnections();
    } else if (answer === 'expired') {
      callback({ code: status.DEADLINE_EXCEEDED, details: 'Deadline exceeded' });
    } else if (answer instanceof RaftctlError) {
      callback(toStatus(answer));
    } else {
      callback(null, answer);
    }
  }
}

const wireChanged = { no: Changed.NO, yes: Changed.YES, unknown: Changed.UNKNOWN };

function toStatus({
  code,
  message,
  facts,
  changed,
  retryable,
  leaderHint,
  hint = '',
}: RaftctlError): Partial<StatusObject> {
  const detail = ErrorDetail.fromPartial({
    code,
    message,
    facts: [...facts],
    changed: wireChanged[changed],
    retryable,
    leaderHint,
    hint,
  });
  const metadata = new Metadata();
  metadata.set('raftctl-error-bin', Buffer.from(ErrorDetail.encode(detail).finish()));
  return { code: status.UNAVAILABLE, details: message, metadata };
}

/** The refusal of a node that is not the leader. */
export function notLeader(hint?: FakeNode): RaftctlError {
  return new RaftctlError('E_NOT_LEADER', 'this node is not the leader', {
    retryable: true,
    ...(hint === undefined ? {} : { leaderHint: { id: hint.status.id, address: hint.address, term: 1 } }),
  });
}

/** Three nodes of one cluster that know of each other; the first leads. */
export async function startTrio(): Promise<[FakeNode, FakeNode, FakeNode]> {
  const nodes: [FakeNode, FakeNode, FakeNode] = [
    await FakeNode.start(1),
    await FakeNode.start(2),
    await FakeNode.start(3),
  ];
  const members = nodes.map(({ status: { id, name }, address }) => ({ id, name, address, addedIndex: 1 }));
  for (const node of nodes) {
    node.status = NodeStatus.fromPartial({
      ...node.status,
      clusterId: 'c'.repeat(32),
      configIndex: 1,
      confState: { voters: [1, 2, 3] },
      members,
      leader: 1,
    });
  }
  nodes[0].status.role = Role.LEADER;
  nodes[0].status.progress = [1, 2, 3].map((id) => PeerProgress.fromPartial({ id, recentActive: true }));
  return nodes;
}

/** Makes every node report that there is no leader. */
export function withoutLeader(nodes: readonly FakeNode[]): void {
  for (const node of nodes) {
    node.status.leader = 0;
    node.status.role = Role.PRE_CANDIDATE;
  }
}

/** The error that a promise rejects with. Fails if it resolves. */
export async function errorOf(promise: Promise<unknown>): Promise<RaftctlError> {
  const thrown = await promise.then(
    () => undefined,
    (error: unknown) => error,
  );
  if (thrown instanceof RaftctlError) return thrown;
  throw new Error(`expected a RaftctlError, got ${thrown}`);
}
