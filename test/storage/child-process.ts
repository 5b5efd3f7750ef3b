import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import { transformSync } from 'rolldown/utils';
import { afterThisFile } from '../clean-up.js';

/** The folders that a store needs, and those of the test scripts that use one. */
const parts = [
  ...['base', 'gen', 'input', 'raft', 'node', 'storage', 'wire'].map((part) => join('src', part)),
  'test/power-cut',
  'test/bit-rot',
];

let transpiled: string | undefined;

/** The same folders as JavaScript for a plain Node process. Transpiled once for each test file. */
export function transpiledSources(): string {
  if (transpiled === undefined) {
    const folder = mkdtempSync(join(tmpdir(), 'raftctl-parts-'));
    afterThisFile(() => {
      transpiled = undefined;
      rmSync(folder, { recursive: true, force: true });
    });
    transpiled = transpile(folder);
  }
  return transpiled;
}

function transpile(folder: string): string {
  for (const part of parts) {
    for (const name of readdirSync(part, { recursive: true, encoding: 'utf8' })) {
      if (!name.endsWith('.ts')) continue;
      const source = join(part, name);
      const target = join(folder, source.replace(/\.ts$/, '.js'));
      mkdirSync(dirname(target), { recursive: true });
      writeFileSync(target, transformSync(source, readFileSync(source, 'utf8')).code);
    }
  }
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  return folder;
}

/** A child process that runs a script and reports its progress line by line. */
export class ScriptProcess {
  readonly #process: ChildProcess;
  readonly #lines: Interface;
  readonly ended: Promise<void>;

  /** @param setup shell commands that run before the script, in its process */
  constructor(script: string, args: readonly string[], setup = ':') {
    const path = join(transpiledSources(), 'script.js');
    writeFileSync(path, script);
    const command = ['-c', `${setup}; exec "$@"`, 'bash', process.execPath, path, ...args];
    this.#process = spawn('bash', command, { stdio: ['ignore', 'pipe', 'ignore'] });
    const { stdout } = this.#process;
    if (stdout === null) throw new Error('the process has no output');
    this.#lines = createInterface({ input: stdout });
    this.ended = new Promise((onEnd) => {
      this.#process.once('close', () => onEnd());
    });
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  /** Calls `onLine` for each line until it returns true; resolves then, or when the process ends. */
  async readUntil(onLine: (line: string) => boolean): Promise<void> {
    for await (const line of this.#lines) {
      if (onLine(line)) return;
    }
  }

  /** Kills the process. Unlike after a power cut, the system still writes its cache to disk. */
  async kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.ended;
  }
}
