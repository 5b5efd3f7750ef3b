/** The hidden entry `raftctl __complete`, which the scripts of `shells.ts` call. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { configFiles, listContexts } from '../../clusters/choosing/contexts.js';
import { selfArguments } from '../self.js';
import { complete, type Sources } from './complete.js';
import { answerText, shellNames } from './shells.js';
import { splitLine } from './words.js';

/** The longest wait for the members or the risks of a cluster. */
export const MEMBERS_WAIT_MS = 2000;
/** A silent endpoint can cost this twice: once to learn the kind of the cluster, and once to list its members. */
const dialTimeoutMs = 600;

/** Prints the candidates. A failure gives an empty list. @param argv with the flags of an alias, if it has any */
export async function printAnswer(argv: readonly string[], root: string): Promise<void> {
  const entry = argv.indexOf('__complete');
  const [name, before = '', line = before, replaced = ''] = argv.slice(entry + 1);
  const shell = shellNames.find((one) => one === name) ?? 'fish';
  const wordsOf = (text: string) => [...argv.slice(0, entry), ...splitLine(text, process.env).words.slice(1)];
  const sources: Sources = {
    table: new Map(JSON.parse(readFileSync(join(root, 'dist/bundle/completion.json'), 'utf8'))),
    contexts: async () => (await listContexts(configFiles(process.env, undefined))).contexts,
    members: (connection) => askCluster(root, '__members', connection),
    risks: (connection) => askCluster(root, '__risks', connection),
  };
  const answer = await complete(wordsOf(before), wordsOf(line), sources).catch(() => ({ offers: [] }));
  process.stdout.write(`${answerText(shell, answer, before.slice(0, before.length - replaced.length))}\n`);
}

/**
 * Asks in a second process, because only a kill keeps the limit: Node does not exit during a lookup of a host name.
 * That process has no terminal, so it can neither prompt nor warn.
 */
function askCluster<Value>(root: string, entry: string, connection: readonly string[]): Value[] {
  const timeouts = [`--timeout=${MEMBERS_WAIT_MS}ms`, `--dial-timeout=${dialTimeoutMs}ms`];
  const args = [...selfArguments(join(root, 'bin/raftctl.js')), entry, '--json', ...timeouts, ...connection];
  const { stdout } = spawnSync(process.execPath, args, {
    stdio: ['ignore', 'pipe', 'ignore'],
    encoding: 'utf8',
    timeout: MEMBERS_WAIT_MS,
    killSignal: 'SIGKILL',
  });
  return stdout.endsWith('}\n') ? (JSON.parse(stdout).data ?? []) : [];
}
