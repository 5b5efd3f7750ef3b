import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { type Ending, ending } from '../end-to-end/binary.js';

const program = fileURLToPath(new URL('./node/raftctl-maelstrom.js', import.meta.url));
/** Works from the sources and from `dist`. */
const binary = program.replace('/dist/test/', '/test/');
/** Length of the log tail kept for failure messages. */
const logCharacters = 8000;

/** Child processes that are still running. They are killed if the run ends early. */
const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** One real process of `raftctl-maelstrom`. */
export class MaelstromProcess {
  readonly #child: ChildProcess;
  readonly ended: Promise<Ending>;
  log = '';

  constructor(args: readonly string[], onLine: (line: string) => void) {
    const child = spawn(process.execPath, [binary, ...args], { stdio: 'pipe' });
    this.#child = child;
    this.ended = ending(child);
    running.add(child);
    child.once('exit', () => running.delete(child));
    // Writing to a killed process fails.
    child.stdin.on('error', () => {});
    createInterface({ input: child.stdout }).on('line', onLine);
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.log = (this.log + text).slice(-logCharacters);
    });
  }

  write(line: string): void {
    if (this.#child.stdin?.writable) this.#child.stdin.write(`${line}\n`);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }

  /** Suspends the process until `thaw`. */
  freeze(): void {
    this.#child.kill('SIGSTOP');
  }

  thaw(): void {
    this.#child.kill('SIGCONT');
  }

  /** Closes stdin, which makes the node exit. */
  async close(): Promise<Ending> {
    this.#child.stdin?.end();
    return this.ended;
  }
}
