import { Client, credentials, status } from '@grpc/grpc-js';

const deadlineMs = 30_000;
const plain = (bytes: Uint8Array) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
const asItCame = (bytes: Buffer) => bytes;

/** A call that ended with a status other than OK; its code is the name of the status. */
class StatusError extends Error {
  constructor(
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

/** A grpc-js connection that sends raw bytes, so the client's cost is the same for every server. */
export class UnaryChannel {
  readonly #client: Client;

  constructor(address: string) {
    // Without a pool of its own every channel to an address shares one connection.
    this.#client = new Client(address, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
  }

  /** The answer's bytes. Rejects with a `StatusError`. */
  call(path: string, message: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + deadlineMs };
      this.#client.makeUnaryRequest(path, plain, asItCame, message, options, (error, answer) => {
        if (error) reject(new StatusError(status[error.code] ?? String(error.code), error.message));
        else resolve(answer ?? new Uint8Array());
      });
    });
  }

  close(): void {
    this.#client.close();
  }
}
