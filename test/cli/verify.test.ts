import { describe, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { collectHashes, toVerifyData, verifyError, verifyText } from '../../src/cli/health/verify.js';
import { toObservation } from '../../src/clusters/raftctl/diagnosis/observation.js';
import { toHash } from '../../src/clusters/raftctl/state-hashes.js';
import type { StateHash } from '../../src/clusters/upkeep.js';
import { GetStateHashResponse, StateHashPhase } from '../../src/gen/raftctl/v1/cluster.js';
import { Member } from '../../src/gen/raftctl/v1/member.js';
import { steady } from './views.js';

const done = (hash: string) => ({ hash, records: 3, bytes: 2048 });
const waiting = GetStateHashResponse.fromPartial({ nodeId: 3, phase: StateHashPhase.WAITING, appliedIndex: 40 });
const away = new RaftctlError('E_CONN_REFUSED', '10.0.0.3:7400 refused the connection');
const compare = (leader: number, ...answers: (StateHash | { skipped: string } | RaftctlError)[]) =>
  toVerifyData({ point: 50n, unit: 'index' }, leader, new Map(answers.map((answer, at) => [at + 1, answer])));

test('a member with an empty data directory is skipped, because it would never reach the index', async () => {
  const view = steady();
  const nodes = view.nodes.map((node) => ({ ...node, member: Member.create(node) }));
  const strangers = [{ id: 3, address: nodes[2]!.address, clusterId: '', incarnation: 0, hasLeader: false }];
  const hashing = { hashOf: async () => done('ab') };
  const answers = await collectHashes(hashing, toObservation({ ...view, nodes, strangers }), 1000);
  expect(answers.get(2)).toMatchObject({ hash: 'ab' });
  expect(answers.get(3)).toMatchSnapshot();
});

describe('comparing the states of nodes', () => {
  test('succeeds if all hashes are equal', async () => {
    const data = compare(1, done('aa'), done('aa'), done('aa'));
    expect(verifyError(data)).toBeUndefined();
    expect(await verifyText(data, { headers: true, width: undefined })).toMatchSnapshot();
  });

  test('names the one that differs, though another was not compared', () => {
    const data = compare(2, done('aa'), done('bb'), away, done('aa'));
    expect(data.nodes.map(({ ok }) => ok)).toEqual([true, false, null, true]);
    expect(verifyError(data)).toMatchSnapshot({ code: 'E_DIVERGED', exitCode: 14 });
  });

  test('does not compare hashes of histories that were compacted differently', () => {
    const hashed = (hash: string, start: number) => ({ hash, compactedTo: BigInt(start) });
    const data = compare(1, hashed('aa', 40), hashed('bb', 30), hashed('bb', 30));
    expect(data.nodes.map(({ ok }) => ok)).toEqual([null, true, true]);
  });

  test('fits 80 columns', async () => {
    const text = await verifyText(compare(1, done('a'.repeat(64))), { headers: true, width: 80 });
    expect(text).not.toMatch(/.{81}/);
  });

  test('lets the leader break a tie', () => {
    expect(compare(2, done('aa'), done('bb')).nodes.map(({ ok }) => ok)).toEqual([false, true]);
  });

  test('does not let a leader that lacks writes break a tie', () => {
    const short = { hash: 'ends before this revision', lacksWrites: true };
    expect(compare(2, done('aa'), short).nodes.map(({ ok }) => ok)).toEqual([true, false]);
  });

  test('says which node was not compared, and why', () => {
    for (const [answer, reason] of [
      [toHash(waiting, 50), 'has applied up to 40, not to 50 yet'],
      [away, '10.0.0.3:7400 refused the connection'],
    ] as const) {
      const data = compare(1, done('aa'), done('aa'), answer);
      expect(data.nodes[2]).toMatchObject({ hash: null, ok: null, skippedReason: reason });
      expect(verifyError(data)).toMatchObject({ code: 'E_PARTIAL', exitCode: 12 });
    }
  });
});
