import { once } from 'node:events';
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { type RequestOptions, request as secureRequest } from 'node:https';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { ConnectionOptions } from 'node:tls';
// A node loads this during its first JSON call. In a test it must be compiled first, which can outlast the call's timeout.
import '../../../src/server/etcd/gateway/json.js';

export const base64 = (plain: string) => Buffer.from(plain).toString('base64');

/** Calls the JSON gateway, with TLS if the options have an authority. A request without a body is a GET. */
export class JsonClient {
  constructor(
    private readonly address: string,
    private readonly options: RequestOptions & ConnectionOptions = {},
  ) {}

  async call(path: string, body?: object | string) {
    const response = await this.#send(path, body);
    const answer = await text(response);
    return { status: response.statusCode, body: answer.startsWith('{') ? JSON.parse(answer) : answer };
  }

  /** Returns a function that reads the next response of the stream, or null at its end. */
  async stream(path: string, body: object | string) {
    const lines = createInterface(await this.#send(path, body))[Symbol.asyncIterator]();
    return async () => JSON.parse((await lines.next()).value ?? 'null');
  }

  async #send(path: string, body: object | string | undefined): Promise<IncomingMessage> {
    const [scheme, send] = this.options.ca ? ['https', secureRequest] : ['http', plainRequest];
    const method = body === undefined ? 'GET' : 'POST';
    const request = send(`${scheme}://${this.address}${path}`, { method, ...this.options });
    request.end(typeof body === 'object' ? JSON.stringify(body) : body);
    return (await once(request, 'response'))[0];
  }
}

/** Sends raw text, and returns all that arrives until the server closes the connection. */
export function untilClosed(address: string, sent: string): Promise<string> {
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1').on('error', () => {});
  let received = '';
  socket.on('data', (chunk) => {
    received += chunk;
  });
  socket.write(sent);
  return new Promise((resolve) => socket.once('close', () => resolve(received)));
}
