import { closeSync, fstatSync } from 'node:fs';
import { isatty } from 'node:tty';
import { deferred } from '../base/deferred.js';
import { type Daemon, startDaemon } from './daemon.js';
import type { DaemonOptions } from './daemon-options.js';
import { LineOutput, unblocked } from './line-output.js';
import { stderrLogger } from './log.js';

const signalExit = { SIGINT: 130, SIGTERM: 143 } as const;
type StopSignal = keyof typeof signalExit;

/**
 * Half of what malloc may keep of memory that is free, in bytes. By itself it gives back what LMDB frees behind each transaction, and the next one has the
 * kernel map and clear every page anew. glibc takes the measure from the largest block that it has mapped and got back: mallopt(3), M_MMAP_THRESHOLD.
 */
const mallocThresholdBytes = 8 * 1024 * 1024;

/** Room for the one line on stdout. */
const lineBytesMax = 1024;

/** After this time what still holds the process does not hold it any longer, in milliseconds. */
const lingerMs = 5000;

/**
 * A node in the foreground: starts it, prints the one line on stdout that says so, and resolves when a signal, or the parent that
 * closed its channel, has stopped it cleanly. A second signal ends the process at once.
 * @throws RaftctlError where it cannot start, or cannot go on
 */
export async function runDaemon(options: DaemonOptions): Promise<void> {
  // Data and logs are for the owner's eyes alone, whoever creates the files.
  process.umask(0o077);
  // Node warns of TLS to an address without a host name; who runs a node can do nothing about it.
  process.noDeprecation = true;
  process.on('unhandledRejection', onUnhandledRejection);
  const { id, logLevel = 'info', logFormat = 'human' } = options;
  const logger = stderrLogger({ level: logLevel, format: logFormat, base: { node: id } });
  process.removeAllListeners('warning');
  process.on('warning', ({ message }) => logger.warn('warning of Node', { message }));
  process.once('exit', closeLostTerminals);
  // Other commands end if stdout fails.
  process.stdout.removeAllListeners('error').on('error', () => {});
  const stop = stopRequested();
  let daemon: Daemon | undefined;
  process.on('SIGHUP', () => {
    logger.info('SIGHUP: credentials are read again');
    void daemon?.reloadCredentials();
  });
  // Without a listener this signal ends the process.
  process.on('SIGUSR2', () => {});
  daemon = await startDaemon(options, logger);
  // Nobody touches it, so that it takes no memory; and it is garbage at once.
  Buffer.allocUnsafeSlow(mallocThresholdBytes);
  new LineOutput(unblocked(process.stdout), lineBytesMax).write(`node ${id} listening on ${daemon.address}\n`);
  try {
    await Promise.race([stop.requested, daemon.failed]);
  } catch (thrown) {
    // What cannot be closed any more is cut off: whoever watches this process must not take that for a clean end.
    process.exitCode = 1;
    throw thrown;
  } finally {
    exitSoon();
    await daemon.stop();
    stop.release();
  }
}

/**
 * Of the writes that a failed disk takes with it lmdb rejects one promise each, some of which it gives to nobody. The store has told of the
 * failure by then, and the node is to stop in order. Whatever else nobody looks at ends the process, as it would without this.
 */
function onUnhandledRejection(reason: unknown): void {
  if (!(reason instanceof Error && 'commitError' in reason && reason.commitError instanceof Promise)) throw reason;
  reason.commitError.catch(() => undefined);
}

function exitSoon(): void {
  setTimeout(() => process.exit(), lingerMs).unref();
}

/** At its end Node resets the terminals of stdin, stdout and stderr, and aborts if one of them is gone. */
function closeLostTerminals(): void {
  for (const fd of [0, 1, 2]) if (fstatSync(fd).isCharacterDevice() && !isatty(fd)) closeSync(fd);
}

/** Resolves at the first signal to stop, or when a parent that watches this process closes its channel. */
function stopRequested(): { requested: Promise<void>; release(): void } {
  const { promise: requested, resolve: request } = deferred<void>();
  let seen = false;
  const onSignal = (signal: StopSignal) => {
    if (seen) process.exit(signalExit[signal]);
    seen = true;
    // The node may still be starting.
    exitSoon();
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
