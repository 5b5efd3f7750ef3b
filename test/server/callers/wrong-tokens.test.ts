import { Metadata } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { newToken, tokenLine } from '../../../src/credentials/index.js';
import {
  lateAnswerMs,
  lateAnswersMax,
  WrongTokens,
  wrongTokenAddressesMax,
  wrongTokensMax,
  wrongTokensWindowMs,
} from '../../../src/server/callers/tokens.js';
import { Callers, TokenTable } from '../../../src/server/index.js';

const right = newToken();
const book = TokenTable.parse(tokenLine('admin', 'ops', right), 'tokens');

/** A node that accepts tokens, with a manual clock. */
function node() {
  const clock = { ms: 1_000_000 };
  const callers = new Callers({ tokens: () => book, wallClock: () => clock.ms });
  const call = (token: string, from = '192.0.2.1:40000') => {
    const metadata = new Metadata();
    metadata.set('authorization', `Bearer ${token}`);
    return callers.of({ metadata, getPeer: () => from, getAuthContext: () => ({}) });
  };
  return { clock, call };
}

test('a right token works at once, however many wrong ones come from its address', () => {
  const { call } = node();
  for (let wrong = 0; wrong < 10 * wrongTokensMax; wrong++) {
    expect(() => call(newToken())).toThrow('not one that this node knows');
    expect(call(right)).toMatchObject({ name: 'ops' });
  }
});

test('many wrong tokens from one address are answered late, until a minute has passed', () => {
  const clock = { ms: 1_000_000 };
  const wrong = new WrongTokens(() => clock.ms);
  const from = '192.0.2.1:40000';
  for (let count = 0; count < wrongTokensMax; count++) expect(wrong.note(from)).toBe(0);
  expect(wrong.note(from)).toBe(lateAnswerMs);
  expect(wrong.note('192.0.2.2:40000')).toBe(0);
  clock.ms += wrongTokensWindowMs;
  expect(wrong.note(from)).toBe(0);
  clock.ms -= 3_600_000;
  expect(wrong.note(from)).toBe(0);
});

test('the number of delayed answers is limited', () => {
  const clock = { ms: 1_000_000 };
  const wrong = new WrongTokens(() => clock.ms);
  const note = () => wrong.note('192.0.2.1:40000');
  for (let count = 0; count < wrongTokensMax; count++) note();
  for (let count = 0; count < lateAnswersMax; count++) expect(note()).toBe(lateAnswerMs);
  expect(note()).toBe(0);
  clock.ms += lateAnswerMs;
  expect(note()).toBe(lateAnswerMs);
});

test.each([
  ['the ports of an address', '192.0.2.1:1', '192.0.2.1:65535', true],
  ['an address of IPv4 in the clothes of IPv6', '::ffff:192.0.2.1:1', '192.0.2.1:2', true],
  ['the addresses of one network of IPv6', '2001:db8:1:2::1:40000', '2001:db8:1:2:3:4:5:6:40001', true],
  ['two networks of IPv6', '2001:db8:1:2::1:40000', '2001:db8:1:3::1:40000', false],
  ['this machine and a network', '::1:40000', '2001:db8::1:40000', false],
])('%s: one address or two', (_, one, other, isSame) => {
  const wrong = new WrongTokens(() => 0);
  for (let left = wrongTokensMax; left > 0; left--) wrong.note(one);
  expect(wrong.note(other)).toBe(isSame ? lateAnswerMs : 0);
});

test('the number of tracked addresses is limited, and the oldest is dropped first', () => {
  const wrong = new WrongTokens(() => 0);
  const address = (at: number) => `10.${at >> 16}.${(at >> 8) & 255}.${at & 255}:1`;
  for (let left = wrongTokensMax; left > 0; left--) wrong.note(address(0));
  for (let at = 1; at < wrongTokenAddressesMax; at++) wrong.note(address(at));
  expect(wrong.note(address(0))).toBe(lateAnswerMs);
  wrong.note(address(wrongTokenAddressesMax));
  expect(wrong.note(address(0))).toBe(0);
});
