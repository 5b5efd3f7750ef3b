import { type Logger, silentLogger } from '../base/logger.js';
import { type Random, seededRandom } from '../base/random.js';
import { INVALID_ID, isCount, NO_LIMIT } from './counts.js';
import { RaftError } from './errors.js';
import type { Tracer } from './trace.js';

/** `safe`: a quorum confirms each round of reads. `lease-based`: the leader's lease does; needs `checkQuorum`. */
export type ReadOnlyOption = 'safe' | 'lease-based';

/** The settings of a node (`Config` of raft-rs and etcd/raft). Times are in ticks, sizes in encoded bytes. */
export interface Config {
  /** Not 0, unique in the group. */
  readonly id: number;
  /** Ticks without a message from the leader before a node campaigns. Also the lease and check-quorum period. */
  readonly electionTick: number;
  /** Ticks between heartbeats; less than `electionTick`. */
  readonly heartbeatTick: number;
  /**
   * Last index that the application's state contains at a restart: `Ready` hands out nothing at or below it. With 0 it
   * hands out `RaftState.snapshot`, if storage gives one, and the committed entries after it.
   */
  readonly applied: number;
  /** Maximum bytes of entries in one append; 0 sends one entry per message. */
  readonly maxSizePerMsg: number;
  /** Appends in flight to one peer before the leader waits for an answer. */
  readonly maxInflightMsgs: number;
  /** Bytes in flight to one peer; NO_LIMIT: only the count matters (etcd `MaxInflightBytes`). */
  readonly maxInflightBytes: number;
  /** A leader that has not heard from a quorum within `electionTick` steps down. */
  readonly checkQuorum: boolean;
  /**
   * With `checkQuorum`, a restarted node refuses to vote for `electionTick` ticks, because it may just have granted a
   * lease (Thesis §6.4.1). Lease-based reads need this.
   */
  readonly leaseOutlivesRestart: boolean;
  /** Asks for votes without raising the term first (Thesis §9.6). */
  readonly preVote: boolean;
  /**
   * Avoids split votes. If nodes with equal logs ask for pre-votes at the same time, only the highest id continues. A
   * leaderless node that rejects a pre-candidate with an older log campaigns at its next tick.
   */
  readonly settleRivals: boolean;
  /** Randomized timeouts are drawn from [min, max); 0: `electionTick` and twice that. */
  readonly minElectionTick: number;
  readonly maxElectionTick: number;
  readonly readOnlyOption: ReadOnlyOption;
  /** Does not send empty appends only to tell followers of a new commit index. */
  readonly skipBcastCommit: boolean;
  /** Merges a new append into an unsent one to the same peer. */
  readonly batchAppend: boolean;
  /** A node of higher priority does not vote for one of lower priority with an equal log, for two campaigns. */
  readonly priority: number;
  /** Maximum bytes of uncommitted proposals on a leader. */
  readonly maxUncommittedSize: number;
  /** Bytes of committed entries in one Ready; one entry is always handed out. */
  readonly maxCommittedSizePerReady: number;
  /** Entries past the persisted ones that a leader may hand out as committed. */
  readonly maxApplyUnpersistedLogLimit: number;
  /**
   * A Ready also hands out committed entries that are not persisted yet. The application must then persist each Ready
   * before it applies it, as in etcd/raft's synchronous mode.
   */
  readonly applyUnstableEntries: boolean;
  /** A follower drops proposals instead of forwarding them to the leader. */
  readonly disableProposalForwarding: boolean;
  /** Accepts any configuration change, even if another is pending (etcd `DisableConfChangeValidation`). */
  readonly disableConfChangeValidation: boolean;
  /**
   * A leader that is removed or made a learner steps down when that is applied (etcd `StepDownOnRemoval`). Otherwise a
   * removed leader keeps leading and drops all proposals, until the application stops it.
   */
  readonly stepDownOnRemoval: boolean;
  /**
   * Sends the commit index on responses and vote messages (raft-rs). Without it, a voter that has missed the commit of a
   * change may wait forever for the votes of removed members.
   */
  readonly piggybackCommit: boolean;
  /**
   * A granted vote also acknowledges the voter's last entry. The new leader then need not probe that voter, which saves
   * one round trip, or two if the voter lags.
   */
  readonly piggybackMatch: boolean;
  /**
   * Election timeouts after which a leader checks whether a snapshot has arrived, and sends it again if not. Use
   * NO_LIMIT if the transport always calls `reportSnapshot`.
   */
  readonly snapshotRetryTimeouts: number;
  /**
   * Copies proposals, messages and committed entries, so that the application may reuse or change them. Also moves the
   * committed entries of an ignored `LightReady` to the next `Ready`. If off, bytes are shared and must never change.
   */
  readonly guardEntries: boolean;
  /**
   * Each configuration change records the members that it starts from. New nodes learn the members from it, and a
   * restart, which then reads the whole log, may repeat it. Turn this off, on all nodes, if the application rejects
   * committed changes or forces a configuration. It must then store the configuration and `applied` in one write, and
   * found the group with `bootstrap` or a snapshot.
   */
  readonly guardConfChanges: boolean;
  /**
   * For election timeouts and read tokens. The default is seeded with the id, so it repeats after a restart. Contexts
   * of `readIndex` must then differ from those before the restart, as in etcd/raft. With `Math.random` they may repeat.
   */
  readonly random: Random;
  readonly logger: Logger;
  /** Receives the node's events, for trace validation. */
  readonly trace?: Tracer | undefined;
}

/** An id, and the settings that differ from `defaultConfig`. */
export type RawNodeOptions = Pick<Config, 'id'> & { readonly [Name in keyof Config]?: Config[Name] | undefined };

/** Uses all bits of the id, because nodes with equal seeds would split every vote. */
function defaultRandom(id: number): Random {
  return seededRandom(id ^ Math.imul(id / 2 ** 32, 0x9e3779b1));
}

/** Defaults that suit most groups: safe reads, pre-vote, check-quorum and both guards. */
export function defaultConfig(id: number, random: Random = defaultRandom(id), logger: Logger = silentLogger): Config {
  return {
    id,
    electionTick: 20,
    heartbeatTick: 2,
    applied: 0,
    maxSizePerMsg: 1024 * 1024,
    maxInflightMsgs: 256,
    maxInflightBytes: NO_LIMIT,
    checkQuorum: true,
    leaseOutlivesRestart: false,
    preVote: true,
    settleRivals: false,
    minElectionTick: 0,
    maxElectionTick: 0,
    readOnlyOption: 'safe',
    skipBcastCommit: false,
    batchAppend: false,
    priority: 0,
    maxUncommittedSize: NO_LIMIT,
    maxCommittedSizePerReady: NO_LIMIT,
    maxApplyUnpersistedLogLimit: 0,
    applyUnstableEntries: false,
    disableProposalForwarding: false,
    disableConfChangeValidation: false,
    stepDownOnRemoval: true,
    piggybackCommit: true,
    piggybackMatch: false,
    snapshotRetryTimeouts: 3,
    guardEntries: true,
    guardConfChanges: true,
    random,
    logger,
    trace: undefined,
  };
}

/** Fills in the defaults. @throws RaftError of kind `config-invalid` for an unknown setting */
export function completeConfig(options: RawNodeOptions): Config {
  const config = defaultConfig(options.id);
  const settings: Partial<Record<keyof Config, unknown>> = config;
  settings.leaseOutlivesRestart = options.readOnlyOption === 'lease-based';
  let name: keyof Config;
  for (name in options) {
    const value = options[name];
    const preset = settings[name];
    if (value === undefined || value === preset) continue;
    if (!(name in config)) throw new RaftError('config-invalid', `there is no setting ${name}`);
    settings[name] = value;
  }
  return config;
}

/** Lower end of the randomized election timeout, in ticks. */
export function minElectionTick(config: Config): number {
  return config.minElectionTick === 0 ? config.electionTick : config.minElectionTick;
}

/** Upper end, exclusive, of the randomized election timeout, in ticks. */
export function maxElectionTick(config: Config): number {
  return config.maxElectionTick === 0 ? 2 * config.electionTick : config.maxElectionTick;
}

/** Settings that must be non-negative integers. NaN or a fraction would break arithmetic silently. */
const COUNTS = [
  'id',
  'electionTick',
  'heartbeatTick',
  'applied',
  'maxSizePerMsg',
  'maxInflightMsgs',
  'maxInflightBytes',
  'minElectionTick',
  'maxElectionTick',
  'maxUncommittedSize',
  'maxCommittedSizePerReady',
  'maxApplyUnpersistedLogLimit',
  'snapshotRetryTimeouts',
] as const satisfies readonly (keyof Config)[];

/**
 * Refuses a configuration that cannot work.
 * @throws RaftError of kind `config-invalid`
 */
export function validateConfig(config: Config): void {
  const min = minElectionTick(config);
  const max = maxElectionTick(config);
  const rules: readonly [boolean, string][] = [
    [config.id === INVALID_ID, 'invalid node id'],
    [config.heartbeatTick <= 0, 'heartbeat tick must greater than 0'],
    [config.electionTick <= config.heartbeatTick, 'election tick must be greater than heartbeat tick'],
    [min < config.electionTick, `min election tick ${min} must not be less than election_tick ${config.electionTick}`],
    [min >= max, `min election tick ${min} should be less than max election tick ${max}`],
    [config.maxInflightMsgs <= 0, 'max inflight messages must be greater than 0'],
    [config.maxInflightBytes < config.maxSizePerMsg, 'max inflight bytes must be >= max message size'],
    [config.maxInflightBytes === 0, 'max inflight bytes must be greater than 0'],
    [
      config.readOnlyOption === 'lease-based' && !config.checkQuorum,
      'read_only_option == LeaseBased requires check_quorum == true',
    ],
    [config.maxUncommittedSize < config.maxSizePerMsg, 'max uncommitted size should greater than max_size_per_msg'],
    [!Number.isSafeInteger(config.priority), `priority must be a whole number, not ${config.priority}`],
  ];
  for (const [broken, message] of rules) {
    if (broken) throw new RaftError('config-invalid', message);
  }
  const field = COUNTS.find((name) => !isCount(config[name]));
  if (field === undefined) return;
  const value = typeof config[field] === 'string' ? `the string "${config[field]}"` : config[field];
  throw new RaftError('config-invalid', `${field} must be a whole number from 0 to ${NO_LIMIT}, not ${value}`);
}
