import { usageError } from '../../base/errors.js';
import type { Kind } from '../model.js';
import { otherToolFor } from './other-tools.js';

export const etcd: Kind = {
  name: 'etcd',
  title: 'an etcd cluster',
  otherTool: (command) => otherToolFor(command) ?? 'etcdctl --help',
  // To become: async (target) => (await import('./cluster.js')).openCluster(target). The target has all `EtcdOptions`.
  open: () => Promise.reject(usageError('etcd is not supported yet')),
};
