/** A custom state machine that runs on every release. It counts its commands. */
const KEY = Buffer.from('count');

export default {
  name: 'counter',
  apply(txn) {
    txn.put(KEY, Buffer.from(String(Number(Buffer.from(txn.get(KEY) ?? '0').toString()) + 1)));
    return txn.get(KEY);
  },
  read: (view) => view.get(KEY) ?? Buffer.from('0'),
  describe: () => 'count',
};
