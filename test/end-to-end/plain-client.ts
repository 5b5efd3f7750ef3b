import { fileURLToPath } from 'node:url';
import { Client, type ClientReadableStream, credentials, type ServiceError } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { protoPath as healthProto } from 'grpc-health-check';

/** This client uses only the files in `proto/`, loaded at run time, like a client in another language. */
const protos = fileURLToPath(new URL('../../proto', import.meta.url));
const files = ['cluster', 'kv', 'leader', 'log', 'member', 'proposal', 'register', 'snapshot'];
const definitions = loadSync([...files.map((file) => `raftctl/v1/${file}.proto`), healthProto], {
  includeDirs: [protos],
  longs: Number,
  enums: String,
  defaults: true,
  oneofs: true,
});

/** Unary calls to one address. */
export class PlainClient {
  readonly #client: Client;

  constructor(readonly address: string) {
    // Reconnect quickly after a node restarts, and do not share the backoff of another client.
    const reconnect = { 'grpc.initial_reconnect_backoff_ms': 100, 'grpc.max_reconnect_backoff_ms': 500 };
    this.#client = new Client(address, credentials.createInsecure(), {
      ...reconnect,
      'grpc.use_local_subchannel_pool': 1,
    });
  }

  /** Calls `service.method`, such as `raftctl.v1.KvService` and `Put`. Rejects with gRPC's own error. */
  call<Response>(service: string, method: string, request: object, deadlineMs = 5000): Promise<Response> {
    const definition = definitionOf(service, method);
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        definition.path,
        definition.requestSerialize,
        definition.responseDeserialize,
        request,
        { deadline: Date.now() + deadlineMs },
        (error: ServiceError | null, response?: object) => (error ? reject(error) : resolve(response as Response)),
      );
    });
  }

  /** Opens a server stream. It is not read until the caller adds a listener. */
  open(service: string, method: string, request: object): ClientReadableStream<object> {
    const { path, requestSerialize, responseDeserialize } = definitionOf(service, method);
    return this.#client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request);
  }

  close(): void {
    this.#client.close();
  }
}

function definitionOf(service: string, method: string) {
  const definition = (definitions[service] as ServiceDefinition | undefined)?.[method];
  if (definition === undefined) throw new Error(`proto/ has no ${service}/${method}`);
  return definition;
}

/** A key as it comes over the wire. */
export interface KvPair {
  readonly key: string;
  readonly value: string;
  readonly version: number;
}

/** Lists the pairs that one node has applied, with local reads. */
export async function localPairs(address: string): Promise<Map<string, KvPair>> {
  const client = new PlainClient(address);
  const pairs = new Map<string, KvPair>();
  try {
    for (let after = '', more = true; more;) {
      const request = { prefix: '', after, consistency: 'CONSISTENCY_LOCAL' };
      const page = await client.call<{ pairs: KvPair[]; more: boolean }>('raftctl.v1.KvService', 'List', request);
      for (const pair of page.pairs) pairs.set(pair.key, pair);
      after = page.pairs.at(-1)?.key ?? after;
      more = page.more;
    }
  } finally {
    client.close();
  }
  return pairs;
}
