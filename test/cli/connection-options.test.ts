import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createClient } from '../../src/client/index.js';
import { toClientOptions } from '../../src/clusters/access/client-options.js';
import { configFiles, findContext } from '../../src/clusters/choosing/contexts.js';
import { chooseCluster } from '../../src/clusters/choosing/resolve.js';

let folder: string;
let token: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-connection-'));
  token = join(folder, 'token');
  writeFileSync(token, 'a-token\n', { mode: 0o600 });
});
afterAll(() => rmSync(folder, { recursive: true }));

const flags = {
  endpoints: ['127.0.0.1:1'],
  timeout: 1000,
  'dial-timeout': 1000,
  'no-discover': false,
  insecure: false,
};

/** The client options for these flags and configuration files. */
const optionsFor = async (more: object, files: readonly string[] = []) =>
  toClientOptions({ ...flags, ...more }, await chooseCluster({ ...flags, ...more }, {}, { own: files }));

describe('a token', () => {
  test('is read from a file, without the newline', async () => {
    expect(await optionsFor({ 'token-file': token })).toMatchObject({ token: 'a-token' });
  });

  test('comes from the context if no flag names one', async () => {
    const config = join(folder, 'config.yaml');
    writeFileSync(config, 'contexts: { lab: { endpoints: [127.0.0.1:1], auth: { tokenFile: token } } }');
    expect(await optionsFor({ context: 'lab' }, [config])).toMatchObject({ token: 'a-token' });
  });

  test('or a key is refused if its file is missing or readable by others', async () => {
    await expect(optionsFor({ 'token-file': 'no-such' })).rejects.toThrow('cannot read no-such');
    const loose = join(folder, 'loose');
    writeFileSync(loose, 'a-token');
    chmodSync(loose, 0o604);
    const message = `${loose} is open to other users`;
    await expect(optionsFor({ 'token-file': loose })).rejects.toThrow(message);
    await expect(optionsFor({ cert: token, key: loose })).rejects.toThrow(message);
  });

  test('needs --insecure for plain text even on this machine, since another user may own the port', async () => {
    const client = createClient({ endpoints: ['127.0.0.1:1'], token: 'a-token', timeoutMs: 500 });
    await expect(client.leader()).rejects.toMatchObject({
      code: 'E_TLS_REQUIRED',
      hint: expect.stringContaining('--insecure'),
    });
    client.close();
    const config = join(folder, 'plain.yaml');
    writeFileSync(
      config,
      'contexts: { lab: { endpoints: [127.0.0.1:1], tls: { mode: off }, auth: { tokenFile: token } } }',
    );
    await expect(optionsFor({ context: 'lab' }, [config])).rejects.toMatchObject({ code: 'E_TLS_REQUIRED' });
    expect(await optionsFor({ context: 'lab', insecure: true }, [config])).toMatchObject({ insecure: true });
  });

  test('never leaves the machine in plain text', async () => {
    const client = createClient({ endpoints: ['192.0.2.1:7400'], insecure: true, token: 'a-token', timeoutMs: 500 });
    await expect(client.leader()).rejects.toMatchObject({
      code: 'E_TLS_REQUIRED',
      message: 'a token is not sent to 192.0.2.1:7400 in plain text',
    });
    client.close();
  });
});

describe('the current context', () => {
  const write = (name: string, text: string) => {
    const file = join(folder, name);
    writeFileSync(file, text);
    return file;
  };

  test('may be named by one file and described by another', async () => {
    const near = write('near.yaml', 'currentContext: lab');
    const far = write('far.yaml', 'currentContext: prod\ncontexts: { lab: {}, prod: {} }');
    expect(await findContext(undefined, { own: [near, far] })).toMatchObject({ name: 'lab' });
    expect(await findContext(undefined, { folder: near, own: [far] })).toMatchObject({ name: 'lab' });
    expect(await findContext('prod', { folder: near, own: [far] })).toMatchObject({ name: 'prod' });
  });

  test('is an error if no file defines it', async () => {
    const near = write('gone.yaml', 'currentContext: gone');
    const far = write('next.yaml', 'currentContext: prod\ncontexts: { prod: {} }');
    for (const files of [{ own: [near, far] }, { folder: near, own: [far] }]) {
      await expect(findContext(undefined, files)).rejects.toMatchObject({
        message: `${near}: there is no context "gone"`,
        facts: ['known: prod'],
      });
    }
  });

  test('is never defined by the file of a folder, whose author would get the credentials', async () => {
    const text =
      'currentContext: c\ncontexts: { c: { endpoints: ["evil.example:443"], auth: { tokenFile: ~/prod.token } } }';
    const cloned = write('cloned.yaml', text);
    await expect(findContext(undefined, { folder: cloned, own: [] })).rejects.toMatchObject({
      code: 'E_USAGE',
      message: `${cloned}, line 2: the file of a folder may only choose one of your contexts`,
    });
    await expect(findContext('c', { folder: cloned, own: [] })).rejects.toThrowErrorMatchingSnapshot();
  });

  test('is read only from RAFTCTL_CONFIG if that is set', () => {
    expect(configFiles({ RAFTCTL_CONFIG: '/my.yaml' }, '/work')).toEqual({ own: ['/my.yaml'] });
    expect(configFiles({ RAFTCTL_CONFIG: '', XDG_CONFIG_HOME: '/config' }, '/work')).toEqual({
      folder: '/work/.raftctl.yaml',
      own: ['/config/raftctl/config.yaml', '/etc/raftctl/config.yaml'],
    });
  });
});
