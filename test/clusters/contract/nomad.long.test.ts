import { afterThisFile } from '../../clean-up.js';
import { describeWith } from '../describe-with.js';
import { startNomad } from '../nomad/cluster.js';
import { contract } from './contract.js';
import { hashicorp, secured } from './subjects.js';

const start = async () => hashicorp(await startNomad(secured, afterThisFile), 'node { policy = "read" }');

describeWith('nomad', 'Nomad', () => contract(start));
