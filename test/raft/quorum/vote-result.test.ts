import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { JointConfig, type VoteResult, type Votes } from '../../../src/raft/quorum.js';
import { anyJoint, anyVoters, anyVotes, majoritiesOf, subsetsOf } from './arbitraries.js';

/** By definition: won if a majority has voted yes, lost if that is no longer possible, and otherwise pending. */
function resultByDefinition(ids: readonly number[], votes: Votes): VoteResult {
  if (ids.length === 0) return 'won';
  const majorities = majoritiesOf(ids);
  if (majorities.some((subset) => subset.every((id) => votes.get(id) === true))) return 'won';
  return majorities.some((subset) => subset.every((id) => votes.get(id) !== false)) ? 'pending' : 'lost';
}

// etcd/raft: TestQuick
test('the result of a vote agrees with brute force', async () => {
  await fc.assert(
    fc.property(anyVoters, anyVotes, (voters, votes) => {
      expect(voters.voteResult(votes)).toBe(resultByDefinition(voters.ids, votes));
    }),
  );
});

// raft-rs, quorum/datadriven_test.rs: test_data_driven_quorum
test('a joint vote is won if both halves win, lost if one does, in either order', async () => {
  await fc.assert(
    fc.property(anyJoint, anyVotes, (joint, votes) => {
      const halves = [joint.incoming, joint.outgoing].map(({ ids }) => resultByDefinition(ids, votes));
      const expected = halves.includes('lost') ? 'lost' : halves.includes('pending') ? 'pending' : 'won';
      expect(joint.voteResult(votes)).toBe(expected);
      expect(new JointConfig(joint.outgoing, joint.incoming).voteResult(votes)).toBe(expected);
    }),
  );
});

test('no two candidates win among the same voters', async () => {
  await fc.assert(
    fc.property(anyJoint, (joint) => {
      fc.pre(joint.ids().length > 0);
      for (const forOne of subsetsOf(joint.ids())) {
        const one: Votes = new Map(joint.ids().map((id) => [id, forOne.includes(id)]));
        const other: Votes = new Map(joint.ids().map((id) => [id, !forOne.includes(id)]));
        expect([joint.voteResult(one), joint.voteResult(other)]).not.toEqual(['won', 'won']);
      }
    }),
    { numRuns: 30 },
  );
});

test('a decision does not change when the missing answers come', async () => {
  await fc.assert(
    fc.property(anyJoint, anyVotes, anyVotes, (joint, early, late) => {
      const before = joint.voteResult(early);
      fc.pre(before !== 'pending');
      expect(joint.voteResult(new Map([...late, ...early]))).toBe(before);
    }),
  );
});
