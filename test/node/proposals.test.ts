import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import type { OutcomeListener } from '../../src/node/api.js';
import type { QueuedProposal } from '../../src/node/loop/inbox.js';
import { PendingProposals } from '../../src/node/loop/proposals.js';

const answer = (index: number) => ({ index, term: 1, result: new Uint8Array(0), duplicate: false });

const queued = (onOutcome: OutcomeListener = () => {}, position = 0): QueuedProposal => ({
  kind: CommandKind.RAW,
  payload: new Uint8Array(0),
  onOutcome,
  position,
  startedMs: 5,
});

describe('proposals that wait for their entry', () => {
  it('are answered by the id in the entry’s context, in whatever order entries come', () => {
    const pending = new PendingProposals(1, 7);
    const told: [number, unknown][] = [];
    const onOutcome: OutcomeListener = (outcome, position) => told.push([position, outcome]);
    const first = pending.add([queued(onOutcome, 0)]);
    const second = pending.add([queued(onOutcome, 1)]);
    expect(pending.resolve(second, answer(11)), 'when it was begun').toBe(5);
    expect(pending.resolve(first, answer(12))).toBe(5);
    expect(pending.resolve(first, answer(13)), 'a second time').toBeUndefined();
    expect(told).toEqual([
      [1, answer(11)],
      [0, answer(12)],
    ]);
  });

  it('each get their own outcome if they share an entry', () => {
    const pending = new PendingProposals(1, 7);
    const told: string[] = [];
    const by = (name: string, position: number) =>
      queued((outcome, at) => told.push(`${name}${at} ${'index' in outcome && outcome.index}`), position);
    const context = pending.add([by('a', 4), by('b', 0), by('a', 5)]);
    pending.resolveEach(context, (at) => answer(20 + at));
    expect(told).toEqual(['a4 20', 'b0 21', 'a5 22']);
  });

  it('ignore entries of other nodes, and of earlier runs of this node', () => {
    const mine = new PendingProposals(1, 7);
    const context = mine.add([queued()]);
    for (const other of [new PendingProposals(2, 7), new PendingProposals(1, 8)]) {
      expect(mine.resolve(other.add([queued()]), answer(1))).toBeUndefined();
    }
    expect(mine.resolve(new Uint8Array(0), answer(1))).toBeUndefined();
    expect(mine.resolve(context, answer(1)), 'it waits as before').toBe(5);
  });

  it('end with the reason when the leadership is lost', () => {
    const pending = new PendingProposals(1, 7);
    const told: unknown[] = [];
    const context = pending.add([queued((outcome) => told.push(outcome))]);
    const reason = new RaftctlError('E_OUTCOME_UNKNOWN', 'the leader changed');
    pending.failAll(reason);
    expect(pending.resolve(context, answer(1)), 'its entry comes by later').toBeUndefined();
    expect(told).toEqual([reason]);
  });

  it('know their own contexts for all node ids', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }), fc.nat(), (nodeId, nonce) => {
        const pending = new PendingProposals(nodeId, nonce);
        const contexts = [pending.add([queued()]), pending.add([queued()])];
        expect(contexts.map((context) => pending.resolve(context, answer(1)))).toEqual([5, 5]);
      }),
    );
  });
});
