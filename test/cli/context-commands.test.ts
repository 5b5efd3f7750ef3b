import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { editConfig, setContext } from '../../src/cli/context/edit.js';
import { listContexts } from '../../src/clusters/choosing/contexts.js';
import { fitSentence } from '../../src/output/table.js';
import { afterThisTest } from '../clean-up.js';
import { TestAuthority } from '../daemon/test-certificates.js';
import { temporaryFolder } from '../harness/binary.js';
import { allCommands } from './all-commands.js';
import { documentOf, runCommand } from './run-command.js';

const commands = await allCommands();
const authority = new TestAuthority();
const secret = 'hunter2-SECRET';

let home: string;
let config: string;
beforeEach(() => {
  const folder = temporaryFolder();
  const cwd = process.cwd();
  home = folder.path;
  config = join(home, '.config/raftctl/config.yaml');
  afterThisTest(() => {
    process.chdir(cwd);
    vi.unstubAllEnvs();
    folder.remove();
  });
  process.chdir(home);
  only({});
});

/** Replaces all exported variables. */
function only(env: Record<string, string>): void {
  vi.unstubAllEnvs();
  for (const [name, value] of Object.entries({ HOME: home, RAFTCTL_CONFIG: config, ...env })) vi.stubEnv(name, value);
}

function raftctl(line: string) {
  const words = line.split(' ');
  const id = words.splice(0, words[0] === 'context' ? 2 : 1).join(':');
  return runCommand(commands.get(id)!, id, words);
}

/** Runs the hint of a refusal in a shell. A narrow terminal breaks its line only where the shell continues it. */
function followHint(refused: Awaited<ReturnType<typeof raftctl>>) {
  const script = `raftctl() { echo "$@"; }; ${fitSentence(documentOf(refused).errors[0]?.hint ?? '', 40, '  ')}`;
  return raftctl(String(spawnSync('bash', ['-c', script], { env: { ...process.env } }).stdout).trim());
}

function write(path: string, content: string | Buffer): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

const saved = async (name: string) => (await listContexts({ own: [config] })).contexts.find((one) => one.name === name);
const text = () => readFileSync(config, 'utf8');

/** Says that it is Vault, Nomad or Consul, denies every other call, and records all requests. */
async function serve(tls?: { cert: Buffer; key: Buffer }) {
  const open: Record<string, unknown> = {
    '/v1/sys/seal-status': { sealed: false, initialized: true, storage_type: 'raft', cluster_id: 'c' },
    '/v1/sys/leader': {},
    '/v1/sys/health': { initialized: true, sealed: false },
    '/v1/status/peers': ['127.0.0.1:1'],
    '/v1/regions': ['eu'],
    '/v1/catalog/datacenters': ['dc1'],
  };
  const requests: (IncomingHttpHeaders & { url: string })[] = [];
  const server = tls ? createSecureServer(tls) : createServer();
  server.on('request', ({ url = '', headers }, response) => {
    requests.push({ ...headers, url });
    const answer = open[url.replace(/\?.*/, '')];
    response.writeHead(answer ? 200 : 403).end(JSON.stringify(answer ?? { errors: ['Permission denied'] }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  afterThisTest(() => void server.close());
  const url = `${tls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, seen: () => JSON.stringify(requests) };
}

describe('context add', () => {
  test('creates a private file and folder, and makes paths absolute', async () => {
    write('t', 'token');
    const { ca } = authority.issue('tls', undefined);
    only({ RAFTCTL_ENDPOINTS: 'https://a:1,unix:sock', RAFTCTL_CACERT: ca, RAFTCTL_TOKEN_FILE: 't' });
    expect(await raftctl('context add a')).toMatchObject({ exitCode: 0, stderr: '' });
    expect(await saved('a')).toMatchObject({
      endpoints: ['https://a:1', `unix:${home}/sock`],
      tls: { ca: join(home, ca) },
      tokenFile: join(home, 't'),
    });
    expect([config, dirname(config)].map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o700]);
    expect(readdirSync(dirname(config))).toEqual(['config.yaml']);
  });

  test.each([
    [{ ETCDCTL_ENDPOINTS: 'a:1', ETCDCTL_USER: `root:${secret}` }, 'passwordFile'],
    [{ ETCDCTL_ENDPOINTS: 'a:1', ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: secret }, 'passwordFile'],
    [{ ETCDCTL_ENDPOINTS: 'a:1', ETCDCTL_AUTH_JWT_TOKEN: secret }, 'tokenFile'],
    [{ VAULT_ADDR: 'https://a:1', VAULT_TOKEN: secret }, 'tokenFile'],
    [{ BAO_ADDR: 'https://a:1', BAO_TOKEN: secret }, 'tokenFile'],
    [{ NOMAD_ADDR: 'https://a:1', NOMAD_TOKEN: secret, NOMAD_HTTP_AUTH: `me:${secret}` }, 'passwordFile'],
    [{ CONSUL_HTTP_ADDR: 'a:1', CONSUL_HTTP_TOKEN: secret }, 'tokenFile'],
  ] as const)('refuses the secret in %o, with a hint that works', async (env, field) => {
    only(env);
    const refused = await raftctl('context add a -v --json');
    expect([refused.exitCode, existsSync(config)]).toEqual([2, false]);
    const added = await followHint(refused);
    expect(added.exitCode).toBe(0);
    expect(readFileSync((await saved('a'))?.[field] ?? '', 'utf8')).toBe(`${secret}\n`);
    expect(JSON.stringify([refused, added, text()])).not.toContain(secret);
  });

  test.each([
    [`--kind etcd --user root:${secret}`, 'give only the name'],
    [`--token-file ${secret}`, 'cannot read the token file'],
    ['--token-file /dev/null', 'not a regular file'],
    ['--user root', '--user needs --kind etcd|nomad|consul'],
    ['--kind etcd --password-file t', '--password-file needs --user'],
    ['--cacert t', 'certificate'],
    ['--insecure --tls-server-name a', '--insecure says plain text'],
  ])('refuses %s', async (flags, cause) => {
    write('t', 'token');
    const { exitCode, stderr } = await raftctl(`context add a -e a:1 ${flags}`);
    expect([exitCode === 0, existsSync(config), stderr]).toEqual([false, false, expect.stringContaining(cause)]);
    expect(stderr).not.toContain(secret);
  });

  test('with endpoints takes the variables only if they name one, and keeps their TLS', async () => {
    const token = write(join(home, '.vault-token'), secret);
    only({ VAULT_ADDR: 'https://a:1' });
    await raftctl('context add same -e a:1,b:1');
    await raftctl('context add plain -e http://a:1 --kind vault');
    const { stderr } = await raftctl('context add other -e c:1 --kind vault');
    const endpoints = ['https://a:1', 'https://b:1'];
    expect(await saved('same')).toMatchObject({ kind: 'vault', endpoints, tokenFile: token });
    for (const name of ['plain', 'other']) expect(await saved(name)).toMatchObject({ tokenFile: undefined });
    expect(stderr).toContain('not saved in the context: VAULT_ADDR');
  });

  test('ignores the current context, and asks which product is meant', async () => {
    write(config, 'currentContext: old\ncontexts: { old: { endpoints: [old:1] } }');
    only({ RAFTCTL_CONTEXT: 'old', NOMAD_ADDR: 'http://n:1', CONSUL_HTTP_ADDR: 'c:1', CONSUL_HTTP_SSL: 'true' });
    expect((await raftctl('context add a')).stderr).toContain('add --kind nomad or --kind consul');
    await raftctl('context add a --kind consul');
    expect(await saved('a')).toMatchObject({ kind: 'consul', endpoints: ['https://c:1'] });
  });

  test.each([{ NOMAD_CAPATH: 'authorities' }, { NOMAD_SKIP_VERIFY: 'true' }])(
    'reaches the cluster alone as with %o, a region and a login',
    async (tls) => {
      const { ca, cert, key } = authority.issue('tls', undefined);
      const server = await serve({ cert: readFileSync(cert), key: readFileSync(key) });
      write('authorities/ca.pem', readFileSync(ca));
      write('password', ' two words \r\n');
      only({ NOMAD_ADDR: server.url, NOMAD_REGION: 'eu', NOMAD_HTTP_AUTH: 'me:x', ...tls });
      await raftctl('context add a --password-file password');
      only({});
      process.chdir('/');
      expect((await raftctl('status --context a')).exitCode).toBe(4);
      expect(server.seen()).toContain(`Basic ${btoa('me: two words ')}`);
      expect(server.seen()).toContain('region=eu');
    },
  );

  test('gives the token of the last login to one cluster only', async () => {
    write(join(home, '.vault-token'), secret);
    only({ VAULT_ADDR: 'https://a:1' });
    expect((await raftctl('context add a')).exitCode).toBe(0);
    expect((await raftctl('context add also-a -e a:1,a:2')).exitCode).toBe(0);
    only({ VAULT_ADDR: 'https://b:1' });
    const refused = await raftctl('context add b --json');
    expect([refused.exitCode, await saved('b')]).toEqual([2, undefined]);
    expect((await followHint(refused)).exitCode).toBe(0);
    expect((await saved('b'))?.tokenFile).toBe(join(home, '.raftctl-b.token'));
  });

  test('replaces a context only if told to, and names the guards that it loses', async () => {
    await raftctl('context add a -e a:1 --protected');
    expect((await raftctl('context add a -e a:1 --protected')).exitCode).toBe(0);
    expect((await raftctl('context add a -e b:1')).exitCode).toBe(10);
    expect(await saved('a')).toMatchObject({ endpoints: ['a:1'], protected: true });
    expect((await raftctl('context add a -e b:1 --overwrite')).stderr).toContain('also had: protected');
    expect(await saved('a')).toMatchObject({ endpoints: ['b:1'], protected: false });
  });
});

describe('an edit', () => {
  const original = `# Our clusters

currentContext: prod # by default
contexts:
    # Paris
    prod:
        endpoints: [a:1, "b:1"] # two of three
        clusterId: 007
    # old: {endpoints: [gone:1]}
    lab:
        # on this machine
        endpoints:
            - c:1
    "7": {endpoints: [d:1]}

# The end
`;

  test.each([
    ['as it is', (clean: string) => clean],
    ['with CRLF and a BOM', (clean: string) => `\ufeff${clean.replaceAll('\n', '\r\n')}`],
    ['with CR', (clean: string) => clean.replaceAll('\n', '\r')],
    ['with markers', (clean: string) => `---\n${clean}`],
  ])('keeps the rest of a file %s', async (_, variant) => {
    write(config, variant(original));
    await raftctl('context add new -e e:1');
    await raftctl('context use 7');
    await raftctl('context remove new');
    expect(text()).toBe(variant(original.replace('prod #', '7 #')));
  });

  test('keeps the comments of a replaced context, and those above a removed one', async () => {
    write(config, original);
    await raftctl('context add prod -e z:1 --overwrite');
    await raftctl('context remove lab');
    expect(text()).toContain('# Paris\n    prod:\n        endpoints: [z:1] # two of three\n    # old: {');
    await raftctl('context remove 7');
    const { stderr } = await raftctl('context remove prod');
    expect(stderr).toContain('prod was the current context; now none is current');
    await raftctl('context add a -e a:1');
    expect(text().match(/# .*/g)?.sort()).toEqual([
      '# Our clusters',
      '# Paris',
      '# The end',
      '# old: {endpoints: [gone:1]}',
    ]);
    expect(await listContexts({ own: [config] })).toMatchObject({ current: undefined, contexts: [{ name: 'a' }] });
  });

  test.each([
    '',
    '# note\n',
    '---\n# note\n',
    'contexts: # note\n',
    '{"contexts": {}} # note',
    '---\n---\ncontexts:\n---\n',
  ])('fills the file %j', async (empty) => {
    write(config, empty);
    await raftctl('context add null -e [::1]:1');
    await raftctl('context use null');
    const contexts = [{ name: 'null', endpoints: ['[::1]:1'] }];
    expect(await listContexts({ own: [config] })).toMatchObject({ current: 'null', contexts });
    expect(text().includes('# note')).toBe(empty.includes('# note'));
  });

  test('writes any path so that it is read back', async () => {
    const unit = fc.constantFrom(...'a #:,[]{}"\'\\\n\r\t-\u00a0\u201c\ufeff');
    const property = fc.asyncProperty(fc.string({ unit }), async (name) => {
      const tokenFile = `/${name}`;
      await editConfig(config, async (document) => setContext(document, 'a', { auth: { tokenFile } }));
      expect(await saved('a')).toMatchObject({ tokenFile });
    });
    await fc.assert(property, { numRuns: 50 });
  });

  test('keeps a symbolic link, and the mode of its target', async () => {
    const target = write(join(home, 'dotfiles/raftctl.yaml'), original);
    chmodSync(target, 0o664);
    mkdirSync(dirname(config), { recursive: true });
    symlinkSync(target, config);
    await raftctl('context use lab');
    expect([lstatSync(config).isSymbolicLink(), statSync(target).mode & 0o777]).toEqual([true, 0o664]);
    expect(text()).toContain('currentContext: lab');
  });

  test('loses no concurrent one', async () => {
    const names = ['a', 'b', 'c', 'd'];
    await Promise.all(names.map((name) => editConfig(config, async (document) => setContext(document, name, {}))));
    expect((await listContexts({ own: [config] })).contexts.map(({ name }) => name).sort()).toEqual(names);
  });

  test.each([
    [Buffer.from(`\ufeff${original}`, 'utf16le'), 'UTF-16'],
    [Buffer.from(original.replace('clusterId', 'ClusterID')), 'line 8: there is no field "ClusterID"'],
    [Buffer.from('contexts: { a: { region: eu } }'), 'region needs the field kind'],
    [Buffer.from(`contexts: { a: { kind: etcd, auth: { user: "a:${secret}" } } }`), 'user must be only a name'],
  ])('leaves an invalid file alone, and names the cause: %#', async (bytes, cause) => {
    write(config, bytes);
    for (const line of ['add x -e a:1', 'use lab', 'remove lab', 'list'])
      expect(await raftctl(`context ${line}`)).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(cause) });
    expect(readFileSync(config)).toEqual(bytes);
  });
});

test('values are read in any letter case', async () => {
  write(config, 'contexts: { a: { kind: Vault, clusterId: 4A5C, tls: { mode: Off }, protected: "TRUE" } }');
  expect(await saved('a')).toMatchObject({ kind: 'vault', clusterId: '4a5c', tls: { mode: 'off' }, protected: true });
});

test("a context of the user hides one of the system's", async () => {
  write(config, 'contexts: { a: { endpoints: [mine:1] } }');
  const system = write('system.yaml', 'currentContext: b\ncontexts: { a: {}, b: {} }');
  const contexts = [{ endpoints: ['mine:1'] }, { name: 'b', file: system }];
  expect(await listContexts({ own: [config, system] })).toMatchObject({ current: 'b', contexts });
});

test.each([
  [{}, '', ''],
  [{ RAFTCTL_CONTEXT: 'a', RAFTCTL_ENDPOINTS: 'a:1', VAULT_ADDR: 'v:1' }, 'b', ''],
  [{ RAFTCTL_CONTEXT: 'b' }, '', 'unset RAFTCTL_CONTEXT'],
  [{ RAFTCTL_ENDPOINTS: 'x:1' }, '', 'unset RAFTCTL_ENDPOINTS'],
  [{ ETCDCTL_ENDPOINTS: 'x:1' }, '', 'unset ETCDCTL_ENDPOINTS'],
  [{ RAFTCTL_TOKEN_FILE: 't' }, '', 'unset RAFTCTL_TOKEN_FILE'],
  [{}, 'b', '.raftctl.yaml overrides context a'],
])('context use warns of what overrides it: %o %s', async (env, ofFolder, warning) => {
  write(config, 'contexts: { a: {}, b: {} }');
  if (ofFolder) write('.raftctl.yaml', `currentContext: ${ofFolder}`);
  only({ ...env, RAFTCTL_CONFIG: '', XDG_CONFIG_HOME: '' });
  const stderr = warning ? expect.stringContaining(warning) : '';
  expect(await raftctl('context use a')).toMatchObject({ exitCode: 0, stderr });
  expect(text()).toContain('currentContext: a');
});

test('a context does not get an exported token, with or without an exported address', async () => {
  const [prod, lab] = [await serve(), await serve()];
  write(config, `contexts: { lab: { kind: vault, endpoints: ["${lab.url}"] } }`);
  for (const address of [{}, { VAULT_ADDR: prod.url }, { VAULT_ADDR: lab.url }]) {
    only({ ...address, VAULT_TOKEN: secret });
    expect((await raftctl('status --context lab')).stderr).toContain('context lab does not ask for it');
  }
  expect(lab.seen()).not.toContain(secret);
});

describe('--all-contexts', () => {
  test.each(['status', 'doctor'])('of %s sends each cluster only the credentials of its context', async (command) => {
    const [own, vault, nomad] = [await serve(), await serve(), await serve()];
    write(join(home, '.vault-token'), secret);
    write(join(dirname(config), 'own.token'), 'own-token');
    write(
      config,
      `contexts:
        own: { kind: consul, endpoints: [${own.url}], auth: { tokenFile: own.token } }
        vault: { kind: vault, endpoints: [${vault.url}] }
        nomad: { kind: nomad, endpoints: [${nomad.url}] }
        broken: { kind: vault, endpoints: [${vault.url}], auth: { tokenFile: missing } }
        empty: {}`,
    );
    only({ NOMAD_TOKEN: secret, CONSUL_HTTP_AUTH: `a:${secret}`, RAFTCTL_TOKEN_FILE: write('t', secret) });
    const { stdout, exitCode } = await raftctl(`${command} --all-contexts --no-headers`);
    const lines = stdout.trimEnd().split('\n');
    expect(lines.map((line) => line.split(/ +/)[2])).toEqual(['denied', 'denied', 'denied', 'error', 'error']);
    expect([exitCode, lines.filter(({ length }) => length > 80)]).toEqual([4, []]);
    expect([own, vault, nomad].map(({ seen }) => seen().includes('own-token'))).toEqual([true, false, false]);
    expect(own.seen() + vault.seen() + nomad.seen()).not.toMatch(/SECRET|Basic/);
  });

  test.each(['--context a', '--kind etcd', '--token-file t', '--cert c --key k', '--insecure', '--node 1', '--watch'])(
    'refuses %s',
    async (flags) => {
      const stderr = expect.stringContaining('cannot also be provided when using --all-contexts');
      expect(await raftctl(`status --all-contexts ${flags}`)).toMatchObject({ exitCode: 2, stderr });
    },
  );
});
