import type { Kind } from '../model.js';
import { otherToolFor } from './other-tools.js';

export const etcd: Kind = {
  name: 'etcd',
  title: 'an etcd cluster',
  otherTool: (command) => otherToolFor(command) ?? 'etcdctl --help',
  open: async (target) => (await import('./cluster.js')).openCluster(target),
};
