import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { openCluster as openNomad } from '../../../src/clusters/nomad/cluster.js';
import { openCluster as openVault } from '../../../src/clusters/vault/cluster.js';
import { saveSnapshotFile } from '../../../src/operations/backup/save.js';
import { afterThisTest } from '../../clean-up.js';
import { temporaryFolder } from '../../harness/binary.js';
import { entriesOf, tarOf } from './archive-bytes.js';

const archive = gzipSync(await tarOf(entriesOf('state')));

/** Saves from a server that sends `archive` with these headers. Returns the error, if any, and the files that are left. */
async function saveFrom(open: typeof openVault, headers: Record<string, string>) {
  const server = createServer(({ url = '' }, response) => {
    if (url.endsWith('/snapshot')) response.writeHead(200, headers).end(archive);
    else
      response.end(
        /peers|regions/.test(url) ? '["127.0.0.1:4647"]' : '{"sealed":false,"cluster_id":"a","is_self":true}',
      );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const folder = temporaryFolder();
  afterThisTest(() => server[Symbol.asyncDispose]().finally(() => folder.remove()));
  const endpoints = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  using cluster = open({ endpoints, timeoutMs: 10_000, dialTimeoutMs: 10_000, discover: false });
  const download = await cluster.snapshots!.download({ stale: false, reason: '', warn() {} });
  const error = await saveSnapshotFile(join(folder.path, 'backup'), download).then(() => undefined, String);
  return { error, files: readdirSync(folder.path) };
}

test("a backup of Nomad is kept only if it has the hash of the server's Digest header", async () => {
  const digestOf = (bytes: Buffer | string) => ({ digest: `sha-256=${hash('sha256', bytes, 'base64')}` });
  expect(await saveFrom(openNomad, digestOf(archive))).toEqual({ files: ['backup'] });
  expect(await saveFrom(openNomad, digestOf('other'))).toEqual({ error: expect.stringMatching('SHA-256'), files: [] });
});

test('a backup of Vault without its sealed sums is not kept', async () => {
  expect(await saveFrom(openVault, {})).toEqual({ error: expect.stringMatching('lacks SHA256SUMS.sealed'), files: [] });
});
