import { type ServerReadableStream, status } from '@grpc/grpc-js';
import { messageOf, RaftctlError } from '../base/errors.js';
import { type Message, MessageType } from '../gen/raft/v1/raft.js';
import type { SendSnapshotResponse } from '../gen/raftctl/v1/transport.js';
import type { SnapshotSink } from '../node/ports.js';
import type { TransportContext } from './context.js';
import type { SnapshotPart } from './frame-codec.js';
import { admit, checkHello, type HelloVerdict, shownCertificate } from './hello.js';
import { StatusError } from './status-error.js';

/** The server side of a `SendSnapshot` call. */
export type IncomingSnapshot = ServerReadableStream<SnapshotPart | StatusError, SendSnapshotResponse>;

/** Receives snapshot files, one at a time from each peer. */
export class SnapshotReceiver {
  /** The open calls, each with the id of its sender once the header is accepted. */
  private readonly calls = new Map<IncomingSnapshot, number | undefined>();

  constructor(private readonly context: TransportContext) {}

  /** Resolves when the snapshot is staged and passed to the node. @throws StatusError, or the error of the sink */
  async receive(call: IncomingSnapshot): Promise<void> {
    const { identity, events, config, secured } = this.context;
    // A stalled call would block the next snapshot from its sender forever.
    const stalled = new StatusError(status.DEADLINE_EXCEEDED, 'no chunk came');
    const timer = setTimeout(() => call.destroy(stalled), config.snapshotIdleMs);
    let sink: SnapshotSink | undefined;
    this.calls.set(call, undefined);
    try {
      const parts = readParts(call, timer);
      const { hello, message, bytes } = await readHeader(parts);
      const facts = { certificate: shownCertificate(call, secured) };
      requireAccepted(admit(hello, identity, events, facts));
      this.register(call, hello.from, message);

      sink = await this.offer(message, bytes);
      await copyChunks(parts, sink, bytes);
      clearTimeout(timer);
      await sink.finish();

      // A fresh node joins the cluster only now, so that a hello alone changes nothing.
      if (identity.clusterId === '') await events.onAdopt(hello.clusterId, hello.stateMachine, hello.incarnation);
      // Meanwhile the sender may have been removed, or another cluster may have adopted this node.
      requireAccepted(checkHello(hello, identity, facts));
      // From here on the node owns the staged snapshot.
      sink = undefined;
      events.onSnapshotReceived(message);
    } finally {
      clearTimeout(timer);
      // A failure to clean up must not hide the first error.
      if (sink !== undefined) await sink.abort().catch(() => {});
      this.calls.delete(call);
    }
  }

  close(): void {
    for (const call of this.calls.keys()) call.destroy(new StatusError(status.UNAVAILABLE, 'the node is stopping'));
  }

  private register(call: IncomingSnapshot, sender: number, { msgType, from, to, snapshot }: Message): void {
    const isSnapshot = msgType === MessageType.SNAPSHOT && snapshot?.metadata !== undefined;
    if (!isSnapshot || from !== sender || to !== this.context.identity.nodeId) {
      throw invalid('the message is not a snapshot from the sender to this node');
    }
    if ([...this.calls.values()].includes(sender)) {
      throw new StatusError(status.RESOURCE_EXHAUSTED, `node ${sender} is sending a snapshot already`);
    }
    this.calls.set(call, sender);
  }

  /** If the node declines the snapshot, the sender gets a refusal instead of an internal error. */
  private async offer(message: Message, bytes: number): Promise<SnapshotSink> {
    try {
      return await this.context.events.onSnapshotOffered(message, bytes);
    } catch (thrown) {
      // After a refusal the sender writes a newer snapshot, which does not help a full disk.
      if (thrown instanceof RaftctlError && thrown.code === 'E_NO_SPACE') throw thrown;
      throw new StatusError(status.FAILED_PRECONDITION, messageOf(thrown));
    }
  }
}

async function* readParts(call: AsyncIterable<SnapshotPart | StatusError>, idleTimer: NodeJS.Timeout) {
  for await (const part of call) {
    if (part instanceof StatusError) throw part;
    idleTimer.refresh();
    yield part;
  }
}

async function readHeader(parts: AsyncGenerator<SnapshotPart>) {
  const first = await parts.next();
  if (first.done || first.value.$case !== 'header') throw invalid('the first part is not a header');
  const { hello, message, bytes } = first.value.value;
  if (hello === undefined || message === undefined) throw invalid('the header lacks its hello or its message');
  return { hello, message, bytes };
}

/** Copies exactly the announced number of bytes. */
async function copyChunks(parts: AsyncGenerator<SnapshotPart>, sink: SnapshotSink, bytes: number): Promise<void> {
  let received = 0;
  for await (const part of parts) {
    if (part.$case !== 'chunk') throw invalid('a second header');
    received += part.value.length;
    if (received > bytes) throw invalid(`more than the ${bytes} bytes that were announced`);
    await sink.write(part.value);
  }
  if (received < bytes) throw invalid(`${received} bytes came, ${bytes} were announced`);
}

function requireAccepted(verdict: HelloVerdict): void {
  if (verdict.kind === 'refused') throw new StatusError(verdict.code, verdict.reason);
}

const invalid = (details: string) => new StatusError(status.INVALID_ARGUMENT, details);
