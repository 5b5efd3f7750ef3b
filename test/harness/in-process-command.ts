import { allCommands, type CommandClass } from '../cli/all-commands.js';
import { type CommandRun, runCommand } from '../cli/run-command.js';

/** These commands need the manifest and the version of the built package. */
const needBinary = new Set(['completion', 'help', 'version']);

let commands: Promise<ReadonlyMap<string, CommandClass>> | undefined;
let isRunning = false;

/**
 * Runs a command line in this process, which takes a fraction of the processor time of a new one.
 * @param env variables to set meanwhile; an undefined value unsets one
 * @returns undefined if the command needs its own process. So does a concurrent one, for its output and variables.
 */
export async function runInProcess(
  args: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): Promise<CommandRun | undefined> {
  commands ??= allCommands();
  const known = await commands;
  const id = args.map((_, at) => args.slice(0, at + 1).join(':')).findLast((name) => known.has(name)) ?? '';
  const command = known.get(id);
  if (command === undefined || needBinary.has(id) || isRunning) return undefined;
  isRunning = true;
  const before = {
    cwd: process.cwd(),
    env: Object.fromEntries(Object.keys(env).map((name) => [name, process.env[name]])),
  };
  try {
    enter(cwd, env);
    return await runCommand(command, id, args.slice(id.split(':').length));
  } finally {
    enter(before.cwd, before.env);
    isRunning = false;
  }
}

function enter(cwd: string, env: NodeJS.ProcessEnv): void {
  process.chdir(cwd);
  for (const [name, value] of Object.entries(env)) {
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }
}
