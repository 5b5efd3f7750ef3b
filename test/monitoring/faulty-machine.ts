import { existsSync } from 'node:fs';
import type { StateMachine } from '../../src/node/ports.js';
import { RegisterMachine } from '../../src/state-machine/index.js';

const register: StateMachine = new RegisterMachine();

/** A register with two defects. A file in the node's working directory switches each one on. */
export default {
  name: 'faulty',
  apply(txn, command) {
    if (existsSync('slow-apply')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120);
    return register.apply(txn, command);
  },
  read() {
    if (existsSync('broken-read')) throw new Error('a defect');
    return new Uint8Array();
  },
  describe: () => 'write',
} satisfies StateMachine;
