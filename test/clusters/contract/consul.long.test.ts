import { afterThisFile } from '../../clean-up.js';
import { startConsul } from '../consul/cluster.js';
import { describeWith } from '../describe-with.js';
import { contract } from './contract.js';
import { hashicorp, secured } from './subjects.js';

const start = async () => hashicorp(await startConsul(secured, afterThisFile), 'key "x" { policy = "read" }');

describeWith('consul', 'Consul', () => contract(start, { isWhole: false }));
