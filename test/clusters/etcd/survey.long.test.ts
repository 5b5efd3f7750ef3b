import { expect, test } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import type { EtcdOptions } from '../../../src/clusters/etcd/channel.js';
import { survey } from '../../../src/clusters/etcd/survey.js';
import { MemberListResponse, StatusResponse } from '../../../src/gen/wide/etcdserverpb/etcd.js';

const members = ['1', '2'].map((ID) => ({ ID, name: `m${ID}`, clientURLs: [`http://m${ID}`] }));

/** The URL of each member, if the endpoint is a tunnel to member 1. @param appliedAt the index in the next answer */
async function urlsThroughTunnel(appliedAt: (url: string) => number) {
  const ask = async (url: string, { path }: { path: string }) => {
    if (path.endsWith('MemberList')) return MemberListResponse.fromPartial({ members }) as never;
    const header = { clusterId: '7', memberId: url === 'http://m2' ? '2' : '1' };
    return StatusResponse.fromPartial({
      header,
      leader: '2',
      raftTerm: 2n,
      raftAppliedIndex: BigInt(appliedAt(url)),
    }) as never;
  };
  const options = { endpoints: ['http://tunnel'], discover: true } as Partial<EtcdOptions> as EtcdOptions;
  return (await survey(ask, options)).members.map(({ url }) => url);
}

test('the advertised URLs of a busy cluster are used', async () => {
  let applied = 0;
  expect(await urlsThroughTunnel(() => applied++)).toEqual(['http://m1', 'http://m2']);
});

test.each([5, 5000])('a local cluster with the same ids, at index %i, is not used', async (local) => {
  const urls = await urlsThroughTunnel((url) => (url === 'http://tunnel' ? 100 : local));
  expect(urls).toEqual(['http://tunnel', undefined]);
});

test('a failed login explains more than an endpoint that is down', async () => {
  const ask = (url: string) =>
    Promise.reject(new RaftctlError(url === 'http://m1' ? 'E_CONN_REFUSED' : 'E_NO_QUORUM', url, { retryable: true }));
  const options = { endpoints: ['http://m1', 'http://m2'] } as Partial<EtcdOptions> as EtcdOptions;
  await expect(survey(ask, options)).rejects.toMatchObject({ code: 'E_NO_QUORUM' });
});
