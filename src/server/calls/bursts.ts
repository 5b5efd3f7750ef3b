/**
 * grpc-js writes the next message of a stream only after the last one has left. So each takes a system call and a turn
 * of the event loop. A burst hands it many messages at once, and they leave together.
 */
import { ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';
import { type Bytes, copyBytes, type Pieces } from '../../wire/index.js';
import type { Call } from './call.js';

/** Encoded responses that are one write to a call's stream. It is never empty. */
export class Burst {
  constructor(readonly messages: readonly Bytes[]) {}
}

/** The messages of a write to a call's stream. */
export function messagesOf(written: unknown): readonly unknown[] {
  return written instanceof Burst ? written.messages : [written];
}

/** Lets the method with this path send bursts. */
export function allowBursts(path: string): ServerInterceptor {
  // grpc-js needs only the interface of the result. Wrapping the calls of other methods would slow them down.
  return (method, call) => (method.path === path ? new BurstCall(call) : (call as ServerInterceptingCall));
}

class BurstCall extends ServerInterceptingCall {
  override sendMessage(written: unknown, onLeft: () => void): void {
    const messages = messagesOf(written);
    for (const [at, message] of messages.entries()) {
      super.sendMessage(message, at === messages.length - 1 ? onLeft : ignore);
    }
  }
}

function ignore(): void {}

/** Gathers the responses that a call makes without a pause into one burst. They leave in order. */
export class Outbox {
  #open: { readonly responses: Pieces[]; readonly left: PromiseWithResolvers<void> } | undefined;

  constructor(private readonly call: Pick<Call<Burst>, 'send'>) {}

  /** Resolves when the response has left, and rejects if the call fails first. */
  send(response: Pieces): Promise<void> {
    if (this.#open === undefined) {
      this.#open = { responses: [], left: Promise.withResolvers() };
      queueMicrotask(() => this.#flush());
    }
    this.#open.responses.push(response);
    return this.#open.left.promise;
  }

  /** Like `send`, for large pieces that other calls send too. They are not copied while they wait. */
  sendShared(response: Pieces): Promise<void> {
    this.#flush();
    return this.call.send(new Burst([response]));
  }

  /** A burst gets its own buffer. While it waits, its small pieces would each keep a buffer of Node's pool alive. */
  #flush(): void {
    if (this.#open === undefined) return;
    const { responses, left } = this.#open;
    this.#open = undefined;
    const target = Buffer.allocUnsafeSlow(responses.reduce((sum, { length }) => sum + length, 0));
    let end = 0;
    const messages = responses.map((response) => {
      const start = end;
      end = copyBytes(response, target, start);
      return target.subarray(start, end);
    });
    left.resolve(this.call.send(new Burst(messages)));
  }
}
