import { expect, test } from 'vitest';
import { HostLookup } from '../../src/transport/host-lookup.js';

const at = (...addresses: string[]) => addresses.map((address) => ({ address, family: address.includes(':') ? 6 : 4 }));
const failure = (code: string) => Object.assign(new Error(code), { code });

/** A resolver that answers only when the test does. */
function scripted() {
  const asked: PromiseWithResolvers<ReturnType<typeof at>>[] = [];
  const lookup = new HostLookup(() => {
    asked.push(Promise.withResolvers());
    return asked.at(-1)!.promise;
  });
  const answer = (host: string, result: ReturnType<typeof at> | Error) => {
    const found = lookup.addressesOf(host);
    if (result instanceof Error) asked.at(-1)!.reject(result);
    else asked.at(-1)!.resolve(result);
    return found;
  };
  return { lookup, asked, answer };
}

test('redials share a lookup that hangs, and get the last known address', async () => {
  const { lookup, asked, answer } = scripted();
  await answer('db1', at('10.0.0.1'));
  for (let dial = 0; dial < 2; dial++) expect(await lookup.addressesOf('db1')).toEqual(at('10.0.0.1'));
  expect(asked).toHaveLength(2);
  expect(await answer('db1', at('10.0.0.9'))).toEqual(at('10.0.0.9'));
});

test('an answer that comes too late for one dial serves the next', async () => {
  const { lookup, asked } = scripted();
  await expect(lookup.addressesOf('db1')).rejects.toThrow('DNS gives no answer for db1');
  asked[0]!.resolve(at('10.0.0.1'));
  await lookup.addressesOf('db1');
  expect(await lookup.addressesOf('db1')).toEqual(at('10.0.0.1'));
});

test('an address outlasts a failing resolver, but not its name', async () => {
  const { answer } = scripted();
  await answer('db1', at('10.0.0.1'));
  expect(await answer('db1', failure('EAI_AGAIN'))).toEqual(at('10.0.0.1'));
  await expect(answer('db1', failure('ENOTFOUND'))).rejects.toThrow('ENOTFOUND');
  await expect(answer('db1', failure('EAI_AGAIN'))).rejects.toThrow('DNS gives no answer');
});

test('a channel gets known addresses only while DNS is in trouble', async () => {
  const { lookup, answer } = scripted();
  await answer('db1', at('10.0.0.1', '10.0.0.2'));
  await answer('db2', at('fd00::2'));
  await answer('db3', at('10.0.0.3', 'fd00::3'));
  expect(lookup.targetFor('db1:7400')).toBe('db1:7400');
  await expect(answer('lost', failure('EAI_AGAIN'))).rejects.toThrow();
  expect(['db1:7400', 'db2:7400', 'db3:7400', '10.0.0.4:7400'].map((one) => lookup.targetFor(one))).toEqual([
    'ipv4:10.0.0.1:7400,10.0.0.2:7400',
    'ipv6:[fd00::2]:7400',
    'ipv6:[::ffff:10.0.0.3]:7400,[fd00::3]:7400',
    '10.0.0.4:7400',
  ]);
});
