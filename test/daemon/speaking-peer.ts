import { once } from 'node:events';
import { type ChannelCredentials, Client, type ClientDuplexStream, type StatusObject } from '@grpc/grpc-js';
import { DATA_FORMAT } from '../../src/base/peer-facts.js';
import type { Daemon } from '../../src/daemon/index.js';
import { Message } from '../../src/gen/raft/v1/raft.js';
import {
  type ConnectRequest,
  type ConnectResponse,
  PeerHello,
  PeerLane,
  SendSnapshotRequest,
  TransportServiceService,
} from '../../src/gen/raftctl/v1/transport.js';
import { ownConnection } from '../server/control-server.js';
import { testClusterId } from './test-certificates.js';

const hello = (fields: Partial<PeerHello>) =>
  PeerHello.fromPartial({
    abilities: { dataFormat: DATA_FORMAT },
    lane: PeerLane.CONTROL,
    clusterId: testClusterId,
    incarnation: 1,
    stateMachine: 'kv',
    configIndex: 1,
    ...fields,
  });

/** A peer stream to a node, on which a test says whatever it likes. */
export class SpeakingPeer {
  readonly heard: Message[] = [];
  /** How the stream ended. */
  readonly ended: Promise<StatusObject>;
  readonly #client: Client;
  readonly #stream: ClientDuplexStream<ConnectRequest, ConnectResponse>;
  readonly #answered: Promise<void>;

  constructor(
    { address }: Daemon,
    credentials: ChannelCredentials,
    private readonly said: Partial<PeerHello> & { readonly from: number; readonly to: number },
  ) {
    this.#client = new Client(address, credentials, ownConnection);
    const { path, requestSerialize, responseDeserialize } = TransportServiceService.connect;
    this.#stream = this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    this.#stream.on('error', () => {});
    this.#answered = new Promise((resolve) => {
      this.#stream.on('data', ({ frame }: ConnectResponse) => {
        if (frame?.frame?.$case === 'batch') this.heard.push(...frame.frame.value.messages);
        resolve();
      });
    });
    this.ended = new Promise((resolve) => this.#stream.on('status', resolve));
    this.#stream.write({ frame: { frame: { $case: 'hello', value: hello(said) } } });
  }

  /** Resolves when the node has answered the hello; rejects with the reason if it refuses. */
  async accepted(): Promise<void> {
    const refused = this.ended.then(({ details }) => Promise.reject(new Error(details)));
    await Promise.race([this.#answered, refused]);
  }

  say(...messages: Partial<Message>[]): void {
    const { from, to } = this.said;
    const batch = { messages: messages.map((fields) => Message.fromPartial({ from, to, ...fields })) };
    this.#stream.write({ frame: { frame: { $case: 'batch', value: batch } } });
  }

  /** Resolves when what the node has said is as wanted. */
  async until(wanted: (heard: readonly Message[]) => boolean): Promise<void> {
    while (!wanted(this.heard)) await once(this.#stream, 'data');
  }

  close(): void {
    this.#stream.cancel();
    this.#client.close();
  }
}

/** Offers a snapshot, and says how that ended. */
export function offerSnapshot(
  { address }: Daemon,
  credentials: ChannelCredentials,
  said: Partial<PeerHello> & { readonly from: number; readonly to: number },
  message: Partial<Message>,
): Promise<StatusObject> {
  const client = new Client(address, credentials, ownConnection);
  const { path, responseDeserialize } = TransportServiceService.sendSnapshot;
  const serialize = (request: SendSnapshotRequest) => Buffer.from(SendSnapshotRequest.encode(request).finish());
  const call = client.makeClientStreamRequest(path, serialize, responseDeserialize, () => {});
  call.on('error', () => {});
  const { from, to } = said;
  const header = { hello: hello(said), message: Message.fromPartial({ from, to, ...message }), bytes: 4 };
  call.write({ part: { $case: 'header', value: header } });
  call.write({ part: { $case: 'chunk', value: Buffer.from('data') } });
  call.end();
  return new Promise((resolve) => call.on('status', resolve)).finally(() => client.close()) as Promise<StatusObject>;
}
