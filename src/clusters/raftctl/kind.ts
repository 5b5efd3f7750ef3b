import { usageError } from '../../base/errors.js';
import type { Kind } from '../model.js';

export const raftctl: Kind = {
  name: 'raftctl',
  title: "raftctl's own nodes",
  otherTool: () => 'raftctl --help',
  // To become: async (target) => (await import('./cluster.js')).openCluster(target). Use `target.nodes`.
  open: () => Promise.reject(usageError('raftctl is not supported yet')),
};
