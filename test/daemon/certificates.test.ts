import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ChannelCredentials } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { DATA_FORMAT, features } from '../../src/base/peer-facts.js';
import { viewCluster } from '../../src/client/cluster-view.js';
import { openClient } from '../../src/client/library/client.js';
import { changeMembers } from '../../src/client/member-changes.js';
import type { TlsFiles } from '../../src/daemon/index.js';
import { nodeCertificate, readTlsFiles } from '../../src/daemon/tls-files.js';
import {
  AnnounceRequest,
  ChangeMembersRequest,
  CheckStatus,
  MemberServiceClient,
  MemberServiceService,
} from '../../src/gen/raftctl/v1/member.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { ownConnection, unary } from '../server/control-server.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

let cluster: InProcessCluster;
let folder: string;
let authority: TestAuthority;
let files: TlsFiles;
beforeEach(() => {
  cluster = new InProcessCluster();
  folder = cluster.folder;
  authority = new TestAuthority();
  files = authority.issueNode(join(folder, 'tls'), 1);
});
afterEach(() => cluster.close());

describe('the certificate of a node', () => {
  test('expires with its authority, if that expires first', async () => {
    const lasting = authority.issue(join(folder, 'tls'), { kind: 'node', clusterId: testClusterId, nodeId: 1 }, 365);
    const { endsMs } = nodeCertificate(await readTlsFiles(lasting, 1));
    expect(endsMs).toBe(Date.parse(new X509Certificate(authority.cert).validTo));
  });

  test('matches its hosts on any port, as in TLS', async () => {
    const { names, endsMs, mismatch } = nodeCertificate(await readTlsFiles(files, 1));
    expect(names).toEqual([`URI:spiffe://raftctl/${testClusterId}/node/1`, 'DNS:localhost', 'IP Address:127.0.0.1']);
    expect(endsMs).toBeGreaterThan(Date.now());
    for (const address of ['localhost:7400', '127.0.0.1:7400']) expect(mismatch(address, names)).toBeUndefined();
    for (const address of ['10.0.0.4:7400', 'n4.example:7400', '[::1]:7400']) {
      expect(mismatch(address, names)).toContain("does not match certificate's altnames");
    }
    expect(mismatch('n4.raft.example:7400', ['DNS:*.raft.example'])).toBeUndefined();
    expect(mismatch('[fe80::1]:7400', ['IP Address:FE80:0:0:0:0:0:0:1'])).toBeUndefined();
    expect(mismatch('n4.example:7400', [])).toBeDefined();
  });

  test('covers every address that TLS accepts, even if the announced names lack it', () => {
    const certified = (hosts: string[]) => {
      const { cert } = authority.certify({ kind: 'node', clusterId: testClusterId, nodeId: 1 }, 1, hosts);
      return nodeCertificate({ cert: Buffer.from(cert), authorities: [] });
    };
    const many = certified(Array.from({ length: 100 }, (_, n) => `n${n}.example`));
    expect(many.names).not.toContain('DNS:n99.example');
    expect(many.covers('n99.example:7400')).toBe(true);
    expect(many.covers('n100.example:7400')).toBe(false);
    // Without DNS names, TLS uses the common name.
    expect(certified(['127.0.0.1']).covers('test:7400')).toBe(true);
  });

  test('does not match if its names are malformed', async () => {
    const { mismatch } = nodeCertificate(await readTlsFiles(files, 1));
    expect(mismatch('n4.example:7400', ['DNS:"n4.example'])).toBeDefined();
  });

  test('is renewed if it names the address in the member list, even if it lacks the advertised one', async () => {
    const daemon = await cluster.startNode(1, { tls: files });
    const address = daemon.address.replace('127.0.0.1', 'localhost');
    const admin = authority.certify({ kind: 'client', clusterId: testClusterId, role: 'admin', name: 'ops' });
    const tls = { ca: Buffer.from(authority.cert), cert: Buffer.from(admin.cert), key: Buffer.from(admin.key) };
    const adapter = openClient({ endpoints: [address], tls });
    afterThisTest(() => adapter.close());
    await adapter.bootstrap({
      clusterId: testClusterId,
      name: 'test',
      voters: [{ id: 1, address }],
      learners: [],
    });
    await adapter.kv.put('a', '1');
    const problemWith = async (host: string) => {
      const { cert, key } = authority.certify({ kind: 'node', clusterId: testClusterId, nodeId: 1 }, 1, [host]);
      writeFileSync(files.cert, cert);
      writeFileSync(files.key, key);
      await daemon.reloadCredentials();
      return (await viewCluster(adapter.context)).leader?.credentialsProblem;
    };
    expect(await problemWith('127.0.0.1')).toContain(`does not name ${address}`);
    expect(await problemWith('localhost')).toBeUndefined();
  });

  test('keeps a node out whose certificate is not for the address at which it would be dialled', async () => {
    const { ca } = await readTlsFiles(files, 1);
    const daemon = await cluster.startNode(1, { tls: files });
    const admin = authority.certify({ kind: 'client', clusterId: testClusterId, role: 'admin', name: 'ops' });
    const tls = { ca, cert: Buffer.from(admin.cert), key: Buffer.from(admin.key) };
    const adapter = openClient({ endpoints: [daemon.address], tls });
    const { cert, key } = authority.certify({ kind: 'node', clusterId: testClusterId, nodeId: 4 });
    const shown = ChannelCredentials.createSsl(ca, Buffer.from(key), Buffer.from(cert));
    const members = new MemberServiceClient(daemon.address, shown, ownConnection);
    try {
      await adapter.bootstrap({
        clusterId: testClusterId,
        name: 'test',
        voters: [{ id: 1, address: daemon.address }],
        learners: [],
      });
      await adapter.kv.put('a', '1');
      const announce = (certificateNames: string[]) =>
        unary(
          members,
          MemberServiceService.announce,
          AnnounceRequest.fromPartial({
            member: { instance: 'a'.repeat(32), id: 4, address: '10.0.0.4:7400' },
            abilities: { dataFormat: DATA_FORMAT, features: [...features], certificateNames },
          }),
        );
      const verdict = async () => {
        const wanted = ChangeMembersRequest.fromPartial({ learners: { ids: [4] }, dryRun: true, requestId: 'r' });
        for await (const { plan } of changeMembers(adapter.context, wanted)) {
          const check = plan?.checks.find(({ id }) => id === 'tls-identity');
          return check && `${CheckStatus[check.status]} ${check.message}`;
        }
        return undefined;
      };
      await announce(['DNS:localhost', 'IP Address:127.0.0.1']);
      expect(await verdict()).toBe(
        'FAIL the certificate of n4 is for DNS:localhost, IP Address:127.0.0.1, not for 10.0.0.4:7400',
      );
      await announce(['IP Address:10.0.0.4']);
      expect(await verdict()).toBe('OK 1 certificate compared with the address');
      await expect(announce(Array.from({ length: 300 }, () => 'DNS:a'))).rejects.toThrow(/abilities: must be at most/);
    } finally {
      members.close();
      adapter.close();
    }
  });
});
