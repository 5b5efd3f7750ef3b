import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { messageOf, RaftctlError } from '../base/errors.js';
import type { StateMachine } from '../node/ports.js';
import { KvMachine, RegisterMachine } from '../state-machine/index.js';

const builtInMachines = new Map<string, () => StateMachine>([
  ['kv', () => new KvMachine()],
  ['register', () => new RegisterMachine()],
]);
const METHODS = ['apply', 'read', 'describe'] as const;

/**
 * Loads `kv`, `register` or a module. The module's default export is a `StateMachine`, a class without constructor
 * arguments, or a factory function, which may be async.
 * @param nameOrPath a path is resolved against the working directory
 * @throws RaftctlError E_USAGE
 */
export async function loadStateMachine(nameOrPath: string): Promise<StateMachine> {
  const own = builtInMachines.get(nameOrPath);
  if (own !== undefined) return own();
  const machine = await makeMachine(nameOrPath, await importDefault(nameOrPath));
  if (builtInMachines.has(machine.name)) {
    throw refusal(nameOrPath, `it calls itself "${machine.name}", which is the name of a machine of raftctl's own`);
  }
  return machine;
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

async function makeMachine(path: string, exported: unknown): Promise<StateMachine> {
  let made = exported;
  try {
    if (typeof exported === 'function') {
      made = isClass(exported) ? new exported() : await exported();
    }
  } catch (cause) {
    throw refusal(path, `making it failed: ${messageOf(cause)}`, cause);
  }
  assertMachine(path, made);
  return made;
}

function assertMachine(path: string, made: unknown): asserts made is StateMachine {
  if (typeof made !== 'object' || made === null) {
    throw refusal(path, `its default export gives ${made === null ? 'null' : `a ${typeof made}`}, not a state machine`);
  }
  const machine: Partial<StateMachine> = made;
  const { name } = machine;
  const missing = METHODS.filter((method) => typeof machine[method] !== 'function').map((method) => `${method}()`);
  if (typeof name !== 'string' || name === '') missing.unshift('a name');
  if (missing.length > 0) throw refusal(path, `it lacks ${missing.join(', ')}`);
}

/** Only the source text tells a class from a function. */
function isClass(made: object): made is new () => unknown {
  return /^class\b/.test(Function.prototype.toString.call(made));
}

function refusal(path: string, why: string, cause?: unknown): RaftctlError {
  return new RaftctlError('E_USAGE', `cannot use ${path} as a state machine: ${why}`, {
    cause,
    hint: '--state-machine kv, register, or the path of a module whose default export is a state machine',
  });
}
