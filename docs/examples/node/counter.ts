import { type StateMachine, startNode } from 'raftctl/node';

type Add = { name: string; amount: number };

// The types of commands, results, queries and answers.
const counters: StateMachine<Add, number, string, number> = {
  name: 'counters',
  codec: 'json',
  validate: ({ name, amount }) => typeof name === 'string' && name.length <= 200 && Number.isFinite(amount),
  apply(txn, { payload: { name, amount } }) {
    const totals = txn.table<number>('totals');
    const total = (totals.get(name) ?? 0) + amount;
    totals.put(name, total);
    return total;
  },
  read: (view, name) => view.table<number>('totals').get(name) ?? 0,
};

const node = await startNode({
  id: 1,
  dataDir: './data',
  listen: '127.0.0.1:0',
  // Only on the first run. Otherwise a lost disk would found an empty cluster.
  bootstrap: process.argv.includes('--init'),
  stateMachine: counters,
});
await node.propose({ name: 'runs', amount: 1 });
process.stdout.write(`run ${await node.query('runs')}\n`);
await node.stop();
