import { PassThrough } from 'node:stream';
import { type ClientUnaryCall, status } from '@grpc/grpc-js';
import { expect, onTestFinished, test, vi } from 'vitest';
import { whileServerAnswers } from '../../src/rpc/download.js';

/** A download that has waited long enough for its first health check. The test answers the checks. */
async function silentDownload() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const call = new PassThrough({ objectMode: true });
  const checks: ((error: Error | null) => void)[] = [];
  const makeUnaryRequest = (...args: unknown[]) => {
    checks.push(args.at(-1) as (typeof checks)[number]);
    return { cancel() {} } as ClientUnaryCall;
  };
  const dial = () => ({ makeUnaryRequest, close() {} });
  const first = whileServerAnswers(call, dial).next();
  await vi.runOnlyPendingTimersAsync();
  return { call, checks, first };
}

const timeout = Object.assign(new Error('timeout'), { code: status.DEADLINE_EXCEEDED });

test('a silent download waits while its server answers, and fails when the server freezes', async () => {
  const { call, checks, first } = await silentDownload();
  checks[0]!(null);
  await vi.runOnlyPendingTimersAsync();
  expect(call.destroyed).toBe(false);
  checks[1]!(timeout);
  await expect(first).rejects.toBe(timeout);
});

test('a failed check does not end a download that has received data meanwhile', async () => {
  const { call, checks, first } = await silentDownload();
  call.write('chunk');
  expect((await first).value).toBe('chunk');
  checks[0]!(timeout);
  expect(call.destroyed).toBe(false);
  expect(vi.getTimerCount()).toBe(0);
});
