import { type DescField, fromBinary, fromJson, toBinary } from '@bufbuild/protobuf';
import { isReflectList, isReflectMap, isReflectMessage, reflect } from '@bufbuild/protobuf/reflect';
import { Client, type ClientReadableStream, credentials, type ServiceError } from '@grpc/grpc-js';
import { methods } from '../../src/server/schema.js';

/** Calls one address. It uses only the descriptors of `proto/` and no generated code, like a client in another language. */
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
  const path = `/${service}/${method}`;
  const descriptor = methods.get(path);
  if (descriptor === undefined) throw new Error(`proto/ has no ${service}/${method}`);
  const { input, output } = descriptor;
  return {
    path,
    requestSerialize(request: object) {
      const fields = Object.entries(request).map(([name, value]) => [
        name,
        value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value,
      ]);
      return Buffer.from(toBinary(input, fromJson(input, Object.fromEntries(fields))));
    },
    responseDeserialize: (bytes: Buffer) => plain(reflect(output, fromBinary(output, bytes))) as object,
  };
}

/** Integers become numbers, enums their names, and absent messages null. */
function plain(value: unknown, field?: DescField): unknown {
  if (isReflectList(value)) return [...value].map((item) => plain(item, field));
  if (isReflectMap(value)) return Object.fromEntries([...value].map(([key, item]) => [key, plain(item, field)]));
  if (isReflectMessage(value)) {
    const contentOf = (each: DescField) =>
      each.fieldKind === 'message' && !value.isSet(each) ? null : value.get(each);
    return Object.fromEntries(value.fields.map((each) => [each.localName, plain(contentOf(each), each)]));
  }
  if (value instanceof Uint8Array) return Buffer.from(value);
  if (typeof value === 'number') return field?.enum?.value[value]?.name ?? value;
  return typeof value === 'bigint' ? Number(value) : value;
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
