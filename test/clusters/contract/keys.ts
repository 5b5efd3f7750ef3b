/** The ability `keys`: the same commands give the same output and exit codes on each kind that has it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Subject } from './subjects.js';

export function keysContract(subject: () => Subject): void {
  const kv = <Data>(...args: string[]) => subject().run<Data>(['kv', ...args]);
  const write = async (...args: string[]) => (await kv<{ version: number }>(...args, '--json')).json;
  const txn = (text: string) => {
    writeFileSync(join(subject().folder, 'txn.txt'), text);
    return kv('txn', 'txn.txt');
  };

  test('keys: a write tells what it has replaced, and only its condition or its rights stop it', async () => {
    const version = (await write('put', 'a', 'one')).data?.version ?? 0;
    const prev = { key: 'a', value: 'one', version };
    const [conflict, denied] = await Promise.all([
      write('cas', 'a', 'two', '--expect-absent', '--ttl', '1h'),
      subject().run(['kv', 'put', 'a', 'two', '--json'], { isWeak: true }),
    ]);
    expect(conflict).toMatchObject({ exitCode: 10, data: { applied: false, version, prev } });
    expect(denied.json.errors).toMatchObject([{ code: 'E_PERMISSION', changed: 'no' }]);
    const swapped = await write('cas', 'a', 'two', '--expect-value', 'one');
    expect(swapped).toMatchObject({ exitCode: 0, data: { applied: true, version: version + 1, prev } });
    expect((await write('delete', 'a')).data).toMatchObject({ applied: true, version: 0, prev: { value: 'two' } });
    expect(
      await Promise.all([kv('delete', 'a'), ...[version, 999].map((rev) => kv('get', 'a', '--rev', String(rev)))]),
    ).toMatchObject([{ exitCode: 1 }, { exitCode: 0, stdout: 'one\n' }, { exitCode: 9 }]);
  });

  test('keys: a transaction runs one branch, a list continues, and a prefix deletion asks', async () => {
    const text = 'mod("p/1") = "0"\n\nput p/1 x\nput "p/\\xff" "\\xfe"\nput p0 z\n\nget p/1';
    expect(await txn(text)).toMatchObject({ exitCode: 0, stdout: 'SUCCESS\n\nOK\n\nOK\n\nOK\n' });
    const [failed, first, rest, names, unconfirmed] = await Promise.all([
      txn(text),
      kv('list', '--prefix', 'p/', '--limit', '1', '--json'),
      kv('list', '--prefix', 'p/', '--after', 'p/1'),
      kv('list', '--prefix', 'p', '-q'),
      kv('delete', 'p/', '--prefix'),
    ]);
    expect(failed).toMatchObject({ exitCode: 10, stdout: 'FAILURE\n\np/1\nx\n' });
    expect(first.data).toMatchObject({ pairs: [{ key: 'p/1', value: 'x' }], more: true });
    expect(rest.stdout).toMatch(/^KEY +VERSION +VALUE\np\/\\xff +\d+ +\\xfe\n$/);
    expect(names.stdout).toBe('p/1\np/\\xff\np0\n');
    expect(unconfirmed.exitCode).toBe(11);
    expect((await kv('delete', 'p/', '--prefix', '--yes', '-q')).stdout).toBe('2\n');
  });

  test('keys: a snapshot gives a deleted key back, and shows the history that the cluster cannot', async () => {
    await kv('put', 'p0', 'y', '--ttl', '1h');
    await subject().run(['snapshot', 'save', 'keys.snap']);
    const [missing, live, stored] = await Promise.all([
      kv('get', 'a', '--snapshot', 'keys.snap', '--json'),
      kv('usage', '--json'),
      kv('usage', '--snapshot', 'keys.snap', '--json'),
    ]);
    expect(missing.exitCode).toBe(1);
    const hint = missing.json.errors[0]?.hint ?? '';
    expect((await subject().run(hint.split(' ').slice(1))).stdout).toBe('two\n');
    const leases = [{ keys: 1, prefix: 'p0' }];
    expect(live.data).toMatchObject({ total: { keys: 1, liveBytes: 3, oldRevisions: 1, historyBytes: 3 }, leases });
    expect(stored.data).toMatchObject({ total: { keys: 1, liveBytes: 3, oldRevisions: 8, historyBytes: 26 }, leases });
  });
}
