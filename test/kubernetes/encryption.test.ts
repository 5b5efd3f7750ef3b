import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { orError, RaftctlError } from '../../src/base/errors.js';
import { readYaml } from '../../src/input/yaml-file.js';
import { Census } from '../../src/kubernetes/census.js';
import { encryptionOf, NeededKeys } from '../../src/kubernetes/encryption.js';
import { readEncryptionFile } from '../../src/kubernetes/encryption-file.js';
import { plainRemains } from '../../src/kubernetes/remains.js';
import { temporaryFolder } from '../harness/binary.js';
import { accepted, kubespray, refused, SECRET } from './encryption-files.js';
import { readRecorded } from './recorded.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());

function written(text: string): string {
  const path = join(folder.path, 'keys.yaml');
  writeFileSync(path, text);
  return path;
}

describe('an encryption file', () => {
  test.each(accepted)('of $name is read', async ({ text, label }) => {
    expect((await readEncryptionFile(written(text))).get(label)).toContainEqual(Buffer.from(SECRET, 'base64'));
  });

  test.each(refused)('with $name is refused by its line', async ({ text }) => {
    await expect(readEncryptionFile(written(text))).rejects.toThrow(/keys\.yaml, line \d+: /);
  });

  test('with any typing error shows no part of its key, also if it is named in place of another file', async () => {
    const typed = fc.constantFrom('', ...' \t\n|>*&!%@`"\'\\[]{},:?-#', '  ', ': ', '"\\', '\n---\n', `${SECRET}: `);
    const near = fc.integer({ min: -30, max: 50 }).map((offset) => kubespray.indexOf(SECRET) + offset);
    await fc.assert(
      fc.asyncProperty(fc.array(fc.tuple(near, fc.nat(2), typed), { minLength: 1, maxLength: 3 }), async (errors) => {
        const path = written(
          errors.reduce((text, [at, cut, add]) => text.slice(0, at) + add + text.slice(at + cut), kubespray),
        );
        const reads = [readEncryptionFile(path), readYaml(path, { wanted: { name: 'a file of contexts' } })];
        for (const error of await Promise.all(reads.map(orError<unknown>))) {
          if (!(error instanceof RaftctlError)) continue;
          const shown = [error.message, ...error.facts, error.hint, error.cause].join();
          for (let at = 0; at + 6 <= SECRET.length; at++) expect(shown).not.toContain(SECRET.slice(at, at + 6));
        }
      }),
      { numRuns: 300 },
    );
  });
});

test('the name of a key is whole, also if the data after it begins with colons', () => {
  const labels = [...accepted.map(({ label }) => label), 'aesgcm:prod:2026-05-04'];
  for (const label of labels) {
    for (const start of ['', ':', 'a:', '1:2:', 'ab:cd:ef:']) {
      const value = Buffer.from(`k8s:enc:${label.replace(':', ':v1:')}:${start.padEnd(48, '\x01')}`);
      expect(encryptionOf(value)?.label, start).toBe(label);
    }
  }
  expect(encryptionOf(Buffer.from('k8s:enc:kms:v1:arn:aws:1:\0\x20a:'))?.label).toBe('kms:arn:aws:1');
});

describe.each(['aesgcm', 'secretbox'])('the keys of %s', (provider) => {
  /** @param objects the number of Secrets for each name of a key */
  function counted(objects: Record<string, number>, start = '') {
    const [census, needed] = [new Census(), new NeededKeys()];
    for (const [name, count] of Object.entries(objects)) {
      for (let at = 0; at < count; at++) {
        const key = Buffer.from(`/registry/secrets/shop/${name}-${at}`);
        const prefix = Buffer.from(`k8s:enc:${provider}:v1:${name}:${start}`);
        const pair = { key, value: Buffer.concat([prefix, hash('sha512', key, 'buffer')]) };
        census.add(pair, { keys: 1, liveBytes: 0, oldRevisions: 0, historyBytes: 0 });
        needed.add(pair);
      }
    }
    const rows = census.result()!.encryption;
    expect(needed.labels()).toEqual(rows.map(({ encryptionKey }) => encryptionKey).sort());
    return Object.fromEntries(rows.map((row) => [row.encryptionKey?.replace(`${provider}:`, ''), row.objects]));
  }

  test.each<Record<string, number>>([
    { 'prod:1': 2, 'prod:2': 5000 },
    { prod: 1, 'prod:2': 5000 },
    { prod: 5000, 'prod:2': 10 },
    { 'eu:prod:v1': 3, 'eu:prod:v2': 3, 'eu:test:v1': 3 },
    { key1: 20_000 },
  ])('have one row each, with the whole name: %j', (objects) => {
    expect(counted(objects)).toEqual(objects);
  });

  test('have both names if one value cannot tell a word of the name from random bytes', () => {
    expect(counted({ 'prod:1': 1, 'prod:2': 5000 })).toEqual({ 'prod or prod:1': 1, 'prod:2': 5000 });
    expect(counted({ key1: 1 }, 'x:')).toEqual({ 'key1 or key1:x': 1 });
  });
});

describe('free pages', () => {
  const { pairs } = readRecorded();
  const isPlain = ({ key }: { key: string }) => key === '/registry/secrets/default/plain';
  const field = (tag: number, bytes: Buffer) => {
    const { length } = bytes;
    return Buffer.concat([Buffer.from(length < 128 ? [tag, length] : [tag, 128 | (length % 128), length >> 7]), bytes]);
  };
  const recordOf = ({ key, value }: (typeof pairs)[number]) =>
    Buffer.concat([field(0x0a, Buffer.from(key)), Buffer.from('10ac0218ac022001', 'hex'), field(0x2a, value)]);
  /** The bytes begin at an offset, and each page comes alone. */
  async function* pagesWith(bytes: Buffer, offset: number, keptPages = (_: number) => true) {
    const all = Buffer.concat([Buffer.alloc(offset), bytes, Buffer.alloc(4096)]);
    for (let page = 0; (page + 1) * 4096 <= all.length; page++)
      yield keptPages(page) ? all.subarray(page * 4096, (page + 1) * 4096) : Buffer.alloc(4096, 'x');
  }

  test('show a plain Secret once, and its end if its beginning is overwritten', async () => {
    const record = recordOf(pairs.find(isPlain)!);
    for (let before = 1; before < record.length - 20; before++) {
      expect(await plainRemains(pagesWith(record, 4096 - before))).toEqual({ secrets: 1, pieces: 0 });
      const { secrets, pieces } = await plainRemains(pagesWith(record, 4096 - before, (page) => page > 0));
      expect(secrets + pieces).toBe(1);
    }
    expect(await plainRemains(pagesWith(record, 0), '/registry/secrets/shop/')).toEqual({ secrets: 0, pieces: 0 });
  });

  test('show nothing for other objects and encrypted Secrets, wherever they are cut', async () => {
    const none = { secrets: 0, pieces: 0 };
    expect(await plainRemains(pagesWith(Buffer.concat(pairs.filter((one) => !isPlain(one)).map(recordOf)), 0))).toEqual(
      none,
    );
    const record = recordOf(pairs.find(({ key }) => key.endsWith('/aescbc'))!);
    for (let before = 1; before < 100; before++)
      expect(await plainRemains(pagesWith(record, 4096 - before, (page) => page === 0))).toEqual(none);
  });
});
