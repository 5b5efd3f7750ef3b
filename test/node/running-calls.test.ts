import { expect, test } from 'vitest';
import { RunningCalls } from '../../src/node/health/workload.js';

test('a call beyond the limit is refused, and the next one runs after another has ended', async () => {
  const calls = new RunningCalls(2);
  const first = Promise.withResolvers<string>();
  const second = Promise.withResolvers<string>();
  const running = [calls.run(() => first.promise), calls.run(() => second.promise)];
  let begun = false;
  const tooMany = calls.run(async () => {
    begun = true;
  });
  await expect(tooMany).rejects.toMatchObject({
    code: 'E_OVERLOADED',
    retryable: true,
    message: expect.stringContaining('--calls-max'),
  });
  expect([begun, calls.count]).toEqual([false, 2]);
  first.resolve('done');
  expect(await running[0]).toBe('done');
  expect(await calls.run(async () => 'next')).toBe('next');
  second.reject(new Error('failed'));
  await expect(running[1]).rejects.toThrow('failed');
  expect(calls.count).toBe(0);
});

test('ended() waits for the calls in flight, but not for later ones', async () => {
  const calls = new RunningCalls(10);
  const [endOne, endLater] = [calls.begin(2), calls.begin(1)];
  const ended: string[] = [];
  const first = calls.ended().then(() => ended.push('first'));
  const endNew = calls.begin(1);
  const second = calls.ended().then(() => ended.push('second'));
  endNew();
  endOne();
  endLater();
  await calls.begin(1);
  expect(ended).toEqual([]);
  endOne();
  await Promise.all([first, second]);
  expect(ended.toSorted()).toEqual(['first', 'second']);
  expect(calls.count).toBe(1);
  expect(() => calls.begin(10)).toThrow('--calls-max');
});
