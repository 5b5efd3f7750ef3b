import { messageOf } from '../base/errors.js';
import { SpaceLevel } from '../gen/raftctl/v1/member.js';
import type { NodeContext } from './context.js';
import type { Candidacy } from './leadership/candidacy.js';
import type { Leadership } from './leadership/transfer.js';

/** Election time-outs between two tries to hand over. */
const retryElections = 5;

/**
 * Hands the leadership over by itself: where the disk has little room, and where this node only stands in for others. It leads on while there is
 * nobody who would take over, so that at least reads are answered.
 */
export class Yielding {
  private nextTryAt = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly candidacy: Candidacy,
    private readonly leadership: Leadership,
  ) {}

  onTick(): void {
    const { context } = this;
    if (!context.isLeader || context.stopping || context.ticks < this.nextTryAt) return;
    const reason = this.reason();
    if (reason === undefined || !this.somebodyIsWilling()) return;
    this.nextTryAt = context.ticks + context.options.config.electionTicks * retryElections;
    const { logger } = context.options;
    this.leadership.handOver().then(
      ({ to }) => logger.info('handed over', { reason, to }),
      (thrown: unknown) => logger.warn('leads on, though it would hand over', { reason, error: messageOf(thrown) }),
    );
  }

  private reason(): string | undefined {
    if (this.context.space.level !== SpaceLevel.AMPLE) return 'the disk has too little room';
    return this.candidacy.standsIn ? 'it only stood in while nobody else could lead' : undefined;
  }

  private somebodyIsWilling(): boolean {
    const { options, applied } = this.context;
    return options.transport
      .links()
      .some(
        ({ id, connected, declinesLeadership, space }) =>
          connected && !declinesLeadership && space === SpaceLevel.AMPLE && applied.confState.voters.includes(id),
      );
  }
}
