import type { ErrorCode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import { ControlCommand, ControlResult } from '../../gen/raftctl/v1/control.js';
import { EventType, HistoryEvent } from '../../gen/raftctl/v1/history.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { CommandKind } from '../../gen/raftctl/v1/proposal.js';
import type { ProposedEntry } from '../../raft/raw-node.js';
import type { CallOptions, OutcomeListener, Proposal, ProposalResult } from '../api.js';
import type { NodeContext } from '../context.js';
import type { RunningCalls } from '../health/workload.js';
import type { Inbox, QueuedProposal } from '../loop/inbox.js';
import { batchLength, encodeCommands, PendingProposals, tell } from '../loop/proposals.js';
import type { NodeConfig } from '../options.js';
import { sessionProblem } from '../state/sessions.js';

/** Takes proposals at the door of the leader and sees them to their answer. */
export class Proposing {
  readonly pending: PendingProposals;

  constructor(
    private readonly context: NodeContext,
    private readonly calls: RunningCalls,
    private readonly inbox: () => Inbox,
  ) {
    const { id, random } = context.options;
    this.pending = new PendingProposals(id, Math.floor(random() * 2 ** 32));
  }

  /**
   * @throws RaftctlError E_NOT_LEADER, E_NO_LEADER, E_NO_QUORUM, E_TOO_LARGE, E_OVERLOADED, E_NO_SPACE, E_USAGE before anything is appended;
   * E_OUTCOME_UNKNOWN, E_SESSION_EXPIRED, E_SESSION_REUSED after
   */
  async propose(proposal: Proposal, { signal }: CallOptions = {}): Promise<ProposalResult> {
    this.requireOpen(proposal.kind);
    return new Promise((resolve, reject) => {
      const onAbort = () => reject(outcomeUnknown('the caller did not wait for the answer'));
      if (signal?.aborted === true) onAbort();
      signal?.addEventListener('abort', onAbort, { once: true });
      this.offer(proposal, (outcome) => {
        signal?.removeEventListener('abort', onAbort);
        if (outcome instanceof RaftctlError) reject(outcome);
        else resolve(outcome);
      });
      this.context.wake();
    });
  }

  /** As `propose` for each, and counted as running calls; what a proposal would throw is its outcome. */
  proposeMany(proposals: readonly Proposal[], onOutcome: OutcomeListener): void {
    let end: () => void;
    try {
      this.requireOpen(CommandKind.MACHINE);
      end = this.calls.begin(proposals.length);
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
      for (let position = 0; position < proposals.length; position++) onOutcome(thrown, position);
      return;
    }
    const settle: OutcomeListener = (outcome, position) => {
      end();
      onOutcome(outcome, position);
    };
    // Nobody overtakes one that found the inbox full.
    let full: RaftctlError | undefined;
    for (const [position, proposal] of proposals.entries()) {
      if (full === undefined) full = this.offer(proposal, settle, position);
      else settle(full, position);
    }
    this.context.wake();
  }

  /** Entries for what has gathered at the door: proposals that came together share one where they can, and so cost disks and peers little more than one. */
  toEntries(proposals: readonly QueuedProposal[]): ProposedEntry[] {
    const mayShare = proposals.length > 1 && this.context.quorum.allUnderstand('command-batches');
    const { proposalBytesMax } = this.context.options.config;
    const entries: ProposedEntry[] = [];
    for (let start = 0; start < proposals.length; ) {
      const count = mayShare ? batchLength(proposals, start, proposalBytesMax) : 1;
      const together = proposals.slice(start, start + count);
      entries.push({ context: this.pending.add(together), data: encodeCommands(together) });
      start += count;
    }
    return entries;
  }

  /** The core did not take these: they are not in the log. */
  onDropped(entries: readonly ProposedEntry[], reason: string): void {
    const { core, isLeader } = this.context;
    const error = !isLeader
      ? this.context.notLeaderError()
      : core.raft.leadTransferee !== 0
        ? new RaftctlError(
            'E_TRANSFER_IN_PROGRESS',
            `the leadership is being handed to node ${core.raft.leadTransferee}`,
            {
              retryable: true,
            },
          )
        : this.overloaded(reason);
    for (const { context } of entries) this.pending.resolve(context, error);
  }

  /** This node leads no more: entries that are on their way may or may not be committed by another leader. */
  onLeadershipLost(): void {
    this.pending.failAll(outcomeUnknown('the leader changed while the proposal was on its way'));
    this.refuseWaiting(this.context.notLeaderError());
  }

  stop(): void {
    this.pending.failAll(outcomeUnknown('the node stopped while the proposal was on its way'));
    this.refuseWaiting(this.context.stoppedError());
  }

  /** What is at the door has not come as far as the log. */
  private refuseWaiting(reason: RaftctlError): void {
    tell(this.inbox().takeProposals(), () => reason);
  }

  /** Lets it wait at the door for the next turn that takes proposals. @returns the refusal where the door is full */
  private offer(
    { kind, payload, session }: Proposal,
    onOutcome: OutcomeListener,
    position = 0,
  ): RaftctlError | undefined {
    const startedMs = this.context.options.clock();
    const queued = { kind, payload, session, onOutcome, position, startedMs };
    const refusal = this.refusalOf(queued);
    if (refusal !== undefined) {
      onOutcome(refusal, position);
      return undefined;
    }
    if (this.inbox().offerProposal(queued)) return undefined;
    const full = this.overloaded(inboxFull(this.context.options.config));
    onOutcome(full, position);
    return full;
  }

  private requireOpen(kind: CommandKind): void {
    this.context.requireLeader();
    this.requireRoom(kind);
  }

  /** The cluster's own commands are small, and may be what helps: they are taken as long as anything may be written at all. */
  private requireRoom(kind: CommandKind): void {
    const { space, options, quorum } = this.context;
    const isOpen = kind === CommandKind.CONTROL ? space.hasRoomForEntries : space.level === SpaceLevel.AMPLE;
    if (isOpen && quorum.lackingRoom.length === 0) return;
    options.metrics.refused('E_NO_SPACE');
    if (!isOpen) throw space.error();
    throw new RaftctlError(
      'E_NO_SPACE',
      `no majority has room for writes: the disks of nodes ${quorum.lackingRoom.join(', ')} are full`,
      {
        retryable: true,
        hint: 'make room on these disks: the nodes go on by themselves; meanwhile: raftctl status',
      },
    );
  }

  /** Why it cannot be one, whoever leads. */
  private refusalOf({ payload, session }: Proposal): RaftctlError | undefined {
    const problem = session === undefined ? undefined : sessionProblem(session);
    if (problem !== undefined) return new RaftctlError('E_USAGE', problem);
    const { proposalBytesMax } = this.context.options.config;
    if (payload.length <= proposalBytesMax) return undefined;
    return new RaftctlError(
      'E_TOO_LARGE',
      `the proposal has ${payload.length} bytes, the limit is ${proposalBytesMax}`,
      {
        hint: 'propose less at once, or start the nodes with a larger --proposal-size-max',
      },
    );
  }

  private overloaded(reason: string): RaftctlError {
    this.context.options.metrics.refused('E_OVERLOADED');
    return new RaftctlError('E_OVERLOADED', `the leader takes no more proposals for now: ${reason}`, {
      retryable: true,
    });
  }
}

function inboxFull({ inboxItemsMax, inboxBytesMax }: NodeConfig): string {
  return `its inbox is full (--inbox-max ${inboxItemsMax}, --inbox-size-max ${inboxBytesMax} bytes)`;
}

function outcomeUnknown(why: string): RaftctlError {
  return new RaftctlError('E_OUTCOME_UNKNOWN', `${why}: it may or may not be applied`, {
    changed: 'unknown',
    retryable: true,
  });
}

/**
 * Writes a command into the log and waits until it is applied here, on the leader.
 * @throws RaftctlError as `Proposing.propose`; the code of the result where the command did not fit any more
 */
export async function proposeControl(
  proposing: Proposing,
  command: ControlCommand,
  call: CallOptions = {},
): Promise<{ index: number }> {
  const payload = ControlCommand.encode(command).finish();
  const { index, result } = await proposing.propose({ kind: CommandKind.CONTROL, payload }, call);
  const { errorCode, message } = ControlResult.decode(result);
  if (errorCode !== '') throw new RaftctlError(errorCode as ErrorCode, message);
  return { index };
}

/** Has the leader write an audit record down; resolves when it is applied. @throws RaftctlError as `Proposing.propose` */
export async function proposeAudit(
  proposing: Proposing,
  term: number,
  event: HistoryEvent,
  call?: CallOptions,
): Promise<void> {
  const record = HistoryEvent.create({ ...event, type: EventType.AUDIT, term });
  await proposeControl(
    proposing,
    ControlCommand.create({ command: { $case: 'recordEvent', value: { event: record } } }),
    call,
  );
}
