import type { MessageInput } from '../../wire/index.js';
import type { Call } from './call.js';
import { decodeRequest } from './request-checks.js';

/** A stream is not read while this many of its requests are unanswered. */
const unansweredMax = 1024;

/**
 * Serves a stream of requests, with back-pressure: a client that reads no responses cannot send more requests.
 * Resolves after the client has closed its half and all requests are answered. Rejects at the first error, or when the
 * call is aborted.
 *
 * @param answer called in the order of the requests; resolves when the response has left
 */
export function serveRequests<Request>(
  { stream, signal }: Pick<Call, 'stream' | 'signal'>,
  decode: (input: MessageInput) => Request,
  answer: (request: Request) => Promise<void> | undefined,
): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    let unanswered = 0;
    let state: 'open' | 'closed' | 'failed' = 'open';
    const fail = (thrown: unknown) => {
      state = 'failed';
      reject(thrown);
    };
    signal.addEventListener('abort', () => fail(signal.reason));
    stream.on('data', async (bytes: Buffer) => {
      if (state === 'failed') return;
      if (++unanswered === unansweredMax) stream.pause();
      try {
        await answer(decodeRequest(decode, bytes));
      } catch (thrown) {
        fail(thrown);
      }
      if (unanswered-- === unansweredMax) stream.resume();
      if (unanswered === 0 && state === 'closed') resolve();
    });
    stream.on('end', () => {
      state = 'closed';
      if (unanswered === 0) resolve();
    });
  });
}
