import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import MemberChangeAbort from '../../commands/member/change/abort.js';
import MemberChange from '../../commands/member/change.js';
import MemberPromote from '../../commands/member/promote.js';
import NodeUndrain from '../../commands/node/undrain.js';
import Propose from '../../commands/propose.js';
import { RaftctlError } from '../../src/base/errors.js';
import { Changed, ErrorDetail } from '../../src/gen/raftctl/v1/errors.js';
import { ChangePhase, ChangeRecord, GetChangeResponse, ListMembersResponse } from '../../src/gen/raftctl/v1/member.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { event, plan, record, telling } from './change-fixture.js';
import { runCommand } from './run-command.js';

const change = ChangeRecord.fromPartial({ ...record(), to: { voters: [1, 2, 3, 4] }, phase: ChangePhase.READY });
const revoked = () => new RaftctlError('E_PERMISSION', 'the token was revoked');
const honestError = /revoked\n.*not known whether anything was changed/s;

let nodes: [FakeNode, FakeNode, FakeNode];
let at: string[];

beforeEach(async () => {
  nodes = await startTrio();
  nodes[0].on('listChanges', () => ({ changes: [change] }));
  nodes[0].on('getChange', () => GetChangeResponse.create({ change }));
  at = ['-e', nodes[0].address];
});
afterEach(() => {
  for (const node of nodes) node.stop();
  vi.unstubAllEnvs();
});

describe('a failure after an accepted request does not claim that nothing was changed', () => {
  test('member change', async () => {
    nodes[0].on('listMembers', () => ListMembersResponse.create({ confState: change.from }));
    nodes[0].onStream('changeMembers', () =>
      telling(event(ChangePhase.PLANNED, 'planned', { plan }), event(ChangePhase.JOINT, 'joint'), revoked()),
    );
    expect((await runCommand(MemberChange, 'member:change', ['--voters=1', '-y', ...at])).stderr).toMatch(honestError);
  });

  test('member promote', async () => {
    nodes[0].on('promoteChange', () => ({ change }));
    nodes[0].onStream('watchChange', () => telling(revoked()));
    expect((await runCommand(MemberPromote, 'member:promote', ['4', ...at])).stderr).toMatch(honestError);
  });

  test('member change abort', async () => {
    nodes[0].on('abortChange', () => {
      for (const node of nodes) node.on('getChange', revoked);
      return { change, notedOnly: false };
    });
    expect((await runCommand(MemberChangeAbort, 'member:change:abort', at)).stderr).toMatch(honestError);
  });

  test('propose, if only a later proposal is in doubt', async () => {
    const errors = [
      ErrorDetail.create({ code: 'E_USAGE', message: 'invalid', changed: Changed.NO }),
      ErrorDetail.create({ code: 'E_SESSION_EXPIRED', message: 'no longer kept', changed: Changed.UNKNOWN }),
    ];
    const failed = errors.map((error, firstTag) => ({ firstTag, count: 1, error }));
    nodes[0].onProposals = (call) => call.on('data', () => call.write({ applied: [], failed }));
    const { stderr } = await runCommand(Propose, 'propose', ['x', '--count', '2', ...at]);
    expect(stderr).toMatch(/no longer kept\n.*not known whether anything was changed/s);
  });

  test('node undrain', async () => {
    nodes[0].on('undrain', () => {
      nodes[0].on('getStatus', revoked);
      return { unchanged: false };
    });
    expect((await runCommand(NodeUndrain, 'node:undrain', ['1', ...at])).stderr).toMatch(honestError);
  });
});
