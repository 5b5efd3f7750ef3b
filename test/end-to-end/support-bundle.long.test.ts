import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { unpackTar } from 'modern-tar';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { newToken, tokenHash, tokenLine } from '../../src/credentials/token.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

describe('doctor --out', () => {
  const tokens = { admin: newToken(), operator: newToken(), viewer: newToken(), stranger: newToken() };
  let cluster: InProcessCluster;
  const path = (name: string) => join(cluster.folder, name);
  const run = (user: keyof typeof tokens, ...args: string[]) =>
    cluster.runText([...args, '--token-file', path(user), '--insecure'], [1]);

  async function bundle(user: keyof typeof tokens) {
    const { stdout, exitCode } = await run(user, 'doctor', '--out', path('case.tar.gz'), '--overwrite');
    const entries = await unpackTar(gunzipSync(readFileSync(path('case.tar.gz'))));
    const files = new Map(
      entries.map(({ header, data }) => [header.name.replace(/^raftctl-\w+\//, ''), new TextDecoder().decode(data)]),
    );
    return { stdout, exitCode, files, json: (name: string) => JSON.parse(files.get(name) ?? '') };
  }

  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2], voters: [1, 2] });
    await cluster.stop(1, 2);
    for (const [user, token] of Object.entries(tokens)) writeFileSync(path(user), token, { mode: 0o600 });
    const lines = (['admin', 'operator', 'viewer'] as const).map((role) => tokenLine(role, role, tokens[role]));
    writeFileSync(path('tokens'), lines.join('\n'), { mode: 0o600 });
    await Promise.all([1, 2].map((id) => cluster.startNode(id, { clientTokens: path('tokens') })));
    expect(await run('admin', 'wait', 'healthy')).toMatchObject({ exitCode: 0, stderr: '' });
  });
  afterAll(() => cluster.close());

  test('has status, history, audit, settings and logs, but no token, key or value', async () => {
    const put = ['kv', 'put', 'secret-key', 'secret-value'];
    expect((await run('admin', ...put)).exitCode).toBe(0);
    expect((await run('viewer', ...put)).exitCode).toBe(4);
    expect((await run('stranger', ...put)).exitCode).toBe(4);
    await run('admin', 'snapshot', 'save', path('backup'), '--reason', 'nightly');
    await expect.poll(async () => (await run('admin', 'audit', 'list')).stdout).toContain('snapshot save');

    const { files, json } = await bundle('operator');
    expect(statSync(path('case.tar.gz')).mode & 0o777).toBe(0o600);
    expect(json('manifest.json').missing).toEqual([]);
    expect(json('status.json').config.voters).toEqual([1, 2]);
    expect(json('history.json')).toContainEqual(expect.objectContaining({ type: 'leader' }));
    expect(json('audit.json')).toContainEqual(expect.objectContaining({ reason: 'nightly' }));
    expect(json('node-2/settings.json')).toMatchObject({ id: '2', tickMs: '20', clientTokens: 'true' });
    expect(files.get('node-2/log.txt')).toContain(`serving address=${cluster.address(2)}`);
    const all = [...files.values()].join('\n');
    expect(all).toContain('call denied');
    const credentials = Object.values(tokens).flatMap((token) => [token, tokenHash(token).toString('hex')]);
    for (const secret of ['secret-key', 'secret-value', '"Buffer"', ...credentials]) expect(all).not.toContain(secret);
  });

  test('gives a viewer all but settings and logs, and names the role for those', async () => {
    const { files, json, stdout } = await bundle('viewer');
    const denied = { reason: expect.stringContaining('may not read settings and logs: that needs the role operator') };
    expect(json('manifest.json').missing).toMatchObject([denied, denied]);
    expect([files.has('audit.json'), files.has('node-1/log.txt')]).toEqual([true, false]);
    expect(stdout).toContain('without the settings and log of n1');
  });

  test('does not overwrite a file unless asked to', async () => {
    expect((await run('admin', 'doctor', '--out', path('tokens'))).stderr).toContain('add --overwrite');
  });

  test('works without a quorum, and names the missing node', async () => {
    await cluster.stop(2);
    await expect.poll(async () => (await run('admin', 'status')).exitCode).toBe(6);
    const { files, json, exitCode } = await bundle('operator');
    expect(exitCode).toBe(5);
    expect(json('doctor.json').findings[0]).toMatchObject({ id: 'no-quorum' });
    expect(json('manifest.json').missing).toMatchObject([{ what: 'the settings and log of n2' }]);
    expect(files.get('node-1/log.txt')).toContain('serving');
  });

  test('does not count a wiped node as a live voter', async () => {
    rmSync(cluster.dataDir(2), { recursive: true });
    await cluster.startNode(2, { clientTokens: path('tokens') });
    const { json } = await bundle('operator');
    expect(json('doctor.json').findings.slice(0, 2)).toMatchObject([{ id: 'no-quorum' }, { id: 'wiped-node' }]);
    const { stderr } = await run('admin', 'kv', 'put', 'colour', 'green');
    expect(stderr).toContain('up, but its data is gone');
    expect(stderr).toContain('hint: raftctl doctor ');
  });
});
