import { expect, test } from 'vitest';
import { hostOf, ipBytes, isDialable, networkOf } from '../../src/base/address.js';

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
