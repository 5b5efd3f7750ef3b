import { type Body, Code, RequestError } from './protocol.js';

/** Matches this node's requests to other nodes with their responses. */
export class Calls {
  #lastId: number;
  readonly #waiting = new Map<number, { readonly dest: string; readonly answer: PromiseWithResolvers<Body> }>();

  /**
   * @param life the first message id. It must exceed all ids from before a restart, so that a late response matches no
   * new request.
   */
  constructor(
    life: number,
    private readonly send: (dest: string, body: Body) => void,
  ) {
    this.#lastId = life;
  }

  /**
   * Sends a request to another node.
   * @throws RequestError with the code of the response, or `timeout`
   */
  async call(dest: string, body: Body, timeoutMs: number): Promise<Body> {
    const id = ++this.#lastId;
    const answer: PromiseWithResolvers<Body> = Promise.withResolvers();
    this.#waiting.set(id, { dest, answer });
    const timer = setTimeout(
      () => answer.reject(new RequestError(Code.timeout, `${dest} has not answered within ${timeoutMs} ms`)),
      timeoutMs,
    );
    try {
      this.send(dest, { ...body, msg_id: id });
      return await answer.promise;
    } finally {
      clearTimeout(timer);
      this.#waiting.delete(id);
    }
  }

  /** Handles a response. Drops it if it is late or from the wrong node. */
  onAnswer(src: string, body: Body): void {
    const waiting = this.#waiting.get(body.in_reply_to ?? 0);
    if (waiting?.dest !== src) return;
    if (body.type === 'error') waiting.answer.reject(errorOf(body));
    else waiting.answer.resolve(body);
  }
}

/** An unknown code counts as an indefinite error. */
function errorOf({ type: _, msg_id: __, in_reply_to: ___, code, text, ...fields }: Body): RequestError {
  const known = Object.values(Code).find((one) => one === code);
  const sentence = typeof text === 'string' ? text : `error ${String(code)}`;
  return new RequestError(known ?? Code.crash, sentence, fields);
}
