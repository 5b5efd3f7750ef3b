import { messageOf } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { KvCommand } from '../gen/raftctl/v1/kv.js';
import { CommandKind } from '../gen/raftctl/v1/proposal.js';
import type { NodeApi } from '../node/api.js';
import { isSwept, readRevisions } from '../state-machine/index.js';
import { encode } from '../wire/index.js';

/** Compacted records stay at least this long, for reads that have begun and for the responses to retried writes. */
const graceMs = 15_000;

/**
 * Frees the records of compacted revisions. The leader proposes one small step after the other, so that all replicas
 * stay equal and other writes run in between. A new leader continues the work.
 */
export class KvSweeper {
  readonly #timer = setInterval(() => void this.round(), graceMs).unref();
  /** The compacted revision at the last round. */
  #compacted = 0;
  #isRunning = false;

  constructor(
    private readonly node: Pick<NodeApi, 'isLeader' | 'machineView' | 'propose'>,
    private readonly logger: Logger,
  ) {}

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Sweeps what was compacted before the last round. Never rejects: the next round tries again. */
  async round(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { node } = this;
    const goal = this.#compacted;
    const payload = encode(KvCommand, { op: { $case: 'sweep', value: goal } });
    try {
      this.#compacted = readRevisions(node.machineView()).compacted;
      while (node.isLeader() && !isSwept(readRevisions(node.machineView()), goal)) {
        await node.propose({ kind: CommandKind.MACHINE, payload });
      }
    } catch (thrown) {
      this.logger.debug('the sweep of compacted revisions is postponed', { reason: messageOf(thrown) });
    } finally {
      this.#isRunning = false;
    }
  }
}
