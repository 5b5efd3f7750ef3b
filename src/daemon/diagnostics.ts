/** A node's part of a support bundle. Bundles are sent to other people, so it must hold no secrets and no values. */
import { availableParallelism, release, totalmem } from 'node:os';
import type { LogFields, Logger } from '../base/logger.js';
import { type CheckedOptions, programVersion } from './daemon-options.js';
import { makeLogger } from './log.js';

const linesMax = 1000;
const lineBytesMax = 1024;

/**
 * A logger that also keeps its last lines in memory, because a node cannot read its stderr back.
 * Debug lines are not kept: they may quote requests, and there is one for each refused call.
 */
export class LogTail implements Logger {
  readonly #lines: string[] = [];
  readonly #formatter = makeLogger({ level: 'info', format: 'human', base: {} }, { write: (line) => this.#keep(line) });

  constructor(private readonly output: Logger) {}

  readonly debug: Logger['debug'] = (message, fields) => this.output.debug(message, fields);
  readonly info: Logger['info'] = (message, fields) => this.#write('info', message, fields);
  readonly warn: Logger['warn'] = (message, fields) => this.#write('warn', message, fields);
  readonly error: Logger['error'] = (message, fields) => this.#write('error', message, fields);

  get droppedLines(): number {
    return this.output.droppedLines ?? 0;
  }

  /** The kept lines, oldest first, without newlines. */
  lines(): string[] {
    return [...this.#lines];
  }

  #write(level: 'info' | 'warn' | 'error', message: string, fields: LogFields | undefined): void {
    this.output[level](message, fields);
    if (fields === undefined || !('stack' in fields)) this.#formatter[level](message, fields);
    // An exception may come from a state machine, and quote its data.
    else this.#formatter[level](message, { id: fields['id'], code: fields['code'], details: 'only on stderr' });
  }

  #keep(line: string): void {
    this.#lines.push(Buffer.from(line.trimEnd()).toString('utf8', 0, lineBytesMax));
    if (this.#lines.length > linesMax) this.#lines.shift();
  }
}

/** The settings in effect, and the machine. Options are listed by name, so that a new one cannot leak a secret. */
export function describeSettings(options: CheckedOptions): Record<string, string> {
  const { id, name, dataDir, listen, advertise, join, metrics, tls, clientTokens, insecure, config } = options;
  const { stateMachine, logLevel, logFormat, trace, reflection, etcdRole, allowTls12 } = options;
  const settings = {
    ...{ id, name, dataDir, listen, advertise, join, metrics, insecure },
    stateMachine: typeof stateMachine === 'object' ? stateMachine.name : stateMachine,
    ...{ logLevel, logFormat, trace, reflection, etcdRole, allowTls12 },
    tls: tls !== undefined,
    clientTokens: clientTokens !== undefined,
    ...config,
    version: programVersion(),
    runtime: `Node.js ${process.version}`,
    system: `${process.platform} ${release()} ${process.arch}`,
    processors: availableParallelism(),
    memoryBytes: Math.min(totalmem(), process.constrainedMemory() || Infinity),
  };
  const given = Object.entries(settings).filter(([, value]) => value !== undefined);
  return Object.fromEntries(given.map(([key, value]) => [key, String(value)]));
}
