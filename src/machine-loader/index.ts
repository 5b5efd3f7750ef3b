import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { types } from 'node:util';
import { messageOf, RaftctlError } from '../base/errors.js';
import type { StateMachine } from '../node/ports.js';
import { CustomMachine } from '../state-machine/index.js';
import type { UnknownMachine } from '../state-machine/machine-interface.js';
import { UpgradedKvMachine, UpgradedRegisterMachine } from '../upgrade/index.js';

const builtInMachines = new Map<string, () => StateMachine>([
  ['kv', () => new UpgradedKvMachine()],
  ['register', () => new UpgradedRegisterMachine()],
]);
const METHODS = ['apply', 'read'] as const;
const OPTIONAL_METHODS = ['validate', 'describe', 'shorten'] as const;

/**
 * Loads `kv`, `register`, a module or a program's own machine. A module's default export is a `StateMachine`, a class
 * without constructor arguments, or a factory function, which may be async.
 * @param source a path is resolved against the working directory
 * @throws RaftctlError E_USAGE
 */
export async function loadStateMachine(source: string | UnknownMachine): Promise<StateMachine> {
  const own = typeof source === 'string' ? builtInMachines.get(source) : undefined;
  if (own !== undefined) return own();
  const label = typeof source === 'string' ? source : 'the option stateMachine';
  const machine = typeof source === 'string' ? await makeMachine(source, await importDefault(source)) : source;
  assertMachine(label, machine);
  if (builtInMachines.has(machine.name)) {
    throw refusal(label, `it calls itself "${machine.name}", which is the name of a machine of raftctl's own`);
  }
  return new CustomMachine(machine);
}

/**
 * Returns the stored name of a machine if it can be loaded by it. Any other name must not be taken for a path.
 * @throws RaftctlError E_USAGE
 */
export function builtInName(name: string): string {
  if (builtInMachines.has(name)) return name;
  throw new RaftctlError('E_USAGE', `the code of the state machine ${name} is needed to apply the log`, {
    hint: 'add --state-machine PATH, a module with it as the default export',
  });
}

async function importDefault(path: string): Promise<unknown> {
  let loaded: { readonly default?: unknown };
  try {
    loaded = await import(pathToFileURL(resolve(path)).href);
  } catch (cause) {
    throw refusal(path, messageOf(cause), cause);
  }
  if (loaded.default === undefined) throw refusal(path, 'it has no default export');
  return loaded.default;
}

async function makeMachine(path: string, exported: unknown): Promise<unknown> {
  let made = exported;
  try {
    if (typeof exported === 'function') {
      made = isClass(exported) ? new exported() : await exported();
    }
  } catch (cause) {
    throw refusal(path, `making it failed: ${messageOf(cause)}`, cause);
  }
  return made;
}

function assertMachine(path: string, made: unknown): asserts made is UnknownMachine {
  if (typeof made !== 'object' || made === null) {
    throw refusal(path, `it gives ${made === null ? 'null' : `a ${typeof made}`}, not a state machine`);
  }
  const machine: Partial<UnknownMachine> = made;
  const { name, codec } = machine;
  const missing = METHODS.filter((method) => typeof machine[method] !== 'function').map((method) => `${method}()`);
  if (typeof name !== 'string' || name === '') missing.unshift('a name');
  if (missing.length > 0) throw refusal(path, `it lacks ${missing.join(', ')}`);
  for (const method of [...METHODS, ...OPTIONAL_METHODS]) {
    const given = machine[method];
    if (given === undefined || (typeof given === 'function' && !types.isAsyncFunction(given))) continue;
    throw refusal(path, `${method} must be a synchronous function`);
  }
  if (codec === undefined || codec === 'json') return;
  if (typeof codec?.encode !== 'function' || typeof codec.decode !== 'function') {
    throw refusal(path, "its codec must be 'json', or have encode() and decode()");
  }
}

/** Only the source text tells a class from a function. */
function isClass(made: object): made is new () => unknown {
  return /^class\b/.test(Function.prototype.toString.call(made));
}

function refusal(path: string, why: string, cause?: unknown): RaftctlError {
  return new RaftctlError('E_USAGE', `cannot use ${path} as a state machine: ${why}`, {
    cause,
    hint: 'use kv, register, or a state machine as in docs/library/embed-a-node.md',
  });
}
