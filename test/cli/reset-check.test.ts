import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { checkMeant, checkRemoved, resetText } from '../../src/cli/recovery/reset.js';
import type { ClusterView } from '../../src/client/index.js';
import { NodeStatus } from '../../src/gen/raftctl/v1/cluster.js';
import type { ResetFacts } from '../../src/offline/reset.js';

const facts: ResetFacts = {
  ...{ nodeId: 3, clusterId: 'c1', clusterName: 'prod', incarnation: 1, membership: 'voter', configIndex: 7 },
  ...{ isBegun: false, isHalfEmpty: false, isFenced: false, earlierIds: [] },
};

/** A view of the running cluster. */
function view(voters: readonly number[], more: Partial<ClusterView> = {}): ClusterView {
  const confState = { voters: [...voters], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const rest = { ledBy: { id: 1, term: 2 }, leader: undefined, nodes: [], absence: undefined, strangers: [] };
  return { clusterId: 'c1', name: 'prod', incarnation: 1, configIndex: 9, confState, ...rest, ...more };
}

function recoveredFrom(previousIncarnation: number): ClusterView {
  const status = NodeStatus.create({ id: 1, incarnation: 90_000, previousIncarnation });
  return view([1], { incarnation: 90_000, nodes: [{ id: 1, status } as ClusterView['nodes'][number]] });
}

async function outcome(of: Partial<ResetFacts>, seen?: ClusterView | Error, accepted: readonly string[] = []) {
  const ask = () => (seen instanceof Error ? Promise.reject(seen) : Promise.resolve(seen));
  try {
    await checkRemoved({ ...facts, ...of }, ask, accepted);
    return 'permitted';
  } catch (thrown) {
    return thrown instanceof RaftctlError ? thrown.code : String(thrown);
  }
}

test.each([
  ['a voter, without asking the cluster', outcome({}), 'E_REFUSED'],
  ['a damaged directory, without asking the cluster', outcome({ membership: 'unknown' }), 'E_REFUSED'],
  ['a voter that is a member still', outcome({}, view([1, 2, 3])), 'E_REFUSED'],
  ['endpoints of another cluster', outcome({}, view([1], { clusterId: 'c2' })), 'E_WRONG_CLUSTER'],
  ['a risk that there is not', outcome({}, undefined, ['anything']), 'E_USAGE'],
  ['a voter that was removed', outcome({}, view([1, 2])), 'permitted'],
  ['a voter whose addition the endpoints have missed', outcome({ configIndex: 12 }, view([1, 2])), 'E_REFUSED'],
  ['a voter of a later incarnation than the endpoints', outcome({ incarnation: 70_000 }, view([1, 2])), 'E_REFUSED'],
  ['an unlisted voter, if there is no leader', outcome({}, view([1, 2], { ledBy: undefined })), 'E_REFUSED'],
  ['one of an earlier incarnation', outcome({}, view([1, 3], { incarnation: 70_000 })), 'permitted'],
  ['a voter of a separate recovery', outcome({ incarnation: 70_000 }, recoveredFrom(1)), 'E_REFUSED'],
  ['a voter that the last recovery left out', outcome({ incarnation: 70_000 }, recoveredFrom(70_000)), 'permitted'],
  ['one that knows that it was removed', outcome({ membership: 'none' }), 'permitted'],
  ['one that was added again after it stopped', outcome({ membership: 'none' }, view([1, 2, 3])), 'E_REFUSED'],
  ['one that never joined', outcome({ membership: 'none', clusterId: '' }, view([1, 2])), 'permitted'],
  ['one that knows that it was given up', outcome({ isFenced: true }), 'permitted'],
  ['a member that a copy has fenced off', outcome({ isFenced: true }, view([1, 2, 3])), 'E_REFUSED'],
  [
    'a voter, if a copy without a leader answers',
    outcome({}, view([1], { incarnation: 70_000, ledBy: undefined })),
    'E_REFUSED',
  ],
  [
    'one whose cluster was restored to an earlier index',
    outcome({ configIndex: 12 }, view([1], { incarnation: 70_000 })),
    'permitted',
  ],
  ['one whose reset was interrupted', outcome({ isBegun: true }), 'permitted'],
  ['a member, by the operator’s word', outcome({}, view([1, 2, 3]), ['still-member']), 'permitted'],
  [
    'a member of a cluster that is down, by the operator’s word',
    outcome({}, new Error('down'), ['still-member']),
    'permitted',
  ],
])('%s', (_, became, wanted) => expect(became).resolves.toBe(wanted));

test.each([
  ['was removed', view([1, 2]), ['add HOST:PORT']],
  ['has missed a restore', view([1, 2, 3], { incarnation: 70_000 }), ['replace 3 --with HOST:PORT']],
  ['may be a member', undefined, ['add HOST:PORT', 'replace 3 --with HOST:PORT']],
])('the next step names the cluster, and fits a node that %s', (_, seen, steps) => {
  const text = resetText({ ...facts, dataDir: 'data', backup: null }, seen, (command) => `${command} -e h:1`);
  expect(text.match(/(?<=raftctl member ).+/g)).toEqual(steps.map((step) => `${step} -e h:1`));
});

test('a repeated reset spares the node that has taken over the directory, unless it is named', () => {
  const successor = { ...facts, earlierIds: [2] };
  expect(() => checkMeant(successor, undefined, ['still-member'])).toThrowErrorMatchingSnapshot();
  expect(() => checkMeant(successor, 7, [])).toThrow('not of node 7');
  expect(() => checkMeant(successor, 3, ['still-member'])).not.toThrow();
  expect(() => checkMeant(successor, undefined, [])).not.toThrow();
});
