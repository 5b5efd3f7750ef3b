import { readFileSync } from 'node:fs';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import { expect, test } from 'vitest';
import { viewCluster } from '../../../src/client/cluster-view.js';
import { openClient } from '../../../src/client/library/client.js';
import { createClient } from '../../../src/client/library/index.js';
import { assessNodes } from '../../../src/clusters/raftctl/diagnosis/advice.js';
import { ForwardChannels } from '../../../src/daemon/relay/forward-channels.js';
import { ForwardStream } from '../../../src/daemon/relay/forward-stream.js';
import { CommandKind } from '../../../src/gen/raftctl/v1/proposal.js';
import type { NodeOptions } from '../../../src/library/node/index.js';
import { afterThisTest } from '../../clean-up.js';
import { TestAuthority, testClusterId } from '../../daemon/test-certificates.js';
import { raftctl } from '../../harness/raftctl.js';
import { temporaryFolder } from '../../storage/store-fixture.js';
import { waitUntil } from '../../wait-until.js';
import { nodeOptions, startJournal } from './nodes.js';

const authority = new TestAuthority();
const patient = { timeoutMs: 60_000 };
const secured = (id: number, more: Partial<NodeOptions>) =>
  nodeOptions({ id, tls: authority.issueNode(temporaryFolder(), id), config: {}, ...more });

test('with TLS, the commands of followers are applied once while the leader stops, and all nodes restart', async () => {
  const founder = secured(1, { bootstrap: true });
  const first = await startJournal(founder);
  await first.query();
  const joiners = [2, 3].map((id) => secured(id, { join: [first.address] }));
  const others = await Promise.all(joiners.map(startJournal));
  const home = temporaryFolder();
  const { ca, cert, key } = authority.issue(home, {
    kind: 'client',
    clusterId: testClusterId,
    role: 'admin',
    name: 'a',
  });
  const peers = others.map(({ id, address }) => `--peer ${id}=${address}`).join(' ');
  const flags = `--yes --endpoints ${first.address} --cacert ${ca} --cert ${cert} --key ${key}`;
  const change = await raftctl(`member change --voters 1,2,3 ${peers} ${flags}`.split(' '), home);
  expect(change.exitCode, change.stderr).toBe(0);

  const calls = others.flatMap((node) =>
    Array.from({ length: 4000 }, (_, at) => node.propose(`${node.id}.${at}`, patient)),
  );
  await calls[0];
  await first.stop();
  const lines = (await Promise.all(calls)).toSorted((a, b) => a.revision - b.revision);
  for (const node of others) await expect(node.propose('invalid')).rejects.toMatchObject({ code: 'E_USAGE' });
  await Promise.all(others.map((node) => node.stop()));

  for (const node of await Promise.all([founder, ...joiners].map(startJournal))) {
    expect(await node.query(undefined, patient)).toEqual(lines);
  }
});

test('a node that has started before the first election can be added at once', async () => {
  const first = await startJournal(nodeOptions({ bootstrap: true, config: { tickMs: 50 } }));
  const second = await startJournal(nodeOptions({ id: 2, join: [first.address], config: { tickMs: 50 } }));
  const client = createClient({ endpoints: [first.address] });
  afterThisTest(() => client.close());
  await client.changeMembers({ voters: [1], learners: [2], acceptWarnings: true });
  expect(await second.propose('a', patient)).toMatchObject({ revision: 1 });
});

test('a founder that has lost its directory makes another cluster, which the old members refuse and report', async () => {
  const first = await startJournal(nodeOptions({ bootstrap: true }));
  await first.propose('old');
  const second = await startJournal(nodeOptions({ id: 2, join: [first.address] }));
  const [client, wire] = [createClient({ endpoints: [first.address] }), openClient({ endpoints: [second.address] })];
  afterThisTest(() => Promise.all([client.close(), wire.close()]));
  await client.changeMembers({ voters: [2], learners: [1], acceptWarnings: true });
  await first.stop();

  const wiped = await startJournal(nodeOptions({ bootstrap: true, listen: first.address }));
  await wiped.propose('new');
  expect(await second.query()).toMatchObject([{ text: 'old' }]);
  const { findings } = assessNodes(await viewCluster(wire.context));
  expect(findings.find(({ id }) => id === 'other-cluster')?.next?.join()).toContain('raftctl member replace 1');
});

test("a node that is not a member cannot forward commands, even with a member's instance id", async () => {
  const options = secured(1, { bootstrap: true });
  const node = await startJournal(options);
  await waitUntil(() => node.leader);
  const { instance } = JSON.parse(readFileSync(`${options.dataDir}/identity.json`, 'utf8'));
  const forwardAs = (id: number) => {
    const { ca, key, cert } = authority.issueNode(temporaryFolder(), id);
    const files = { ca: readFileSync(ca), key: readFileSync(key), cert: readFileSync(cert) };
    const tls = { secureContext: createSecureContext(files), checkServerIdentity };
    const stream = new ForwardStream(node.address, new ForwardChannels(() => tls).take(node), instance, () => {});
    const proposal = { kind: CommandKind.MACHINE, payload: Buffer.from(`"from ${id}"`) };
    return new Promise((resolve) => stream.proposeMany([proposal], resolve)).finally(() => stream.leave('done'));
  };
  expect(String(await forwardAs(9))).toContain('only members may forward');
  await forwardAs(1);
  expect(await node.query()).toMatchObject([{ text: 'from 1' }]);
});
