import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { newToken, tokenLine } from '../../src/credentials/token.js';
import { openStore } from '../../src/storage/index.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { raftctl } from '../harness/raftctl.js';

describe('node 3 is stopped, and the others go on under TLS', () => {
  const ids = [1, 2, 3];
  let cluster: InProcessCluster;
  const path = (name: string) => join(cluster.folder, name);
  const run = (command: string) => raftctl([...command.split(' '), '--json'], cluster.folder);
  const succeed = async (command: string) => (await run(command)).data;

  beforeAll(async () => {
    cluster = await InProcessCluster.prepare({ ids });
    const nodes = ids.map((id) => `--node ${id}=127.0.0.1`).join(' ');
    for (const dir of ['own', 'other']) await succeed(`certs create --dir ${dir} --client admin:ops ${nodes}`);
    const [token, ca] = [newToken(), path('own/ca.pem')];
    const all = { endpoints: ids.map((id) => cluster.address(id)), tls: { ca }, auth: { tokenFile: path('token') } };
    mkdirSync(path('raftctl'));
    const files = {
      token,
      tokens: tokenLine('admin', 'admin', token),
      'raftctl/config.yaml': JSON.stringify({ contexts: { all } }),
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(path(name), text, { mode: 0o600 });
    for (const id of ids) {
      const tls = { ca, cert: path(`own/node-${id}.pem`), key: path(`own/node-${id}-key.pem`) };
      await cluster.startNode(id, { tls, clientTokens: path('tokens') });
    }
    const peers = ids.map((id) => `--peer ${id}=${cluster.address(id)}`).join(' ');
    await succeed(`cluster bootstrap --name prod ${peers} --context all`);
    await succeed('wait healthy --context all');
    await succeed('snapshot save old.snap --context all');
    await cluster.stop(2, 3);
    // Without a token file, a node demands a certificate in the handshake.
    await cluster.startNode(2, { tls: { ca, cert: path('own/node-2.pem'), key: path('own/node-2-key.pem') } });
    await succeed('wait leader --context all --cert own/ops.pem --key own/ops-key.pem');
    await succeed('recover collect --data-dir node-3 --out n3.json');
  });
  afterAll(() => cluster.close());

  const plan = 'recover plan n3.json --lost 1,2 --dry-run';
  const untrusted = '--cacert own/ca.pem --cert other/ops.pem --key other/ops-key.pem';
  const unidentified = () => ({
    message: 'cluster prod may still be running',
    facts: [1, 2].map((id) => expect.stringContaining(cluster.address(id))),
  });

  test.each([
    plan,
    `${plan} --cacert own/ca.pem`,
    `${plan} ${untrusted}`,
    // Node 1 would accept the token, but must not get it.
    `${plan} --context all`,
    `snapshot restore plan old.snap --same-cluster --dry-run ${untrusted}`,
  ])('`%s` is refused, because the nodes reject it', async (command) => {
    expect((await run(command)).json).toMatchObject({ exitCode: 9, errors: [unidentified()] });
  });

  test('an error names the current context, if typed endpoints have switched it off', async () => {
    writeFileSync(path('.raftctl.yaml'), 'currentContext: all', { mode: 0o600 });
    onTestFinished(() => rmSync(path('.raftctl.yaml')));
    const { json } = await run(`status -e ${cluster.address(1)}`);
    expect(json.errors).toMatchObject([{ facts: [expect.stringContaining('add --context all')] }]);
  });

  test('a running leader cannot be accepted as a risk', async () => {
    const { json } = await run(
      `${plan} --context all --cert own/ops.pem --key own/ops-key.pem --accept-risk unidentified-node`,
    );
    expect(json.errors).toMatchObject([{ message: expect.stringContaining('leads it') }]);
  });

  test('the plan records the accepted risk', async () => {
    expect(await succeed(`${plan} --accept-risk unidentified-node`)).toMatchObject({
      acceptedRisks: ['unidentified-node'],
    });
  });

  test('`recover plan` and `node unfence` go on with warnings if the risk is accepted', async () => {
    const store = await openStore({ dataDir: cluster.dataDir(3), nodeId: 3, stateMachine: 'kv', logger: silentLogger });
    await store.noteFindings({ supersededBy: 99 });
    await store.close();
    const unfence = 'node unfence --data-dir node-3 --confirm prod';
    expect((await run(unfence)).json.errors).toMatchObject([unidentified()]);
    for (const command of [plan, unfence]) {
      const { json } = await run(`${command} --accept-risk unidentified-node`);
      expect(json).toMatchObject({ exitCode: 0, warnings: [{ code: 'W_STILL_RUNNING' }, { code: 'W_STILL_RUNNING' }] });
    }
  });
});
