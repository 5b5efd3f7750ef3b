import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { NO_LIMIT } from '../../../src/raft/counts.js';
import { type GroupAckedIndexer, JointConfig, MajorityConfig, type VoteResult } from '../../../src/raft/quorum.js';

/*
 * Enumerates every configuration of up to seven nodes. A set is a bit mask, with bit i for node i + 1. By definition,
 * an entry is committed if more than half of each half has it.
 */

const NODES = 7;
const ALL = 2 ** NODES - 1;
const sizes = Uint8Array.from({ length: ALL + 1 }, (_, set) => set.toString(2).replaceAll('0', '').length);
const sizeOf = (set: number) => sizes[set] as number;
const idsOf = (set: number) => Array.from({ length: NODES }, (_, at) => at + 1).filter((id) => set & (1 << (id - 1)));
const configOf = (incoming: number, outgoing: number) =>
  new JointConfig(new MajorityConfig(idsOf(incoming)), new MajorityConfig(idsOf(outgoing)));

/** Whether these nodes decide for both halves; a half without voters agrees to everything. */
const decides = (incoming: number, outgoing: number, nodes: number) =>
  (incoming === 0 || 2 * sizeOf(incoming & nodes) > sizeOf(incoming)) &&
  (outgoing === 0 || 2 * sizeOf(outgoing & nodes) > sizeOf(outgoing));

/** Acknowledged indexes and groups that a test sets, node by node. */
class Acked implements GroupAckedIndexer {
  readonly indexes = new Array<number>(NODES).fill(0);
  readonly groups = new Array<number>(NODES).fill(0);

  /** A node without entries has no acknowledged index. */
  ackedIndex(id: number): number | undefined {
    return this.indexes[id - 1] || undefined;
  }

  commitGroup(id: number): number {
    return this.groups[id - 1] as number;
  }

  /** The subset of `nodes` that has the entry at `index`. */
  having(index: number, nodes: number): number {
    let set = 0;
    for (let at = 0; at < NODES; at++) if ((this.indexes[at] as number) >= index) set |= 1 << at;
    return set & nodes;
  }
}

/**
 * Calls `visit` once for each ordering of the indexes of `count` nodes, including ties. Indexes are 0, 1, 2, …, without
 * a gap.
 */
function everyOrder(count: number, acked: Acked, visit: (highest: number) => void): void {
  const used = new Array<number>(count).fill(0);
  const place = (at: number, distinct: number) => {
    if (at === count) {
      for (let level = 0; level < distinct; level++) if (used[level] === 0) return;
      visit(distinct - 1);
      return;
    }
    for (let level = 0; level < count; level++) {
      acked.indexes[at] = level;
      used[level] = (used[level] as number) + 1;
      place(at + 1, Math.max(distinct, level + 1));
      used[level] = (used[level] as number) - 1;
    }
  };
  place(0, 0);
  acked.indexes.fill(0);
}

/**
 * The shapes of a configuration: nodes of the incoming half alone, of both, of the outgoing one alone. Names of nodes
 * do not matter.
 */
function everyShape(visit: (incoming: number, outgoing: number, count: number) => void): number {
  let shapes = 0;
  for (let count = 0; count <= NODES; count++) {
    for (let first = 0; first <= count; first++) {
      for (let both = 0; first + both <= count; both++) {
        const all = 2 ** count - 1;
        visit(2 ** (first + both) - 1, all & ~(2 ** first - 1), count);
        shapes++;
      }
    }
  }
  return shapes;
}

describe('the committed index of every configuration of up to seven nodes', () => {
  // etcd/raft: TestQuick
  test('is the highest that both halves have, for every ordering of the logs', () => {
    const acked = new Acked();
    let compared = 0;
    const shapes = everyShape((incoming, outgoing, count) => {
      const config = configOf(incoming, outgoing);
      everyOrder(count, acked, (highest) => {
        const has = (index: number) => decides(incoming, outgoing, acked.having(index, ALL));
        let expected = count === 0 ? NO_LIMIT : highest;
        while (count > 0 && expected > 0 && !has(expected)) expected--;
        const index = config.committedIndex(acked);
        if (index !== expected) expect({ config: String(config), acked: [...acked.indexes], index }).toBe(expected);
        compared++;
      });
    });
    expect([shapes, compared]).toEqual([120, 1_846_310]);
  });

  test('covers an entry if a quorum has it, for any node ids', () => {
    const acked = new Acked();
    let compared = 0;
    for (let incoming = 1; incoming <= ALL; incoming++) {
      for (let outgoing = 0; outgoing <= ALL; outgoing++) {
        const config = configOf(incoming, outgoing);
        for (let having = 0; having <= ALL; having++) {
          for (let at = 0; at < NODES; at++) acked.indexes[at] = having & (1 << at) ? 9 : 0;
          const expected = decides(incoming, outgoing, having) ? 9 : 0;
          if (config.committedIndex(acked) !== expected) expect([String(config), idsOf(having)]).toBe(expected);
          compared++;
        }
      }
    }
    expect(compared).toBe(127 * 128 * 128);
  });
});

describe('the vote of every configuration of up to seven nodes', () => {
  // etcd/raft: TestQuick
  test('is won, lost or pending as defined, for all votes', () => {
    let compared = 0;
    const shapes = everyShape((incoming, outgoing, count) => {
      const config = configOf(incoming, outgoing);
      for (let yes = 0; yes < 2 ** count; yes++) {
        for (let no = 0; no < 2 ** count; no++) {
          if (yes & no) continue;
          const votes = new Map([
            ...idsOf(yes).map((id) => [id, true] as const),
            ...idsOf(no).map((id) => [id, false] as const),
          ]);
          let expected: VoteResult = 'pending';
          if (decides(incoming, outgoing, yes)) expected = 'won';
          else if (!decides(incoming, outgoing, ALL & ~no)) expected = 'lost';
          if (config.voteResult(votes) !== expected) expect([String(config), [...votes]]).toBe(expected);
          compared++;
        }
      }
    });
    expect([shapes, compared]).toEqual([120, 105_796]);
  });
});

/** Calls `visit` for each grouping of `count` nodes, ignoring group ids. A node may have no group. */
function everyGrouping(count: number, acked: Acked, visit: () => void): void {
  const place = (at: number, groups: number) => {
    if (at === count) {
      visit();
      return;
    }
    for (let group = 0; group <= groups + 1; group++) {
      acked.groups[at] = group;
      place(at + 1, Math.max(groups, group));
    }
  };
  place(0, 0);
  acked.groups.fill(0);
}

/**
 * By definition: the highest index that a majority and two groups have. For fewer groups, see `groupCommittedIndex`.
 */
function groupCommitted(voters: number, acked: Acked): { index: number; usedGroupCommit: boolean } {
  if (voters === 0) return { index: NO_LIMIT, usedGroupCommit: true };
  const ids = idsOf(voters);
  const groupsOf = (set: number) =>
    new Set(
      idsOf(set)
        .map((id) => acked.commitGroup(id))
        .filter((group) => group > 0),
    );
  const usedGroupCommit = groupsOf(voters).size >= 2;
  const everyoneHasGroup = ids.every((id) => acked.commitGroup(id) > 0);
  let index = NODES;
  for (; index > 0; index--) {
    const having = acked.having(index, voters);
    if (!decides(voters, 0, having)) continue;
    if (usedGroupCommit ? groupsOf(having).size >= 2 : everyoneHasGroup || having === voters) break;
  }
  return { index, usedGroupCommit };
}

describe('the committed index with commit groups', () => {
  test('of every majority of up to seven nodes, in every grouping, whatever order their logs are in', () => {
    const acked = new Acked();
    let compared = 0;
    for (let count = 0; count <= NODES; count++) {
      // Each node has the index of the previous one, or one less. With all groupings, this covers every ordering.
      for (let steps = 0; steps < 2 ** Math.max(0, count - 1); steps++) {
        let index = sizeOf(steps);
        // The ids are out of order, so that the code cannot rely on their order.
        const nameAt = (at: number) => (at % 2 === 0 ? at / 2 : count - (at + 1) / 2);
        for (let at = 0; at < count; at++) {
          acked.indexes[nameAt(at)] = index;
          if (steps & (1 << at)) index--;
        }
        const voters = 2 ** count - 1;
        const config = new MajorityConfig(idsOf(voters));
        everyGrouping(count, acked, () => {
          const actual = config.groupCommittedIndex(acked);
          const expected = groupCommitted(voters, acked);
          if (actual.index !== expected.index || actual.usedGroupCommit !== expected.usedGroupCommit) {
            expect({ indexes: [...acked.indexes], groups: [...acked.groups], actual }).toEqual(expected);
          }
          compared++;
        });
      }
      acked.indexes.fill(0);
    }
    expect(compared).toBe(296_761);
  });

  test('of every joint configuration of up to four nodes: the lower of both halves, used if both used it', () => {
    const acked = new Acked();
    let compared = 0;
    everyShape((incoming, outgoing, count) => {
      if (count > 4) return;
      const config = configOf(incoming, outgoing);
      everyOrder(count, acked, () => {
        everyGrouping(count, acked, () => {
          const halves = [groupCommitted(incoming, acked), groupCommitted(outgoing, acked)];
          const expected = {
            index: Math.min(...halves.map(({ index }) => index)),
            usedGroupCommit: halves.every(({ usedGroupCommit }) => usedGroupCommit),
          };
          const actual = config.groupCommittedIndex(acked);
          if (actual.index !== expected.index || actual.usedGroupCommit !== expected.usedGroupCommit) {
            expect({ config: String(config), indexes: [...acked.indexes], groups: [...acked.groups], actual }).toEqual(
              expected,
            );
          }
          compared++;
        });
      });
    });
    expect(compared).toBe(60_547);
  });

  test('of joint configurations of up to seven nodes, drawn at random', async () => {
    const half = fc.integer({ min: 0, max: ALL });
    const known = fc.array(fc.tuple(fc.nat(NODES), fc.nat(3)), { minLength: NODES, maxLength: NODES });
    await fc.assert(
      fc.property(half, half, known, (incoming, outgoing, nodes) => {
        const acked = new Acked();
        nodes.forEach(([index, group], at) => {
          acked.indexes[at] = index;
          acked.groups[at] = group;
        });
        const halves = [groupCommitted(incoming, acked), groupCommitted(outgoing, acked)];
        expect(configOf(incoming, outgoing).groupCommittedIndex(acked)).toEqual({
          index: Math.min(...halves.map(({ index }) => index)),
          usedGroupCommit: halves.every(({ usedGroupCommit }) => usedGroupCommit),
        });
      }),
      { numRuns: 5000 },
    );
  });
});
