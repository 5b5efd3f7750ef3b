/** Each command passes its `--identity` down to every place that opens the file. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Encrypter, generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { temporaryFolder } from '../harness/binary.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { runInProcess } from '../harness/in-process-command.js';
import { freePorts } from '../harness/ports.js';
import { allCommands } from './all-commands.js';

const folder = temporaryFolder();
const cluster = new InProcessCluster();
const env: Record<string, string> = {};
const [port] = await freePorts(1);

const raftctl = async (line: string) => (await runInProcess(line.split(' '), folder.path, env))!;

/** `own` is a snapshot of our nodes, and `etcd` one of etcd. The plan comes before its use. */
const lines = [
  'cluster verify --snapshot own',
  'kv get a --snapshot own',
  'kv list --snapshot own',
  'kv usage --snapshot etcd',
  'snapshot decode own',
  'snapshot diff own etcd',
  'snapshot drill own',
  'snapshot export own exported',
  'snapshot inspect etcd',
  'snapshot verify own',
  `snapshot restore plan own --name new --peer 1=127.0.0.1:${port} --out own.json --confirm new`,
  'snapshot restore apply own.json --snapshot own --id 1 --data-dir restored --confirm new',
  `snapshot restore plan etcd --name new --peer 1=127.0.0.1:${port} --out etcd.json --confirm new`,
  'snapshot restore apply etcd.json --snapshot etcd --id 1 --data-dir imported --confirm new',
  `snapshot restore plan etcd --kind etcd --peer a=http://127.0.0.1:${port} -e 127.0.0.1:${port}`,
];

beforeAll(async () => {
  const node = await cluster.startNode(1);
  await cluster.bootstrapOverGrpc([node]);
  env['RAFTCTL_ENDPOINTS'] = node.address;
  for (const line of ['kv put a 1', 'snapshot save own', 'snapshot export own etcd']) await raftctl(line);
  const key = await generateIdentity();
  writeFileSync(join(folder.path, 'key'), key);
  const encrypter = new Encrypter();
  encrypter.addRecipient(await identityToRecipient(key));
  for (const path of [join(folder.path, 'own'), join(folder.path, 'etcd')])
    writeFileSync(path, await encrypter.encrypt(readFileSync(path)));
});

afterAll(async () => {
  await cluster.close();
  folder.remove();
});

test.each(lines.map((line) => [line.replaceAll(String(port), 'PORT'), line]))('%s', async (_, line) => {
  expect(await raftctl(line)).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('is encrypted with age') });
  const { exitCode, stderr } = await raftctl(`${line} --identity key`);
  expect(exitCode, stderr).toBe(0);
});

test('these are all commands with the flag, but for `recover plan`, which reads files as the last one does', async () => {
  const names = [...(await allCommands())].flatMap(([id, { flags }]) =>
    'identity' in flags ? id.replaceAll(':', ' ') : [],
  );
  expect(names.filter((name) => !lines.some((line) => line.startsWith(name)))).toEqual(['recover plan']);
});
