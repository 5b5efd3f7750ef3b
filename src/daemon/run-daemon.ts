import { closeSync, fstatSync } from 'node:fs';
import { isatty } from 'node:tty';
import { messageOf, RaftctlError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { waitForOwnNames } from '../server/connections/own-names.js';
import { type Daemon, startDaemon } from './daemon.js';
import { checkOptions, type DaemonOptions } from './daemon-options.js';
import { LineOutput, unblocked } from './line-output.js';
import { logFatal, stderrLogger } from './log.js';

const signalExit = { SIGINT: 130, SIGTERM: 143 } as const;
type StopSignal = keyof typeof signalExit;

/**
 * Freeing one block of this size makes glibc keep twice as much free memory: M_MMAP_THRESHOLD in mallopt(3). Otherwise
 * the pages that LMDB frees after each transaction go back to the kernel and are mapped again.
 */
const mallocThresholdBytes = 8 * 1024 * 1024;

/** Buffer for the one line on stdout. */
const lineBytesMax = 1024;

/** A shutdown that takes longer ends with `process.exit`. */
const lingerMs = 5000;

/**
 * Runs a node in the foreground, and prints one line on stdout when it listens. Resolves after a signal, or the
 * parent's closed channel, has stopped it cleanly. A second signal ends the process at once.
 * @throws RaftctlError if the node cannot start or fails
 */
export async function runDaemon(options: DaemonOptions): Promise<void> {
  // All files are private, including those that libraries create.
  process.umask(0o077);
  process.on('unhandledRejection', onUnhandledRejection);
  const { id, logLevel = 'info', logFormat = 'human' } = options;
  const logger = stderrLogger({ level: logLevel, format: logFormat, base: { node: id } });
  if (logFormat === 'json') process.on('uncaughtException', (thrown) => crash(logger, thrown));
  process.removeAllListeners('warning');
  process.on('warning', ({ message }) => logger.warn('warning of Node', { message }));
  process.once('exit', closeLostTerminals);
  // Other commands end if stdout fails.
  process.stdout.removeAllListeners('error').on('error', () => {});
  const stop = stopRequested(logger);
  let daemon: Daemon | undefined;
  process.on('SIGHUP', () => {
    logger.info('SIGHUP: credentials are read again');
    void daemon?.reloadCredentials();
  });
  // Without a listener this signal ends the process.
  process.on('SIGUSR2', () => {});
  const { listen, metrics } = checkOptions(options);
  if ((await waitForOwnNames([listen, metrics], logger, stop.requested)) === 'stopped') return stop.release();
  daemon = await startDaemon(options, logger);
  Buffer.allocUnsafeSlow(mallocThresholdBytes);
  new LineOutput(unblocked(process.stdout), lineBytesMax).write(`node ${id} listening on ${daemon.address}\n`);
  try {
    await Promise.race([stop.requested, daemon.failed]);
  } catch (thrown) {
    // Set now, so that a forced exit does not look like a clean one.
    process.exitCode = 1;
    throw thrown;
  } finally {
    exitSoon(logger);
    await daemon.stop();
    stop.release();
  }
}

/**
 * After a disk failure, lmdb rejects promises that it never handed out. The store has reported the failure by then, and
 * the node should stop cleanly. Any other unhandled rejection ends the process as usual.
 */
function onUnhandledRejection(reason: unknown): void {
  if (!(reason instanceof Error && 'commitError' in reason && reason.commitError instanceof Promise)) throw reason;
  reason.commitError.catch(() => undefined);
}

/** Ends the process at once, as Node would, but writes the stack as one line of the log. */
function crash(logger: Logger, thrown: unknown): never {
  const error = new RaftctlError('E_INTERNAL', `unexpected: ${messageOf(thrown)}`);
  logFatal(logger, error, thrown instanceof Error ? thrown.stack : undefined);
  process.exit(error.exitCode);
}

function exitSoon(logger: Logger): void {
  setTimeout(() => {
    logger.warn('exiting without waiting any longer', { afterMs: lingerMs });
    process.exit();
  }, lingerMs).unref();
}

/** At its end Node resets the terminals of stdin, stdout and stderr, and aborts if one of them is gone. */
function closeLostTerminals(): void {
  for (const fd of [0, 1, 2]) if (fstatSync(fd).isCharacterDevice() && !isatty(fd)) closeSync(fd);
}

/** Resolves at the first signal to stop, or when a parent that watches this process closes its channel. */
function stopRequested(logger: Logger): { requested: Promise<void>; release(): void } {
  const { promise: requested, resolve: request } = Promise.withResolvers<void>();
  let seen = false;
  const onSignal = (signal: StopSignal) => {
    if (seen) process.exit(signalExit[signal]);
    seen = true;
    // The node may still be starting.
    exitSoon(logger);
    request();
  };
  process.on('SIGINT', onSignal);
  process.on('SIGTERM', onSignal);
  process.once('disconnect', request);
  return {
    requested,
    release() {
      process.off('SIGINT', onSignal);
      process.off('SIGTERM', onSignal);
      process.off('disconnect', request);
    },
  };
}
