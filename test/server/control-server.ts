import {
  type Client,
  type ClientOptions,
  credentials,
  Metadata,
  type MethodDefinition,
  Server,
  ServerCredentials,
  type ServiceDefinition,
  type ServiceError,
} from '@grpc/grpc-js';
import type { LogFields, Logger } from '../../src/base/logger.js';
import { ErrorDetail } from '../../src/gen/raftctl/v1/errors.js';
import type { NodeApi } from '../../src/node/api.js';
import type { AuditTrailOptions } from '../../src/server/callers/audit-trail.js';
import {
  Admission,
  AuditTrail,
  addControlServices,
  Callers,
  type ControlServices,
  Dispatcher,
  errorDetailKey,
} from '../../src/server/index.js';

/** Keeps what is logged as errors and warnings. */
export class RecordingLogger implements Logger {
  readonly errors: { message: string; fields: LogFields }[] = [];
  readonly warnings: { message: string; fields: LogFields }[] = [];
  debug(): void {}
  info(): void {}
  warn(message: string, fields: LogFields = {}): void {
    this.warnings.push({ message, fields });
  }
  error(message: string, fields: LogFields = {}): void {
    this.errors.push({ message, fields });
  }
}

/** Options for a gRPC client of a local test server. */
export const ownConnection: ClientOptions = {
  // Without this, a new client inherits the reconnect backoff of any earlier client of the same address.
  'grpc.use_local_subchannel_pool': 1,
  // grpc-js would send the IP address as the TLS server name, which Node 26 refuses.
  'grpc.ssl_target_name_override': 'localhost',
};

type ClientConstructor<C extends Client> = new (
  address: string,
  channel: ReturnType<typeof credentials.createInsecure>,
  options?: ClientOptions,
) => C;

/** Surroundings of an `Admission` without any load. */
export const unloaded = {
  pacer: { isRefusing: false, spend() {}, runOrDefer: (run: () => void) => run() },
  messageMemory: () => 0,
  onCall: () => undefined,
  strangerBytes: () => undefined,
  sentBytes: () => 0,
  disconnect() {},
  onRefused() {},
};

interface ControlOptions {
  readonly callers?: Callers;
  readonly limits?: Dispatcher['limits'];
  readonly forwardAudit?: AuditTrailOptions['forward'];
}

/** The control plane of a node on a loopback port, and clients of it. */
export class ControlServer {
  readonly logger = new RecordingLogger();
  readonly #clients: Client[] = [];
  readonly #server = new Server();
  readonly admission = new Admission(unloaded);
  readonly dispatcher: Dispatcher;
  readonly services: ControlServices;
  /** How each call has ended. */
  readonly results: string[] = [];
  port = 0;

  private constructor(node: NodeApi, options: ControlOptions) {
    const { callers = new Callers({ wallClock: Date.now }), limits, forwardAudit: forward } = options;
    const { logger, admission } = this;
    const observerOf = () => (result: string) => void this.results.push(result);
    this.dispatcher = new Dispatcher(this.#server, { logger, callers, admission, observerOf }, limits);
    const trail = new AuditTrail({ node, logger, wallClock: Date.now, ...(forward && { forward }) });
    this.services = addControlServices(
      this.dispatcher,
      node,
      trail,
      () => ({ settings: {}, logLines: [] }),
      callers.clusterId,
    );
  }

  static async start(
    node: NodeApi,
    options: ControlOptions = {},
    addMore?: (dispatcher: Dispatcher) => void,
  ): Promise<ControlServer> {
    const control = new ControlServer(node, options);
    addMore?.(control.dispatcher);
    control.port = await new Promise<number>((resolve, reject) => {
      control.#server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, port) =>
        error === null ? resolve(port) : reject(error),
      );
    });
    return control;
  }

  client<C extends Client>(Service: ClientConstructor<C>): C {
    const client = new Service(`127.0.0.1:${this.port}`, credentials.createInsecure(), ownConnection);
    this.#clients.push(client);
    return client;
  }

  /** Resolves when no call is open any more. */
  tryShutdown(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.tryShutdown((error) => (error ? reject(error) : resolve()));
    });
  }

  stop(): void {
    for (const client of this.#clients) client.close();
    this.services.endWatches();
    this.#server.forceShutdown();
  }
}

/** Makes a unary call of a generated service, with a deadline that a test never reaches unless it means to. */
export function unary<Request, Response>(
  client: Client,
  method: MethodDefinition<Request, Response> | ServiceDefinition[string],
  request: Request,
  deadlineMs = 30_000,
): Promise<Response> {
  const deadline = Number.isFinite(deadlineMs) ? { deadline: Date.now() + deadlineMs } : {};
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest<Request, Response>(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      request,
      new Metadata(),
      deadline,
      (error, response) => {
        if (error !== null) reject(error);
        else if (response === undefined) reject(new Error('neither error nor response'));
        else resolve(response);
      },
    );
  });
}

/** The error of a call that must fail, with the detail from its trailing metadata. */
export async function failure(
  call: Promise<unknown>,
): Promise<{ error: ServiceError; detail: ErrorDetail | undefined }> {
  const error = await call.then(
    () => Promise.reject(new Error('the call succeeded')),
    (thrown: ServiceError) => thrown,
  );
  return { error, detail: detailOf(error) };
}

/** The `ErrorDetail` that came with an error. */
export function detailOf(error: ServiceError): ErrorDetail | undefined {
  const [bytes] = error.metadata?.get(errorDetailKey) ?? [];
  return bytes instanceof Buffer ? ErrorDetail.decode(bytes) : undefined;
}
