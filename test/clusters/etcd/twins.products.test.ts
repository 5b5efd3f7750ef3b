import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { afterThisTest } from '../../clean-up.js';
import { ProcessCluster } from '../../harness/process-cluster.js';
import { describeWith } from '../describe-with.js';
import { startEtcd } from './cluster.js';
import { Requests } from './twins/requests.js';
import { Twin } from './twins/twin.js';
import { Twins } from './twins/twins.js';

// `npm run twins` sets these. `SEEDS=7 npm run twins` repeats one seed.
const { SEEDS = '1', REQUESTS = '1500' } = process.env;
const [first = 1, last = first] = SEEDS.split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, at) => first + at);

async function etcdTwin(flags: readonly string[] = []): Promise<Twin> {
  const etcd = await startEtcd({ members: 1, flags });
  return new Twin([new URL(etcd.member('infra1').clientUrl).host], true);
}

async function raftctlTwin(): Promise<Twin> {
  const ids = [1, 2, 3];
  const cluster = await ProcessCluster.start({ ids, voters: ids });
  afterThisTest(() => cluster.close());
  return new Twin(ids.map((id) => cluster.address(id)));
}

async function compareWithEtcd(other: Promise<Twin>, seed: number, count: number): Promise<string[]> {
  const minor = Number(/Version: 3\.(\d+)/.exec(execFileSync('etcd', ['--version'], { encoding: 'utf8' }))?.[1]);
  const twins = new Twins(...(await Promise.all([etcdTwin(), other])), new Requests(seed, minor));
  await twins.run(count);
  return [...twins.seen];
}

describeWith('etcd', 'the same random requests', () => {
  test('get the same answers from two etcd', async () => {
    await compareWithEtcd(etcdTwin(), first, Number(REQUESTS) / 5);
  });

  test('expose an etcd that allows one more operation in a transaction', async () => {
    await expect(compareWithEtcd(etcdTwin(['--max-txn-ops=129']), 1, 5000)).rejects.toThrow(/^request \d+.*: Txn/);
  });

  test.each(seeds)(
    'get the same answers from etcd and from raftctl, with the seed %i',
    { timeout: 600_000 },
    async (seed) => {
      const seen = (await compareWithEtcd(raftctlTwin(), seed, Number(REQUESTS))).join('\n');
      const refusals = ['been compacted', 'future', 'duplicate', 'too many', 'lease not found', 'already exists'];
      for (const outcome of ['Txn', 'Compact', 'LeaseRevoke', 'events', ...refusals]) expect(seen).toContain(outcome);
    },
  );
});
