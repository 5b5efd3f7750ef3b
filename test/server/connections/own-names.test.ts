import dns from 'node:dns';
import { afterEach, expect, test, vi } from 'vitest';
import { waitForOwnNames } from '../../../src/server/connections/own-names.js';

const logger = { debug() {}, info() {}, warn: vi.fn(), error() {} };
const never = new Promise<void>(() => {});
const notFound = Object.assign(new Error('not found'), { code: 'ENOTFOUND', syscall: 'getaddrinfo' });

afterEach(() => {
  vi.restoreAllMocks();
  logger.warn.mockClear();
});

/** Each lookup gets the next answer. Without one, the name does not exist. */
function answerWith(...answers: (string | undefined)[]): void {
  const { lookup } = dns;
  vi.spyOn(dns, 'lookup').mockImplementation((_host, ...rest) => {
    const address = answers.shift();
    if (address === undefined) setImmediate(() => rest.at(-1)?.(notFound, '', 0));
    else lookup(address, ...rest);
  });
}

test('a node waits while its name is missing or has an old address, and says why', async () => {
  answerWith(undefined, '192.0.2.77', '127.0.0.1');
  expect(await waitForOwnNames(['pod:7400', undefined], logger, never)).toBe('resolved');
  expect(logger.warn.mock.calls.map(([, fields]) => fields.reason)).toEqual([
    'the name has no address',
    'its address 192.0.2.77 does not belong to this machine',
  ]);
});

test('the wait ends at the timeout, or when the node is stopped', async () => {
  answerWith();
  await expect(waitForOwnNames(['pod:7400'], logger, never, 0)).rejects.toMatchObject({ code: 'E_DNS' });
  expect(await waitForOwnNames(['pod:7400'], logger, Promise.resolve())).toBe('stopped');
});

test('a node does not wait for a wrong IP address', async () => {
  expect(await waitForOwnNames(['192.0.2.77:7400'], logger, never, 0)).toBe('resolved');
});
