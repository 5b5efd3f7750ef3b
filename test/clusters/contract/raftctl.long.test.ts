import { contract } from './contract.js';
import { ownNodes } from './subjects.js';

contract(ownNodes, { hasKeys: true });
