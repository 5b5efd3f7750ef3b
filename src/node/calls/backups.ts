import { RaftctlError } from '../../base/errors.js';
import type { CallOptions } from '../api.js';
import type { NodeContext } from '../context.js';
import type { HeldState, SnapshotSource, SnapshotStore, SnapshotStream } from '../ports.js';
import { KeyspacePrefix, scopedView } from '../state/keyspace.js';

/** A backup goes to a file once its hold pins more than this, and more than the rest of the backup. */
const PINNED_BYTES_MIN = 32 * 1024 * 1024;
/** A backup also goes to a file after this time. */
const HOLD_MS = 600_000;

/** @throws RaftctlError E_NOT_BOOTSTRAPPED */
export function snapshotsOf({ isBootstrapped, options }: NodeContext): SnapshotStore {
  if (isBootstrapped) return options.store.snapshots;
  throw new RaftctlError('E_NOT_BOOTSTRAPPED', 'this node belongs to no cluster yet: there is nothing to snapshot');
}

/** Gives the state to clients that make a backup. */
export class Backups {
  constructor(private readonly context: NodeContext) {}

  /**
   * Takes a snapshot of the flushed state for download, without compacting the log.
   * @param flushed resolves when the flushed state is new enough
   */
  async save(flushed: Promise<unknown>): Promise<SnapshotSource> {
    const { store, logger } = this.context.options;
    const { index } = await this.unlessDiskHangs(flushed.then(() => snapshotsOf(this.context).create())).catch(
      (thrown: unknown) => {
        if (!(thrown instanceof RaftctlError && thrown.code === 'E_NO_SPACE')) throw thrown;
        throw thrown.with({ hint: 'free some space there, or save from another node: --from ID' });
      },
    );
    const source = store.snapshots.open(index);
    logger.info('a snapshot is read', { index });
    if (source !== undefined) return source;
    throw new RaftctlError('E_OVERLOADED', 'the snapshot was replaced by another one at once', { retryable: true });
  }

  /** Like `save`, but the client reads from a held state. */
  async stream(flushed: Promise<unknown>): Promise<SnapshotStream> {
    const { conditions, options, space } = this.context;
    const { store, logger, clock, id } = options;
    const opening = flushed.then(() => snapshotsOf(this.context).stream());
    const stream = await this.unlessDiskHangs(opening).catch((thrown: unknown) => {
      opening.then((late) => late[Symbol.asyncDispose]()).catch(() => {});
      throw thrown;
    });
    logger.info('a snapshot is read', { index: stream.info.index });
    const startedMs = clock();
    let isDetached = false;
    const watch = () => {
      if (space.isPressedByHold) stream.abort(pressedError(id));
      const restBytes = stream.estimatedBytes - stream.info.bytes;
      // For a slow client, a file that goes away is better than a database that grows for good.
      const isCostly =
        store.freePages.pinnedBytes > Math.max(restBytes, PINNED_BYTES_MIN) || clock() - startedMs > HOLD_MS;
      if (stream.isHolding && isCostly && !isDetached && space.canSpare(restBytes)) {
        isDetached = true;
        stream.detach((bytes) => space.requireForSnapshot(bytes));
      }
      return !stream.isHolding;
    };
    conditions.until(watch).catch(() => {});
    return stream;
  }

  /**
   * Holds the state machine's records between two entries, for a backup that needs no file.
   * @param flushed as for `save`
   */
  async holdMachine(flushed: Promise<unknown>, { signal }: CallOptions): Promise<HeldState> {
    const { context } = this;
    await this.unlessDiskHangs(flushed);
    const isWhole = () => context.applied.progress === undefined;
    while (!isWhole()) {
      await context.conditions.untilOrAborted(isWhole, signal);
      signal?.throwIfAborted();
    }
    return holdUnlessPressed(context);
  }

  /** A download has no deadline, so its caller would otherwise wait for as long as the disk does. */
  private unlessDiskHangs<T>(work: Promise<T>): Promise<T> {
    const { conditions, options } = this.context;
    let isDone = false;
    const hangs = conditions
      .until(() => isDone || this.context.stalls.diskStalledMs !== undefined)
      .then(() => {
        const message = `the disk of node ${options.id} completes no flush`;
        throw new RaftctlError('E_DISK', message, { hint: 'save from another node: --from ID' });
      });
    return Promise.race([work, hangs]).finally(() => {
      isDone = true;
    });
  }
}

/** The database cannot reuse held pages. If writes need them, the hold ends, and its reads throw E_NO_SPACE. */
function holdUnlessPressed({ options, conditions, space }: NodeContext): HeldState {
  const held = options.store.hold();
  const records = scopedView(held.view, KeyspacePrefix.machine);
  let state: 'held' | 'released' | 'pressed' = 'held';
  const end = (reason: typeof state) => {
    state = reason;
    held.release();
  };
  conditions
    .until(() => {
      if (state === 'held' && space.isPressedByHold) end('pressed');
      return state !== 'held';
    })
    .catch(() => end('released'));
  const view = () => {
    if (state !== 'pressed') return records;
    throw pressedError(options.id);
  };
  return {
    view: {
      get: (key) => view().get(key),
      range: (keys) => view().range(keys),
      count: (...args) => view().count(...args),
    },
    release: () => end('released'),
  };
}

function pressedError(id: number): RaftctlError {
  const message = `node ${id} has ended the snapshot, because writes need the disk space that it held`;
  return new RaftctlError('E_NO_SPACE', message, { hint: 'free some space there, or save from another node' });
}
