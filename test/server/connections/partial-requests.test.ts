import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { PassThrough } from 'node:stream';
import { status } from '@grpc/grpc-js';
import { expect, test, vi } from 'vitest';
import { KVService, WatchService } from '../../../src/gen/etcdserverpb/etcd.js';
import { PartialMessages } from '../../../src/server/connections/partial-messages.js';
import { afterThisTest } from '../../clean-up.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';

// grpc-js keeps the bytes of an incomplete message for as long as its stream is open.

function frame(bytes: number): Buffer {
  const framed = Buffer.alloc(5 + bytes);
  framed.writeUInt32BE(bytes, 1);
  return framed;
}

/** Sends a message without its last byte to a new node, and leaves the stream open. */
async function sendPartly(path: string, headers = {}) {
  const daemons = new InProcessCluster();
  afterThisTest(() => daemons.close());
  const { address } = await daemons.startNode(1, { bootstrap: true });
  const session = connect(`http://${address}`);
  afterThisTest(() => session.destroy());
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc', ...headers });
  stream.on('error', () => {}).resume();
  stream.write(frame(1000).subarray(0, -1));
  return { stream, closed: new Promise((resolve) => stream.once('close', resolve)) };
}

test('a node sends the status of a call that has timed out, and then closes its stream', async () => {
  const { stream, closed } = await sendPartly(KVService.range.path, { 'grpc-timeout': '50m' });
  const [response] = await once(stream, 'response');
  expect(Number(response['grpc-status'])).toBe(status.DEADLINE_EXCEEDED);
  await closed;
  expect(stream.rstCode).toBe(constants.NGHTTP2_NO_ERROR);
});

test('a node resets a watch whose message does not arrive in time', async () => {
  const { expire } = PartialMessages.prototype;
  const atOnce = vi.spyOn(PartialMessages.prototype, 'expire').mockImplementation(function (this: PartialMessages) {
    expire.call(this, 0);
  });
  afterThisTest(() => atOnce.mockRestore());
  const { stream, closed } = await sendPartly(WatchService.watch.path);
  await closed;
  expect(stream.rstCode).toBe(constants.NGHTTP2_INTERNAL_ERROR);
});

test('a stream that the node has paused in the middle of a message is not reset', () => {
  const messages = new PartialMessages(() => 0);
  const stream = new PassThrough();
  messages.add(stream);
  stream.pause().emit('data', frame(10).subarray(0, -1));
  messages.expire(0);
  expect(stream.destroyed).toBe(false);
});

test('only the age of the last, incomplete message counts, wherever the chunks end', () => {
  const bytes = Buffer.concat([frame(0), frame(300), frame(2)]);
  const boundaries = [0, 5, 310, 317];
  const startOf = (end: number) => boundaries.findLast((boundary) => boundary <= end) ?? 0;
  for (let end = 1; end <= bytes.length; end++) {
    for (const chunkBytes of [1, 7, 1000]) {
      const clock = { ms: 0 };
      const messages = new PartialMessages(() => clock.ms);
      const stream = new PassThrough();
      messages.add(stream);
      // Each chunk arrives at the time of its offset.
      for (; clock.ms < end; clock.ms += chunkBytes) {
        stream.emit('data', bytes.subarray(clock.ms, Math.min(end, clock.ms + chunkBytes)));
      }
      const ageMs = clock.ms - chunkBytes * Math.floor(startOf(end) / chunkBytes);
      messages.expire(ageMs + 1);
      expect(stream.destroyed).toBe(false);
      messages.expire(ageMs);
      expect([end, stream.destroyed]).toEqual([end, !boundaries.includes(end)]);
    }
  }
});
