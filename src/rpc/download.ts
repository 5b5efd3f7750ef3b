import type { Readable } from 'node:stream';
import { type ChannelOptions, type Client, status } from '@grpc/grpc-js';

/**
 * For a backup: a window that fills a long line. A ping then waits for the sender's whole socket buffer, which takes
 * 40 s at 1 Mbit/s. So `whileServerAnswers` detects most failures first.
 */
export const downloadOptions: ChannelOptions = {
  'grpc-node.flow_control_window': 16 * 1024 * 1024,
  'grpc.keepalive_timeout_ms': 120_000,
};

/** The wait for a message before the server is checked. */
const silenceMs = 3000;
const checkTimeoutMs = 10_000;
const checkPath = '/grpc.health.v1.Health/Check';
const identity = (bytes: Buffer) => bytes;

type Dial = () => Pick<Client, 'makeUnaryRequest' | 'close'>;

/**
 * Reads a download. It fails if no message arrives and the server does not answer a health check either. Silence alone
 * proves nothing: the line may be slow, or the server may still be writing the snapshot.
 *
 * @param dial opens another connection to the server, so that the check does not wait for the data
 */
export async function* whileServerAnswers<T>(call: Readable, dial: Dial): AsyncGenerator<T> {
  let stop = watchServer(call, dial);
  try {
    for await (const message of call) {
      stop();
      yield message;
      stop = watchServer(call, dial);
    }
  } finally {
    stop();
  }
}

/** Checks the server until the returned function is called. A refused connection does not count: it is an answer. */
function watchServer(call: Readable, dial: Dial): () => void {
  let check: { cancel(): void } | undefined;
  let isStopped = false;
  const timer = setTimeout(() => {
    const client = dial();
    const options = { deadline: Date.now() + checkTimeoutMs };
    check = client.makeUnaryRequest(checkPath, identity, identity, Buffer.alloc(0), options, (error) => {
      client.close();
      if (isStopped) return;
      if (error?.code === status.DEADLINE_EXCEEDED) call.destroy(error);
      else timer.refresh();
    });
  }, silenceMs);
  return () => {
    isStopped = true;
    clearTimeout(timer);
    check?.cancel();
  };
}
