import { type Random, randomInt } from '../../../src/base/random.js';
import { KvAnswer, KvCommand, KvQuery } from '../../../src/gen/raftctl/v1/kv.js';
import { CommandKind, Consistency } from '../../../src/gen/raftctl/v1/proposal.js';
import type { RaftNode } from '../../../src/node/raft-node.js';
import { put, remove, txnCommand } from '../../kv/machine/kv-requests.js';
import { hold } from '../ledger.js';
import { attempt } from './attempt.js';
import type { ClientWorld } from './client.js';

/** Keys that are always written and deleted together. They take several slices on every node. */
const KEYS = 8;
const THINK_MS = 1500;
const READ_MS = 40;

const lease = { id: '7', ttlSeconds: 60, serial: 0 };
const operations: readonly KvCommand['op'][] = [
  { $case: 'grant', value: lease },
  txnCommand({ success: Array.from({ length: KEYS }, (_, at) => put(`bulk/${at}`, '', { lease: lease.id })) }),
  { $case: 'revoke', value: lease },
  txnCommand({ success: [remove('bulk/', 'bulk0')] }),
];
const list = KvQuery.encode({ op: { $case: 'list', value: { prefix: 'bulk/', limit: 0, after: '' } } }).finish();

/**
 * Sends batches with long commands, so that faults meet nodes in the middle of an entry. It repeats some of them.
 * `ClusterWatch` checks that all nodes reach the same state, although their slices differ.
 */
export async function writeInBulk(world: ClientWorld, random: Random): Promise<void> {
  let target = 0;
  for (let first = 1; world.isOpen; await world.time.sleep(random() * THINK_MS)) {
    const proposals = [0, 1, 2 + (first % 2), 0, 1].map((operation, at) => ({
      kind: CommandKind.MACHINE,
      payload: KvCommand.encode({ op: operations[operation] }).finish(),
      session: { clientId: 'bulk', sequence: first + at, lowestPending: 1 },
    }));
    const sent = proposals.filter(() => random() < 0.9);
    const propose = (node: RaftNode, signal: AbortSignal) =>
      Promise.all(sent.map((proposal) => node.propose(proposal, { signal })));
    const outcome = await attempt(world, random, target, world.settings.attemptMs, propose);
    if (outcome.kind !== 'answered') target = outcome.leader ? outcome.leader - 1 : anyNode(world, random);
    else if (sent.length === proposals.length) first += proposals.length;
  }
}

/** Checks that no node ever shows a part of a long command. */
export async function readInBulk(world: ClientWorld, random: Random): Promise<void> {
  while (world.isOpen) {
    // A node in the middle of an entry is read first, because that lasts only milliseconds.
    const busy = world.nodes.findIndex(({ running }) => running?.store.applied.progress !== undefined);
    const read = (node: RaftNode, signal: AbortSignal) => node.query(list, Consistency.LOCAL, { signal });
    const outcome = busy < 0 ? undefined : await attempt(world, random, busy, READ_MS, read);
    if (outcome?.kind === 'answered') {
      const { length } = KvAnswer.decode(outcome.answer.result).pairs;
      hold(length === 0 || length === KEYS, 'I7 a command is seen whole', () => `node ${busy + 1} has ${length} keys`);
      world.counters.add('read during a long entry');
    }
    await world.time.sleep(random() * READ_MS);
  }
}

function anyNode({ nodes }: ClientWorld, random: Random): number {
  return randomInt(random, 0, nodes.length);
}
