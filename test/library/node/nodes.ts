import { join } from 'node:path';
import { type EmbeddedNode, type NodeOptions, type StateMachine, startNode } from '../../../src/library/node/index.js';
import { afterThisTest } from '../../clean-up.js';
import { temporaryFolder } from '../../storage/store-fixture.js';

export type Line = { text: string; revision: number; timeMs: number };
export type JournalNode = EmbeddedNode<string, Line, void, Line[]>;

/** Records each command except `peek`. */
export const journal: StateMachine<string, Line, void, Line[]> = {
  name: 'journal',
  codec: 'json',
  validate: (text) => text !== 'invalid',
  apply(txn, { payload: text, revision, timeMs }) {
    if (text === 'boom') throw new Error('cannot apply');
    if (text !== 'peek') txn.table<Line>('lines').put(revision, { text, revision, timeMs });
    return { text, revision, timeMs };
  },
  read: (view) => Array.from(view.table<Line>('lines').entries(), ([, line]) => line),
};

export function nodeOptions(more: Partial<NodeOptions> = {}): NodeOptions {
  return { id: 1, dataDir: join(temporaryFolder(), 'data'), listen: '127.0.0.1:0', config: { tickMs: 5 }, ...more };
}

/** The node is stopped at the end of the test. */
export async function startJournal(options: NodeOptions): Promise<JournalNode> {
  const node = await startNode({ ...options, stateMachine: journal });
  afterThisTest(() => node.stop());
  return node;
}
