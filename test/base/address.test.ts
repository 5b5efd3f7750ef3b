import { expect, test } from 'vitest';
import {
  hostOf,
  ipBytes,
  isDialable,
  isSecureUrl,
  networkOf,
  normalizeAddress,
  normalizeEndpoint,
  serverNameFor,
} from '../../src/base/address.js';
import { seededRandom } from '../../src/base/random.js';
import { oneOf } from './choice.js';

test('a name with a final dot keeps it for DNS, and loses it for TLS', () => {
  expect(normalizeAddress('https://etcd.example.:2379')).toBe('etcd.example.:2379');
  expect(serverNameFor('etcd.example.')).toBe('etcd.example');
  expect(() => normalizeAddress('etcd..:2379')).toThrow('is not an address');
});

test('the canonical form of an endpoint is stable, and keeps its address and its demand for TLS', () => {
  const random = seededRandom(1);
  for (let round = 0; round < 2000; round++) {
    const scheme = oneOf(random, ['', 'http://', 'https://', 'unix:', 'unix://', 'unixs:', 'unixs://']);
    const parts = Array.from({ length: 3 }, () => oneOf(random, ['', 'a', '.', '/', ':1', '[::1]', 'localhost']));
    const text = scheme + parts.join('');
    let endpoint: string;
    try {
      endpoint = normalizeEndpoint(text);
    } catch (thrown) {
      expect(thrown).toMatchObject({ code: 'E_USAGE' });
      continue;
    }
    expect([text, normalizeEndpoint(endpoint), normalizeAddress(endpoint), isSecureUrl(endpoint)]).toEqual([
      text,
      endpoint,
      normalizeAddress(text),
      isSecureUrl(text),
    ]);
  }
});

test.each([
  ['192.0.2.1:40000', '192.0.2.1'],
  ['::ffff:192.0.2.1:40000', '192.0.2.1'],
  ['2001:db8:1:2::1:40000', '2001:db8:1:2::/64'],
  ['[2001:db8:1:2:3:4:5:6]:40000', '2001:db8:1:2::/64'],
  ['2001:db8::1:40000', '2001:db8:0:0::/64'],
  ['::1:40000', '0:0:0:0::/64'],
  ['fe80::1%eth0:40000', 'fe80:0:0:0::/64'],
])('limits count %s as %s', (peer, network) => {
  expect(networkOf(hostOf(peer))).toBe(network);
});

test.each([
  ['192.0.2.1', 'c0000201'],
  ['::', '00000000000000000000000000000000'],
  ['1:2:3:4:5:6:7::', '00010002000300040005000600070000'],
  ['::ffff:192.0.2.1', '00000000000000000000ffffc0000201'],
  ['fe80::1%eth0', 'fe800000000000000000000000000001'],
])('%s has the bytes %s', (ip, hex) => {
  expect(ipBytes(ip).toString('hex')).toBe(hex);
});

test.each(['0.0.0.0', '0', '0.0', '0x0', '000.0.0.0', '[::]', '[0:0::0.0.0.0]', '[::ffff:0.0.0.0]', '[::%eth0]'])(
  'other machines cannot dial %s',
  (host) => {
    expect(isDialable(`${host}:7400`)).toBe(false);
  },
);

test.each(['10.0.0.0', 'x', '0.example', 'db.0', 'db_0', '[::1]', '[::ffff:10.0.0.1]', '[fe80::1%eth0]'])(
  '%s is not a wildcard',
  (host) => {
    expect(isDialable(`${host}:7400`)).toBe(true);
  },
);
