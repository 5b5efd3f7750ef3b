import { type Config, defaultConfig } from '../../raft/config.js';
import { NO_LIMIT } from '../../raft/counts.js';
import { ProposalDroppedError } from '../../raft/errors.js';
import { RawNode } from '../../raft/raw-node.js';
import type { Storage } from '../../raft/storage.js';
import type { NodeOptions } from '../options.js';

type CoreOptions = Pick<NodeOptions, 'id' | 'config' | 'random' | 'logger' | 'trace'>;

/** Creates the Raft core with the settings that every node uses. */
export function newCore(
  { id, config, random, logger, trace }: CoreOptions,
  storage: Storage,
  applied: number,
  mayHavePromised = true,
): RawNode {
  const settings: Config = {
    ...defaultConfig(id, random, logger),
    electionTick: config.electionTicks,
    heartbeatTick: config.heartbeatTicks,
    applied,
    maxSizePerMsg: config.messageBytesMax,
    maxInflightMsgs: config.inflightMessagesMax,
    maxInflightBytes: Math.max(config.inflightBytesMax, config.messageBytesMax),
    maxUncommittedSize: Math.max(config.uncommittedBytesMax, config.messageBytesMax),
    maxCommittedSizePerReady: Math.min(config.applyBytesPerTurnMax, NO_LIMIT),
    // A leader without a quorum must step down, and a returning node must not depose a healthy leader.
    checkQuorum: true,
    leaseOutlivesRestart: mayHavePromised,
    preVote: true,
    settleRivals: true,
    piggybackMatch: true,
    skipBcastCommit: true,
    // Clients follow the leader hint instead.
    disableProposalForwarding: true,
    // The transport reports each snapshot, the loop never changes bytes, and the store writes the configuration with
    // the applied index. A recovery also forces a configuration, which a guarded change would undo.
    snapshotRetryTimeouts: NO_LIMIT,
    guardEntries: false,
    guardConfChanges: false,
    trace,
  };
  return new RawNode(settings, storage);
}

/** Makes a proposal to the core. Returns why the core dropped it, or undefined if it was appended. */
export function dropReason(propose: () => void): string | undefined {
  try {
    propose();
    return undefined;
  } catch (thrown) {
    if (!(thrown instanceof ProposalDroppedError)) throw thrown;
    return thrown.reason;
  }
}
