import { beforeEach, describe, expect, it } from 'vitest';
import { SESSION_RESULTS_MAX } from '../../src/base/limits.js';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { KvCommand, KvResult } from '../../src/gen/raftctl/v1/kv.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { KvMachine } from '../../src/kv/machine/index.js';
import { encodeCommands } from '../../src/node/loop/proposals.js';
import { KeyspacePrefix } from '../../src/node/state/keyspace.js';
import { ReplicatedState } from '../../src/node/state/replicated-state.js';
import type { SessionOutcome } from '../../src/node/state/sessions.js';
import { MemoryKeyspace } from '../state-machine/memory-keyspace.js';
import { applyWhole } from './whole-entry.js';

const large = JSON.stringify('x'.repeat(400 * 1024));
let keyspace: MemoryKeyspace;
let index = 0;

const put = command({ $case: 'put', value: { key: 'a', value: large, omitPrev: true } });
/** Changes nothing, and returns the whole old value. */
const failing = command({
  $case: 'compareAndSet',
  value: { key: 'a', expect: { condition: { $case: 'version', value: 99 } }, value: '1' },
});

beforeEach(() => {
  keyspace = new MemoryKeyspace();
  index = 0;
  propose([put]);
});

function command(op: KvCommand['op']): Uint8Array {
  return KvCommand.encode({ op }).finish();
}

/** An entry of these payloads, of one session if it has a first sequence. */
function propose(payloads: readonly Uint8Array[], first?: number): readonly SessionOutcome[] {
  const data = encodeCommands(
    payloads.map((payload, at) => ({
      kind: CommandKind.MACHINE,
      payload,
      session: first === undefined ? undefined : { clientId: 'c', sequence: first + at, lowestPending: 1 },
    })),
  );
  const at = { index: ++index, term: 1, configIndex: 1, confState: ConfState.create() };
  return applyWhole(new ReplicatedState(new KvMachine(), 10), keyspace, at, data).outcomes;
}

const resultOf = (outcome: SessionOutcome | undefined) =>
  KvResult.decode(outcome !== undefined && 'result' in outcome ? outcome.result : new Uint8Array());
const sessionBytes = () =>
  Array.from(
    keyspace.range({ start: Uint8Array.of(KeyspacePrefix.sessions), end: Uint8Array.of(KeyspacePrefix.sessions + 1) }),
    ({ value }) => value.length,
  ).reduce((sum, length) => sum + length, 0);

describe('a small proposal that asks for a large value', () => {
  it('gets the value, but its retry gets only the outcome', () => {
    const prev = { key: 'a', value: large, version: 2, modifiedIndex: 1 };
    expect(resultOf(propose([failing], 1)[0])).toEqual({ applied: false, version: 2, prev });
    const [again] = propose([failing], 1);
    expect(again).toMatchObject({ index: 2, duplicate: true });
    expect(resultOf(again)).toEqual({ applied: false, version: 2, prev: { ...prev, value: '', valueOmitted: true } });
    expect(sessionBytes()).toBeLessThan(200);
  });

  it.each([
    ['of one session', 1],
    ['of nobody', undefined],
  ])('gets a short result once earlier proposals of its entry, %s, have used up the limit', (_, first) => {
    const outcomes = propose(Array(SESSION_RESULTS_MAX).fill(failing), first);
    const results = outcomes.map(resultOf);
    expect(results.filter(({ prev }) => prev?.value === large)).toHaveLength(2);
    expect(results.slice(2).every(({ prev }) => prev?.valueOmitted)).toBe(true);
    expect(new Set(results.map(({ version, prev }) => version + (prev?.version ?? 0)))).toEqual(new Set([4]));
    expect(sessionBytes()).toBeLessThan(50 * SESSION_RESULTS_MAX);
  });
});
