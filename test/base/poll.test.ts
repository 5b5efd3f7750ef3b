import { expect, test, vi } from 'vitest';
import { poll, retry } from '../../src/base/poll.js';

const patient = { intervalMs: 1, timeoutMs: 60_000 };
const impatient = { intervalMs: 60_000, timeoutMs: 0 };

test('poll returns the first truthy answer', async () => {
  const answers = [undefined, false, 'leader', 'later'];
  expect(await poll(() => answers.shift(), { intervalMs: 1 })).toBe('leader');
  expect(answers).toEqual(['later']);
});

test('poll asks once even without time, and returns that answer', async () => {
  const ask = vi.fn(() => false);
  expect(await poll(ask, impatient)).toBe(false);
  expect(ask).toHaveBeenCalledOnce();
});

test('retry repeats a failed attempt, and accepts a falsy result', async () => {
  const attempt = vi.fn().mockRejectedValueOnce(new Error('busy')).mockResolvedValue(0);
  expect(await retry(attempt, patient)).toBe(0);
  expect(attempt).toHaveBeenCalledTimes(2);
});

test('retry throws the last error at the timeout', async () => {
  await expect(retry(() => Promise.reject(new Error('busy')), impatient)).rejects.toThrow('busy');
});

test('retry ends at an error that is not transient', async () => {
  const attempt = vi.fn().mockRejectedValueOnce('busy').mockRejectedValueOnce('refused').mockResolvedValue(1);
  await expect(retry(attempt, patient, (thrown) => thrown === 'busy')).rejects.toBe('refused');
});
