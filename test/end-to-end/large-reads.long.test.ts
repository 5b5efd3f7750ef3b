import { once } from 'node:events';
import { connect } from 'node:http2';
import { credentials } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { KVService, TxnRequest } from '../../src/gen/etcdserverpb/etcd.js';
import { GetRequest, KvServiceClient, KvServiceService, PutRequest } from '../../src/gen/raftctl/v1/kv.js';
import { framed } from '../fuzz/wire-client.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { ownConnection, unary } from '../server/control-server.js';

const { get, put } = KvServiceService;
/** More calls than a connection carries at once. */
const reads = Number(process.env['LARGE_READS'] ?? 300);
const timeoutMs = reads * 400;
const memoryBytesMax = 450 * 1024 ** 2;
const value = JSON.stringify('x'.repeat(1_000_000));
const request = GetRequest.create({ key: 'large' });

function clientOf(address: string): KvServiceClient {
  const client = new KvServiceClient(address, credentials.createInsecure(), ownConnection);
  onTestFinished(() => client.close());
  return client;
}

/** Asks for the value many times, over a connection that accepts no data. */
async function neverRead(address: string): Promise<void> {
  const session = connect(`http://${address}`, { settings: { initialWindowSize: 0 } }).on('error', () => {});
  onTestFinished(() => session.destroy());
  await once(session, 'remoteSettings');
  const headers = { ':method': 'POST', ':path': get.path, 'content-type': 'application/grpc', 'grpc-timeout': '60S' };
  const calls = Array.from({ length: 128 }, () => session.request(headers).on('error', () => {}));
  await Promise.any(calls.map((call) => once(call.end(framed(get.requestSerialize(request))), 'response')));
}

test(
  'reads of 1 MB from one connection all succeed, beside small writes and callers that never read',
  async () => {
    const cluster = await ProcessCluster.start({ ids: [1], voters: [1] });
    onTestFinished(() => cluster.close());
    const address = cluster.address(1);
    const [reader, neighbour] = [clientOf(address), clientOf(address)];
    await unary(reader, put, PutRequest.create({ key: request.key, value }));
    for (let count = 0; count < 3; count++) await neverRead(address);

    let answered = 0;
    const read = async () => {
      const { pair } = await unary(reader, get, request, timeoutMs);
      expect(pair?.value.length).toBe(value.length);
      answered++;
    };
    let writes = 0;
    const write = async () => {
      for (; answered < reads; writes++) await unary(neighbour, put, PutRequest.create({ key: 'small', value: '1' }));
    };
    await Promise.all([write(), ...Array.from({ length: reads }, read)]);

    expect(writes).toBeGreaterThan(1);
    expect(await cluster.node(1).peakMemoryBytes()).toBeLessThan(memoryBytesMax);
  },
  timeoutMs,
);

test(
  'transactions that write and read 3 MB all succeed within the same memory',
  async () => {
    const cluster = await ProcessCluster.start({ ids: [1], voters: [1] });
    onTestFinished(() => cluster.close());
    const client = clientOf(cluster.address(1));
    await unary(client, put, PutRequest.create({ key: request.key, value }));
    const write = { request: { $case: 'requestPut', value: { key: Buffer.from('small') } } } as const;
    const read = { request: { $case: 'requestRange', value: { key: Buffer.from(request.key) } } } as const;
    const txn = TxnRequest.create({ success: [write, read, read, read] });

    const run = async () => expect((await unary(client, KVService.txn, txn, timeoutMs)).responses.length).toBe(4);
    await Promise.all(Array.from({ length: 128 }, run));
    expect(await cluster.node(1).peakMemoryBytes()).toBeLessThan(memoryBytesMax);
  },
  timeoutMs,
);
