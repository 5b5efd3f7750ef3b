import { type Server, type sendUnaryData, status } from '@grpc/grpc-js';
import { assert } from '../base/assert.js';
import { RaftctlError } from '../base/errors.js';
import { QuietLog } from '../base/quiet-log.js';
import type { Message } from '../gen/raft/v1/raft.js';
import type { Member } from '../gen/raftctl/v1/member.js';
import { PeerLane, type SendSnapshotResponse } from '../gen/raftctl/v1/transport.js';
import type { LinkStatus, PeerIdentity, SnapshotSource, Transport, TransportEvents } from '../node/ports.js';
import type { GrpcTransportOptions, TransportContext } from './context.js';
import { transportService } from './frame-codec.js';
import { admit, checkHello, makeHello, shownCertificate } from './hello.js';
import { peerTypes } from './live-stream.js';
import { type InboundStream, PeerLink } from './peer-link.js';
import { type ConnectCall, PeerStream } from './peer-stream.js';
import { type IncomingSnapshot, SnapshotReceiver } from './snapshot-receiver.js';
import { SnapshotPace, SnapshotUpload } from './snapshot-sender.js';
import { StatusError, statusOf } from './status-error.js';
import { defaultTransportConfig, type TransportConfig } from './transport-config.js';

const notRunning = 'the node is starting or stopping';

/** Implements `Transport` with gRPC. Call `addTo`, then `start`, and finally `close`. */
export class GrpcTransport implements Transport {
  private readonly config: TransportConfig;
  private context: TransportContext | undefined;
  private closed = false;
  /** Every member has a link. Other nodes have one only while they are connected. */
  private readonly peers = new Map<number, PeerLink>();
  /** Links with new messages. One microtask flushes them all, so that the messages share batches. */
  private unflushed = new Set<PeerLink>();
  private readonly uploads = new Set<SnapshotUpload>();
  private readonly pace: SnapshotPace;
  private receiver: SnapshotReceiver | undefined;

  constructor(private readonly options: GrpcTransportOptions) {
    this.config = { ...defaultTransportConfig, ...options.config };
    this.pace = new SnapshotPace(this.config.snapshotBytesPerSecondMax, options.clock);
  }

  /** Registers `TransportService`. It refuses calls until `start`. */
  addTo(server: Pick<Server, 'addService'>): void {
    server.addService(transportService, {
      connect: (call: ConnectCall) => this.onConnect(call),
      sendSnapshot: (call: IncomingSnapshot, respond: sendUnaryData<SendSnapshotResponse>) => {
        if (this.receiver === undefined || this.closed) return respond(new StatusError(status.UNAVAILABLE, notRunning));
        this.receiver.receive(call).then(
          () => respond(null, {}),
          (thrown: unknown) => respond(statusOf(thrown)),
        );
      },
    });
  }

  start(identity: PeerIdentity, events: TransportEvents): void {
    assert(this.context === undefined && !this.closed, 'a transport is started once');
    const { logger, clock, seeds = [] } = this.options;
    const live = () => [...this.peers.values()].filter(({ isLive }) => isLive);
    this.context = {
      ...this.options,
      config: this.config,
      identity,
      events,
      runId: Math.floor(this.options.random() * 2 ** 32),
      quietLog: new QuietLog(logger, clock),
      freeSeeds: () => seeds.filter((seed) => !live().some(({ addresses }) => addresses.present === seed)),
      movedPeers: () => live().flatMap(({ id, addresses: { elsewhere: address } }) => (address ? { id, address } : [])),
      onLinksChanged: () => this.announceIntent(),
      onPeerRestarted: (id) => this.onPeerRestarted(id),
      onPeerMoved: ({ id, address }) => this.peers.get(id)?.addresses.seenAt(address),
    };
    this.receiver = new SnapshotReceiver(this.context);
  }

  setPeers(members: readonly Member[]): void {
    if (this.closed) return;
    const { identity } = this.started();
    const others = new Map(members.filter(({ id }) => id !== identity.nodeId).map(({ id, address }) => [id, address]));
    for (const [id, link] of this.peers) {
      link.recheck();
      // A fresh node has no member list yet, but must stay connected to the leader that adds it.
      const isGuest = !link.isMember && link.inUse && identity.isKnown(id);
      if (!others.has(id) && !isGuest) this.drop(link);
    }
    for (const [id, address] of others) {
      const link = this.peers.get(id);
      if (link === undefined) this.addLink(id, address).flush();
      else link.setMember(address);
    }
    for (const upload of this.uploads) if (!others.has(upload.to)) upload.abort(notMember(upload.to));
    // The ping carries the member list. A lagging peer refuses new members until it has the list.
    this.announceIntent();
  }

  send(messages: readonly Message[]): void {
    if (this.closed) return;
    for (const message of messages) {
      const { to, msgType: type } = message;
      const link = this.peers.get(to);
      if (link === undefined || !peerTypes.has(type)) {
        const reason = link === undefined ? 'no such peer' : 'its type does not travel in batches';
        this.context?.quietLog.warn(`unsent ${to} ${type}`, 'message not sent', { to, type, reason });
        continue;
      }
      link.push(message);
      if (this.unflushed.size === 0) queueMicrotask(() => this.flush());
      this.unflushed.add(link);
    }
  }

  async sendSnapshot(message: Message, source: SnapshotSource, onSent: (bytes: number) => void): Promise<void> {
    if (this.closed) throw stopping();
    const address = this.peers.get(message.to)?.addresses.forConnection;
    if (address === undefined) throw notMember(message.to);
    const upload = new SnapshotUpload(this.started(), message.to, address, this.pace);
    this.uploads.add(upload);
    await upload.send(message, source, onSent).finally(() => this.uploads.delete(upload));
  }

  links(): readonly LinkStatus[] {
    return [...this.peers.values()].filter((link) => link.isMember || link.inUse).map((link) => link.status());
  }

  announceIntent(): void {
    for (const link of this.peers.values()) link.pingNow();
  }

  /** Tests soon whether a peer takes new connections. Call it if another connection to that peer has failed. */
  retestDial(id: number): void {
    this.peers.get(id)?.retestDial();
  }

  /** Ends all connections to peers, so that each passes a new handshake. */
  reconnect(reason: string): void {
    for (const upload of this.uploads) upload.abort(new RaftctlError('E_TLS', reason));
    for (const link of this.peers.values()) link.reconnect(reason);
  }

  async close(): Promise<void> {
    this.closed = true;
    for (const upload of this.uploads) upload.abort(stopping());
    this.receiver?.close();
    this.flush();
    const closing = [...this.peers.values()].map((link) => link.close());
    this.peers.clear();
    await Promise.all(closing);
  }

  /** An upload to the old process may not fail by itself: Node can miss the reset of a TLS connection while it writes. */
  private onPeerRestarted(id: number): void {
    const error = new RaftctlError('E_CONN_REFUSED', `snapshot to node ${id} failed: it has restarted`, {
      retryable: true,
    });
    for (const upload of this.uploads) if (upload.to === id) upload.abort(error);
    this.started().events.onGone?.(id);
  }

  private onConnect(call: ConnectCall): void {
    const certificate = shownCertificate(call, this.options.secured);
    const from = call.getPeer();
    const stream = PeerStream.accept(call, this.config, () => this.options.windowOf?.(from));
    if (this.context === undefined || this.closed) stream.abort(status.UNAVAILABLE, notRunning);
    else stream.awaitHello((hello) => this.onHello({ stream, hello, certificate }, from));
  }

  /** Checks the hello of an inbound stream, and answers a probe or passes the stream to its link. */
  private onHello(inbound: InboundStream, from: string): void {
    const { stream, hello, certificate } = inbound;
    const { identity, events, quietLog } = this.started();
    const isProbe = hello.lane === PeerLane.PROBE;
    const facts = { certificate };
    const verdict = isProbe ? checkHello(hello, identity, facts) : admit(hello, identity, events, facts);
    if (verdict.kind === 'refused') {
      // The caller chooses its id, so unknown ids share one rate limit.
      const sender = identity.isVoter(hello.from) ? hello.from : 'another';
      quietLog.warn(`refused ${sender} ${verdict.code}`, 'peer refused', { peer: hello.from, reason: verdict.reason });
      const { code, reason, incarnations, removedAsOf } = verdict;
      stream.abort(code, reason, { incarnation: incarnations?.hearer, removedAsOf });
    } else if (this.closed) {
      stream.abort(status.UNAVAILABLE, 'the node is stopping');
    } else if (isProbe) {
      stream.writeHello(makeHello(identity, hello.from), PeerLane.PROBE);
      stream.resume();
      void stream.end();
    } else {
      this.options.onPeerConnection?.(from);
      (this.peers.get(hello.from) ?? this.addGuest(hello.from)).accept(inbound);
    }
  }

  /** Adds a link for a node that is not a member, and drops the unused links of that kind. */
  private addGuest(id: number): PeerLink {
    for (const link of this.peers.values()) if (!link.isMember && !link.inUse) this.drop(link);
    return this.addLink(id, undefined);
  }

  private addLink(id: number, address: string | undefined): PeerLink {
    const link = new PeerLink(id, address, this.started());
    this.peers.set(id, link);
    return link;
  }

  private drop(link: PeerLink): void {
    this.peers.delete(link.id);
    void link.close();
  }

  private flush(): void {
    const links = this.unflushed;
    this.unflushed = new Set();
    for (const link of links) link.flush();
  }

  private started(): TransportContext {
    assert(this.context !== undefined, 'the transport is started first');
    return this.context;
  }
}

const notMember = (id: number) => new RaftctlError('E_NOT_FOUND', `node ${id} is not a member`);
const stopping = () => new RaftctlError('E_STOPPED', 'the node is stopping');
