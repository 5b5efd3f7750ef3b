/** Restores a snapshot as `snapshot restore` does, and runs one node in this process, with certificates of its own. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { silentLogger } from '../../base/logger.js';
import { openClient } from '../../client/library/client.js';
import { readRange } from '../../client/store/store-calls.js';
import type { StartCopy } from '../../clusters/copy.js';
import type { Keys } from '../../clusters/keys/keys.js';
import { CertificateAuthority, newClusterId } from '../../credentials/index.js';
import { programVersion } from '../../daemon/daemon-options.js';
import { startDaemon } from '../../daemon/index.js';
import { builtInName } from '../../machine-loader/index.js';
import { applyRestore } from '../../offline/index.js';
import { readRestorable, restoredSha256 } from '../../offline/restored-snapshot.js';
import { planRestore } from '../../planning/recovery/index.js';
import { validFor } from '../certificates/authority-folder.js';

const HOST = '127.0.0.1';

export const startCopy: StartCopy = async (
  path,
  { folder, identity: ageIdentity, stateMachine, timeoutMs, onStep },
) => {
  onStep('restoring it');
  const facts = await readRestorable(path, { identity: ageIdentity });
  stateMachine ??= builtInName(facts.stateMachine);
  await using owner = new AsyncDisposableStack();
  // The plan needs the address. This keeps the port until the node takes it.
  const placeholder = createServer((socket) => socket.destroy())
    .listen(0, HOST)
    .unref();
  await once(placeholder, 'listening');
  owner.defer(() => void placeholder.close());
  const address = `${HOST}:${(placeholder.address() as AddressInfo).port}`;
  const [clusterId, dataDir, now] = [newClusterId(), join(folder, 'data'), new Date()];
  const request = {
    voters: [{ id: 1, address }],
    newCluster: { id: clusterId, name: 'drill' },
    by: '',
    reason: 'drill',
  };
  const plan = planRestore(facts, { ...request, createdAt: now.toISOString() });
  const resultSha256 = await restoredSha256(path, plan, { excerpt: facts.excerpt, identity: ageIdentity });
  await applyRestore(
    { ...plan, resultSha256 },
    { dataDir, file: path, identity: ageIdentity, planId: resultSha256, nodeId: 1, backupDir: undefined },
  );

  onStep('starting a node');
  const validity = validFor(1, now);
  const authority = CertificateAuthority.create({ name: 'drill', ...validity });
  const node = authority.issue({
    name: 'node',
    identity: { kind: 'node', nodeId: 1, clusterId },
    hosts: [HOST],
    ...validity,
  });
  const identity = { kind: 'client', role: 'admin', name: 'drill', clusterId } as const;
  const own = authority.issue({ name: 'drill', identity, hosts: [], ...validity });
  const tls = { ca: join(folder, 'ca.pem'), cert: join(folder, 'node.pem'), key: join(folder, 'node-key.pem') };
  for (const [file, text] of [
    [tls.ca, authority.cert],
    [tls.cert, node.cert],
    [tls.key, node.key],
  ] as const) {
    await writeFile(file, text, { mode: 0o600 });
  }
  await once(placeholder.close(), 'close');
  owner.adopt(await startDaemon({ id: 1, dataDir, listen: address, tls, stateMachine }, silentLogger), (daemon) =>
    daemon.stop(),
  );
  const client = owner.adopt(
    openClient({ endpoints: [address], timeoutMs, tls: { ca: authority.cert, ...own } }),
    (one) => one.close(),
  );
  await client.leader();
  const running = owner.move();
  const range: Keys['range'] = (query, limit) => readRange(client.context, query, limit);
  return {
    server: `raftctl ${programVersion()}`,
    keys: facts.stateMachine === 'kv' ? { range } : undefined,
    keepsRevisions: false,
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
};
