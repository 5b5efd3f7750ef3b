import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ConnectionFlags } from '../../src/clusters/access/choice.js';
import { toClientOptions } from '../../src/clusters/access/client-options.js';
import { chooseCluster, isClusterNamed } from '../../src/clusters/choosing/resolve.js';

/** Three clusters, each with its own address, token and context. `bare` is `test` without a token. */
type Name = 'lab' | 'test' | 'prod';
const address = { lab: '127.0.0.1:1', test: '127.0.0.1:2', prod: '127.0.0.1:3' };
const tokenOf = (name: Name) => `/tokens/${name}`;

let folder: string;
let files: { own: string[] };
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-chosen-'));
  const contexts = (['lab', 'test', 'prod'] as const).map(
    (name) =>
      `  ${name}: { endpoints: ['${address[name]}'], auth: { tokenFile: ${tokenOf(name)} }, protected: ${name === 'prod'} }\n`,
  );
  files = { own: [join(folder, 'config.yaml')] };
  const bare = `  bare: { endpoints: ['${address.test}'] }\n`;
  writeFileSync(files.own[0] ?? '', `currentContext: prod\ncontexts:\n${contexts.join('')}${bare}`);
});
afterAll(() => rmSync(folder, { recursive: true }));

/** Flags or variables that choose a cluster. */
interface Source {
  readonly context?: Name | 'bare';
  readonly endpoints?: Name;
  readonly token?: Name;
}

const typed = ({ context, endpoints, token }: Source) => ({
  context,
  endpoints: endpoints && [address[endpoints]],
  'token-file': token && tokenOf(token),
});
const exported = ({ context, endpoints, token }: Source) => ({
  RAFTCTL_CONTEXT: context,
  RAFTCTL_ENDPOINTS: endpoints && address[endpoints],
  RAFTCTL_TOKEN_FILE: token && tokenOf(token),
});

/** Describes the chosen cluster, context and token, or returns the start of the error. */
async function choose(flags: Source, variables: Source): Promise<string> {
  try {
    const { endpoints, context, credentials } = await chooseCluster(typed(flags), exported(variables), files);
    const name = Object.entries(address).find(([, known]) => known === endpoints.join())?.[0];
    const token = credentials['token-file']?.replace('/tokens/', '') ?? 'no';
    return `${name}, context ${context?.name ?? 'none'}, ${token} token`;
  } catch (thrown) {
    return String(thrown)
      .replace(/^.*?: /, '')
      .slice(0, 31);
  }
}

// The table of `raftctl help environment`, line by line. The configuration file names `prod`.
test.each<[typed: Source, exported: Source, chosen: string]>([
  [{}, {}, 'prod, context prod, prod token'],
  [{ token: 'lab' }, {}, 'prod, context prod, lab token'],
  [{}, { token: 'lab' }, 'prod, context prod, lab token'],
  [{ token: 'lab' }, { token: 'test' }, 'prod, context prod, lab token'],

  [{}, { context: 'test' }, 'test, context test, test token'],
  [{}, { context: 'test', token: 'lab' }, 'test, context test, lab token'],
  [{}, { endpoints: 'test' }, 'test, context none, no token'],
  [{}, { endpoints: 'test', token: 'test' }, 'test, context none, test token'],
  [{}, { context: 'test', endpoints: 'test' }, 'test, context test, test token'],
  [{}, { context: 'test', endpoints: 'lab' }, '127.0.0.1:1 is not an endpoint '],

  [{ context: 'test' }, {}, 'test, context test, test token'],
  [{ context: 'test' }, { context: 'lab' }, 'test, context test, test token'],
  [{ context: 'test' }, { endpoints: 'lab' }, 'test, context test, test token'],
  [{ context: 'test' }, { endpoints: 'lab', token: 'lab' }, 'test, context test, test token'],
  [{ context: 'test' }, { token: 'lab' }, 'test, context test, test token'],
  [{ context: 'bare' }, { token: 'lab' }, 'test, context bare, lab token'],
  [{ context: 'bare' }, { context: 'bare', token: 'lab' }, 'test, context bare, lab token'],
  [{ context: 'bare' }, { context: 'lab', token: 'lab' }, 'test, context bare, no token'],
  [{ context: 'bare' }, { endpoints: 'test', token: 'test' }, 'test, context bare, test token'],
  [{ context: 'bare' }, { endpoints: 'lab', token: 'lab' }, 'test, context bare, no token'],
  [{ context: 'test', token: 'lab' }, { endpoints: 'prod' }, 'test, context test, lab token'],

  [{ endpoints: 'test' }, {}, 'test, context none, no token'],
  [{ endpoints: 'test' }, { token: 'test' }, 'test, context none, test token'],
  [{ endpoints: 'test' }, { endpoints: 'test', token: 'test' }, 'test, context none, test token'],
  [{ endpoints: 'test' }, { endpoints: 'lab', token: 'lab' }, 'test, context none, no token'],
  [{ endpoints: 'test' }, { context: 'lab', token: 'lab' }, 'test, context none, no token'],
  [{ endpoints: 'test', token: 'test' }, { endpoints: 'lab', token: 'lab' }, 'test, context none, test token'],

  [{ context: 'test', endpoints: 'test' }, { endpoints: 'lab' }, 'test, context test, test token'],
  [{ context: 'test', endpoints: 'lab' }, {}, '127.0.0.1:1 is not an endpoint '],
])('typed %j, exported %j: %s', async (flags, variables, chosen) => {
  expect(await choose(flags, variables)).toBe(chosen);
});

test('an exported token never reaches another cluster, in any combination of settings', async () => {
  const sources = (name: Name): Source[] => [
    { context: name },
    { endpoints: name },
    { context: name, endpoints: name },
  ];
  for (const flags of sources('test'))
    for (const variables of sources('lab'))
      expect(await choose(flags, { ...variables, token: 'lab' })).toMatch(/^test, .*, (test|no) token$/);
});

test('credentials exported for one node apply to all nodes of a bootstrap', async () => {
  const env = { RAFTCTL_ENDPOINTS: address.lab, RAFTCTL_TOKEN_FILE: 't' };
  const endpoints = [address.lab, address.test];
  const { unused, credentials } = await chooseCluster({ endpoints, isOneCluster: true }, env, files);
  expect([unused, credentials['token-file']]).toEqual([[], 't']);
  expect((await chooseCluster({ endpoints }, env, files)).unused).toEqual(['RAFTCTL_TOKEN_FILE']);
});

describe('a variable', () => {
  test('counts as unset if it is empty', async () => {
    const empty = { RAFTCTL_ENDPOINTS: '', RAFTCTL_CONTEXT: '', RAFTCTL_TOKEN_FILE: '' };
    expect(await chooseCluster({}, empty, files)).toMatchObject({ endpoints: [address.prod], unused: [] });
    expect(isClusterNamed({}, empty)).toBe(false);
    expect(isClusterNamed({}, { RAFTCTL_CONTEXT: 'lab' })).toBe(true);
  });

  test('is named if it is invalid, unless a flag overrides it', async () => {
    const bad = { RAFTCTL_ENDPOINTS: 'nowhere' };
    await expect(chooseCluster({}, bad, files)).rejects.toThrowErrorMatchingSnapshot();
    const gone = { RAFTCTL_CONTEXT: 'gone' };
    await expect(chooseCluster({}, gone, files)).rejects.toThrowErrorMatchingSnapshot();
    expect(await chooseCluster({ context: 'test' }, bad, files)).toMatchObject({ endpoints: [address.test] });
    expect(await chooseCluster({ endpoints: [address.test] }, bad, files)).toMatchObject({ context: undefined });
  });

  test('is reported as unused if it has credentials of another cluster', async () => {
    const env = { RAFTCTL_CONTEXT: 'lab', RAFTCTL_CERT: 'c', RAFTCTL_KEY: 'k', RAFTCTL_TOKEN_FILE: 't' };
    const { unused } = await chooseCluster({ context: 'test' }, env, files);
    expect(unused).toEqual(['RAFTCTL_CERT', 'RAFTCTL_KEY', 'RAFTCTL_TOKEN_FILE']);
  });
});

test('the identity comes from one source: --cert disables an exported token', async () => {
  const { credentials } = await chooseCluster({ cert: 'c', key: 'k' }, { RAFTCTL_TOKEN_FILE: 't' }, files);
  expect(credentials).toMatchObject({ cert: 'c', key: 'k', 'token-file': undefined });
});

describe('plain text', () => {
  const others = { timeout: 1, 'dial-timeout': 1, 'no-discover': false };
  const options = async (flags: Partial<ConnectionFlags>, env: NodeJS.ProcessEnv, tls = 'off') => {
    const file = join(folder, 'plain.yaml');
    writeFileSync(
      file,
      `currentContext: plain\ncontexts: { plain: { endpoints: ['127.0.0.1:1'], tls: { mode: ${tls} } } }`,
    );
    const all = { insecure: false, ...others, ...flags };
    return toClientOptions(all, await chooseCluster(all, env, { own: [file] }));
  };

  test('is used if the context says so, unless a flag or a variable asks for TLS', async () => {
    expect(await options({}, {})).toMatchObject({ insecure: true });
    expect(await options({ 'tls-server-name': 'n1' }, {})).toMatchObject({
      insecure: false,
      tls: { serverName: 'n1' },
    });
    expect(await options({}, { RAFTCTL_TLS_SERVER_NAME: 'n1' })).toMatchObject({ tls: { serverName: 'n1' } });
  });

  test('is used with --insecure, regardless of variables', async () => {
    const plain = await options(
      { insecure: true },
      { RAFTCTL_CACERT: '/nowhere', RAFTCTL_TLS_SERVER_NAME: 'n1' },
      'auto',
    );
    expect(plain).toMatchObject({ insecure: true });
    expect(plain.tls).toBeUndefined();
  });

  test('is refused together with a TLS flag, and if the context requires TLS', async () => {
    await expect(options({ insecure: true, cacert: 'ca' }, {})).rejects.toThrow('--insecure says plain text');
    await expect(options({ insecure: true }, {}, 'required')).rejects.toMatchObject({ code: 'E_TLS_REQUIRED' });
  });
});

test('exported credentials do not go to a cluster that the file in the working directory chose', async () => {
  const withFolder = { ...files, folder: join(folder, '.raftctl.yaml') };
  const env = { RAFTCTL_TOKEN_FILE: tokenOf('prod') };
  const tokenIf = async (content: string, flags = {}) => {
    writeFileSync(withFolder.folder, content);
    const { credentials, unused } = await chooseCluster(flags, env, withFolder);
    return [credentials['token-file'], unused];
  };
  expect(await tokenIf('currentContext: bare')).toEqual([undefined, ['RAFTCTL_TOKEN_FILE']]);
  expect(await tokenIf('currentContext: lab')).toEqual([tokenOf('lab'), ['RAFTCTL_TOKEN_FILE']]);
  expect(await tokenIf('currentContext: lab', { context: 'bare' })).toEqual([tokenOf('prod'), []]);
  expect(await tokenIf('')).toEqual([tokenOf('prod'), []]);
});
