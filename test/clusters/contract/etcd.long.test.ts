import { describeWith } from '../describe-with.js';
import { contract } from './contract.js';
import { etcd } from './subjects.js';

describeWith('etcd', 'etcd', () => contract(etcd, { hasKeys: true }));
