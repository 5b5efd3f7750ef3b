/** A cluster of each kind, with what the tests of slowness do to it. */
import { join } from 'node:path';
import { credentials, makeGenericClientConstructor } from '@grpc/grpc-js';
import type { DoctorData } from '../../src/diagnosis/assess.js';
import { KVService, PutRequest, RangeRequest } from '../../src/gen/etcdserverpb/etcd.js';
import { JOURNAL_FILES } from '../../src/storage/journal/journal.js';
import { afterThisTest } from '../clean-up.js';
import { startEtcd } from '../clusters/etcd/cluster.js';
import type { Servers } from '../clusters/hashicorp/servers.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { SlowLinks } from './faults.js';

export interface Subject {
  /** Names. */
  readonly leader: string;
  readonly followers: readonly string[];
  pidOf(name: string): number;
  /** The files whose writes are flushes. */
  readonly syncFiles?: readonly string[];
  /** Resolves when the write has succeeded or failed. */
  write(): Promise<unknown>;
  /** Runs a command with `--json`, and returns its `data`. */
  run<Data = DoctorData>(...args: string[]): Promise<Data>;
}

export interface StoreSubject extends Subject {
  readonly links: SlowLinks;
  /** Stores 2 MiB, which `readAll` then reads. */
  fill(): Promise<unknown>;
  readAll(): Promise<unknown>;
}

/** etcd's API, which raftctl's own nodes serve too. */
function storeAt(address: string): Pick<StoreSubject, 'write' | 'fill' | 'readAll'> {
  const client = new (makeGenericClientConstructor(KVService, 'KV'))(address, credentials.createInsecure());
  afterThisTest(() => client.close());
  const call = (method: 'put' | 'range', request: object) =>
    new Promise((resolve) => client[method]!(request, { deadline: Date.now() + 10_000 }, resolve));
  const put = (key: string, bytes: number) =>
    call('put', PutRequest.create({ key: Buffer.from(key), value: Buffer.alloc(bytes) }));
  return {
    write: () => put('written', 100),
    fill: () => Promise.all(Array.from({ length: 256 }, (_, at) => put(`/registry/pods/${at}`, 8192))),
    readAll: () =>
      call('range', RangeRequest.create({ key: Buffer.from('/registry/'), rangeEnd: Buffer.from('/registry0') })),
  };
}

export async function etcdSubject(): Promise<StoreSubject> {
  const links = new SlowLinks();
  const etcd = await startEtcd({ peerProxy: links.proxyFor });
  const leader = await etcd.leader();
  return {
    ...storeAt(new URL(etcd.member(leader).clientUrl).host),
    ...{ links, leader, followers: await etcd.followers() },
    pidOf: (name) => etcd.pidOf(name),
    run: async (...args) => JSON.parse((await etcd.raftctl([...args, '--json'])).stdout).data,
  };
}

export async function nodesSubject(): Promise<StoreSubject> {
  const links = new SlowLinks();
  const cluster = await ProcessCluster.prepare({ ids: [1, 2, 3] });
  afterThisTest(() => cluster.close());
  const peers = cluster.ids.map(async (id) => {
    const advertised = `127.0.0.1:${await links.proxyFor(Number(cluster.address(id).split(':')[1]))}`;
    await cluster.startNode(id, ['--advertise', advertised]);
    return ['--peer', `${id}=${advertised}`];
  });
  await cluster.succeed(['cluster', 'bootstrap', ...(await Promise.all(peers)).flat()]);
  await cluster.succeed(['wait', 'healthy', '--timeout', '30s']);
  await cluster.succeed(['leader', 'transfer', '1']);
  return {
    ...storeAt(cluster.address(1)),
    ...{ links, leader: 'n1', followers: ['n2', 'n3'] },
    syncFiles: cluster.ids.flatMap((id) => JOURNAL_FILES.map((file) => join(cluster.dataDir(id), file))),
    pidOf: (name) => cluster.node(Number(name.slice(1))).pid,
    run: async (...args) => JSON.parse((await cluster.run(args)).stdout).data,
  };
}

export async function serversSubject(servers: Servers): Promise<Subject> {
  const leader = await servers.leader();
  return {
    ...{ leader, followers: await servers.followers() },
    pidOf: (name) => servers.pidOf(name),
    write: () => servers.write(leader).catch(() => {}),
    run: async (...args) =>
      JSON.parse((await servers.raftctl([...args, '--json', '-e', servers.endpoints])).stdout).data,
  };
}

/** The findings of `doctor` about speed, with the names of their members. */
export function slownessIn({ findings, vitals = [] }: DoctorData): { id: string; names: string[] }[] {
  return findings
    .filter(({ id }) => /^(?:slow-|heavy-)/.test(id))
    .map(({ id, nodes }) => ({ id, names: vitals.flatMap(({ node, name }) => (nodes.includes(node) ? name : [])) }));
}
