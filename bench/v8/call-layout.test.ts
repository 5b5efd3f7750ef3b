import { once } from 'node:events';
import { connect } from 'node:http2';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { ClusterServiceService, GetStatusResponse } from '../../src/gen/raftctl/v1/cluster.js';
import { unary } from '../../src/server/calls/handler.js';
import { Admission, Callers, Dispatcher } from '../../src/server/index.js';
import { collectGarbage } from '../../test/collect-garbage.js';
import { RecordingLogger } from '../../test/server/control-server.js';

// Only the first calls of a process matter, so this file has no other test.
test('keeps the fast layout of calls if a garbage collection follows each of the first ones', async () => {
  setFlagsFromString('--allow-natives-syntax');
  const isFast: (object: object) => boolean = runInNewContext('(object) => %HasFastProperties(object)');
  const admission = new Admission({
    pacer: { isRefusing: false, spend: () => {}, runOrDefer: (run) => run() },
    messageMemory: () => 0,
    onCall: () => undefined,
    strangerBytes: () => undefined,
    sentBytes: () => 0,
    disconnect: () => {},
    onRefused: () => {},
  });
  const server = new Server();
  onTestFinished(() => server.forceShutdown());
  const callers = new Callers({ wallClock: Date.now });
  const layouts: boolean[] = [];
  let latest: WeakRef<object> | undefined;
  const { getStatus } = ClusterServiceService;
  new Dispatcher(server, { logger: new RecordingLogger(), callers, admission }).add(
    { getStatus },
    {
      getStatus: unary('reads', (_, call) => {
        // The first call is never freed, so the test must not wait for that.
        if (layouts.length > 0) latest = new WeakRef(call);
        layouts.push(isFast(call));
        return GetStatusResponse.create();
      }),
    },
  );
  const port = await promisify(server.bindAsync).call(server, '127.0.0.1:0', ServerCredentials.createInsecure());

  for (let calls = 0; calls < 9; calls++) {
    const session = connect(`http://127.0.0.1:${port}`);
    const headers = { ':method': 'POST', ':path': getStatus.path, 'content-type': 'application/grpc', te: 'trailers' };
    await once(session.request(headers).end(Buffer.alloc(5)).resume(), 'close');
    session.destroy();
    await once(session, 'close');
    do {
      await nextTurn();
      collectGarbage();
    } while (latest?.deref() !== undefined);
  }

  expect(layouts).toEqual(Array(9).fill(true));
});
