import { afterThisFile } from '../../clean-up.js';
import { describeWith } from '../describe-with.js';
import { startVault } from '../vault/cluster.js';
import { contract } from './contract.js';
import { hashicorp, secured } from './subjects.js';

const start = async () => hashicorp(await startVault(secured, afterThisFile), 'path "x" { capabilities = ["read"] }');

describeWith('vault', 'Vault', () => contract(start));
