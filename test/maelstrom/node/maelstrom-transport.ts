import { messageOf } from '../../../src/base/errors.js';
import type { Message } from '../../../src/gen/raft/v1/raft.js';
import type { Member } from '../../../src/gen/raftctl/v1/member.js';
import type { LinkStatus, PeerIdentity, SnapshotSource, Transport, TransportEvents } from '../../../src/node/index.js';
import { whyDropped } from '../../../src/transport/live-stream.js';
import { decodeBatch, encodeBatch, joined } from '../../../src/wire/index.js';
import type { Calls } from './calls.js';
import { type LinkOptions, Links } from './links.js';
import { Code, type Envelope, RequestError } from './protocol.js';
import { receivedPart, SnapshotParts } from './snapshot-parts.js';

/** Interval between hellos. */
const helloMs = 200;

export interface MaelstromTransportOptions extends LinkOptions {
  readonly calls: Calls;
  /** Whether to drop messages instead of queueing them. */
  readonly congested: () => boolean;
}

/**
 * The transport over Maelstrom's network. Messages may be lost, delayed, duplicated or reordered. All reach the core as
 * they arrive, except those from before a restart (see `Links`).
 */
export class MaelstromTransport implements Transport {
  #links: Links | undefined;
  #events: TransportEvents | undefined;
  #nodeId = 0;
  #timer: NodeJS.Timeout | undefined;
  #peers: readonly Member[] = [];
  #parts: SnapshotParts | undefined;

  constructor(private readonly options: MaelstromTransportOptions) {}

  start(identity: PeerIdentity, events: TransportEvents): void {
    this.#nodeId = identity.nodeId;
    this.#events = events;
    this.#parts = new SnapshotParts(this.options.life, events);
    this.#links = new Links(this.options, identity, events);
    this.#links.setPeers(this.#peers);
    this.#timer = setInterval(() => this.#links?.sayHelloToAll(), helloMs);
  }

  setPeers(members: readonly Member[]): void {
    this.#peers = members;
    this.#links?.setPeers(members);
  }

  send(messages: readonly Message[]): void {
    const byPeer = new Map<number, Message[]>();
    for (const message of messages) {
      const batch = byPeer.get(message.to);
      if (batch === undefined) byPeer.set(message.to, [message]);
      else batch.push(message);
    }
    for (const [to, batch] of byPeer) {
      const dest = this.#links?.destOf(to);
      if (dest === undefined || this.options.congested()) {
        this.#events?.onUnreachable(to);
        continue;
      }
      const encoded = Buffer.from(joined(encodeBatch(batch))).toString('base64');
      this.options.send(dest, { type: 'raft_batch', ...this.#links?.lives(to), batch: encoded });
    }
  }

  async sendSnapshot(message: Message, source: SnapshotSource, onSent: (bytes: number) => void): Promise<void> {
    const { to } = message;
    const dest = this.#links?.destOf(to);
    if (dest === undefined || this.#parts === undefined) {
      throw new RequestError(Code.temporarilyUnavailable, `node ${to} is not connected`);
    }
    await this.#parts.send(message, source, onSent, (part, timeoutMs) =>
      this.options.calls.call(dest, { type: 'raft_snapshot', ...this.#links?.lives(to), ...part }, timeoutMs),
    );
  }

  links(): readonly LinkStatus[] {
    return this.#links?.status() ?? [];
  }

  announceIntent(): void {
    this.#links?.sayHelloToAll();
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
  }

  onHello({ src, body }: Envelope): void {
    this.#links?.onHello(src, body);
  }

  /** Passes a peer's messages to the core. Drops those with the wrong sender or receiver. */
  onBatch({ src, body }: Envelope): void {
    const from = this.#links?.senderOf(src, body);
    if (from === undefined) return;
    const messages = this.#decode(src, body['batch']).filter((message) => {
      const reason = whyDropped(message, from, this.#nodeId);
      if (reason !== undefined) this.options.logger.warn('a message is dropped', { from: src, reason });
      return reason === undefined;
    });
    if (messages.length > 0) this.#events?.onMessages(messages);
  }

  /**
   * Resolves when the part is written. For the last part, resolves when the file is verified and staged.
   * @throws RequestError if the part is out of order
   */
  async onSnapshotPart({ src, body }: Envelope): Promise<void> {
    const from = this.#links?.senderOf(src, body);
    if (from === undefined) throw new RequestError(Code.temporarilyUnavailable, 'the nodes are not connected');
    await this.#parts?.take(from, this.#nodeId, receivedPart(body));
  }

  #decode(src: string, encoded: unknown): readonly Message[] {
    try {
      if (typeof encoded !== 'string') throw new Error('it has no batch');
      return decodeBatch(Buffer.from(encoded, 'base64'));
    } catch (thrown) {
      this.options.logger.warn('a batch cannot be read', { from: src, reason: messageOf(thrown) });
      return [];
    }
  }
}
