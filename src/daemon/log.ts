import { closeSync, constants, openSync } from 'node:fs';
import { type DestinationStream, pino, stdTimeFunctions } from 'pino';
import { messageOf, RaftctlError } from '../base/errors.js';
import type { LogFields, Logger } from '../base/logger.js';
import { type Tracer, traceLine } from '../raft/index.js';
import { type LogLevel, logLevels } from './daemon-options.js';
import { LineOutput, unblocked } from './line-output.js';

/** Size of the buffer for a blocked stderr. */
const waitingBytesMax = 256 * 1024;
/** Longer text is cut. It may come from a caller, and quoting megabytes of it would take seconds. */
const textLengthMax = 16 * 1024;

/** How the log is written. */
export interface LogOptions {
  readonly level: LogLevel;
  readonly format: 'human' | 'json';
  /** Fields of every line. */
  readonly base: LogFields;
}

/** The log of a node process, on stderr: stdout is for results. A node goes on if its log cannot be written. */
export function stderrLogger(options: LogOptions, fd = unblocked(process.stderr)): Logger {
  let droppedLines = 0;
  let reportedLines = 0;
  const output = new LineOutput(fd, waitingBytesMax, () => {
    const lines = droppedLines - reportedLines;
    if (lines === 0) return;
    reportedLines = droppedLines;
    logger.error('log lines were dropped', { lines, reason: output.problem });
  });
  const write = (line: string) => {
    if (!output.write(line)) droppedLines++;
  };
  const logger = makeLogger(options, { write });
  process.once('exit', () => output.flushSync());
  return {
    ...logger,
    get droppedLines() {
      return droppedLines;
    },
  };
}

/** A logger that writes one line for each message. */
export function makeLogger(options: LogOptions, out: DestinationStream): Logger {
  return options.format === 'json' ? jsonLogger(options, out) : humanLogger(options, out);
}

/** Logs the error that ends the process. */
export function logFatal(logger: Logger, error: RaftctlError, stack: string | undefined): void {
  const { message, code, exitCode, facts, hint } = error;
  logger.error(message, { code, exitCode, facts, hint, stack });
}

function jsonLogger({ level, base }: LogOptions, out: DestinationStream): Logger {
  const writer = pino(
    { level, base, timestamp: stdTimeFunctions.isoTime, formatters: { level: (label) => ({ level: label }) } },
    out,
  );
  return {
    debug: (message, fields) => writer.debug(fields ?? {}, message),
    info: (message, fields) => writer.info(fields ?? {}, message),
    warn: (message, fields) => writer.warn(fields ?? {}, message),
    error: (message, fields) => writer.error(fields ?? {}, message),
  };
}

function humanLogger({ level, base }: LogOptions, out: DestinationStream): Logger {
  const write = (lineLevel: LogLevel) => {
    if (logLevels.indexOf(lineLevel) < logLevels.indexOf(level)) return () => {};
    const label = lineLevel.toUpperCase().padEnd(5);
    return (message: string, fields: LogFields = {}) => {
      const facts = Object.entries({ ...base, ...fields }).flatMap(([name, value]) =>
        value === undefined ? [] : [` ${name}=${plainValue(value)}`],
      );
      out.write(`${new Date().toISOString()} ${label} ${quoteControl(message)}${facts.join('')}\n`);
    };
  };
  return { debug: write('debug'), info: write('info'), warn: write('warn'), error: write('error') };
}

/** Anything but a simple word is written as JSON, so that outside text cannot break or forge a line. */
function plainValue(value: unknown): string {
  if (typeof value === 'string' && /^[\w./:@+-]+$/.test(value)) return value;
  return quoteControl(JSON.stringify(value, (_, inner) => (typeof inner === 'bigint' ? String(inner) : inner)) ?? '');
}

function quoteControl(text: string): string {
  const kept = text.length > textLengthMax ? `${text.slice(0, textLengthMax)}…` : text;
  return kept.replace(/\p{C}/gu, (char) => `\\u{${(char.codePointAt(0) ?? 0).toString(16)}}`);
}

/** Size of the buffer for a slow disk. */
const traceBytesMax = 16 * 1024 * 1024;

const { O_APPEND, O_CREAT, O_NONBLOCK, O_WRONLY } = constants;

/** The trace of a node as a file. */
export interface TraceFile {
  readonly tracer: Tracer;
  /** Resolves when all events are written. */
  close(): Promise<void>;
}

/**
 * Opens a file for a node's events, one a line. If the disk falls behind, the trace ends and the node goes on. A
 * truncated trace can still be validated, but one with gaps cannot.
 * @throws RaftctlError E_USAGE if the file cannot be opened
 */
export function openTraceFile(path: string, logger: Logger): TraceFile {
  let fd: number;
  try {
    fd = openSync(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, 0o600);
  } catch (cause) {
    throw new RaftctlError('E_USAGE', `--trace ${path}: cannot be written: ${messageOf(cause)}`, { cause });
  }
  const output = new LineOutput(fd, traceBytesMax);
  let hasEnded = false;
  let closing: Promise<void> | undefined;
  return {
    tracer(event) {
      if (hasEnded || output.write(traceLine(event))) return;
      hasEnded = true;
      logger.error('the trace ends here', { file: path, reason: output.problem ?? 'the disk does not keep up' });
    },
    close() {
      hasEnded = true;
      closing ??= output.close().then(() => closeSync(fd));
      return closing;
    },
  };
}
