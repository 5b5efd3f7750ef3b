import type { Kind } from '../access/choice.js';

export const raftctl: Kind = {
  name: 'raftctl',
  title: "raftctl's own nodes",
  otherTool: () => 'raftctl --help',
  open: async ({ nodes }) => (await import('./cluster.js')).openCluster(await nodes()),
};
