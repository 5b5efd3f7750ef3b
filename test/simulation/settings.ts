import { silentLogger } from '../../src/base/logger.js';
import { type Random, randomInt } from '../../src/base/random.js';
import { type Config, defaultConfig } from '../../src/raft/config.js';
import { NO_LIMIT } from '../../src/raft/counts.js';

/** The settings of a run, derived from its seed. */
export interface Settings {
  /** Voters at the beginning, with the ids from 1 on. */
  readonly voters: number;
  /** The highest node id. */
  readonly nodesMax: number;
  /** Whether nodes continue during a write (`advanceAppendAsync`), or wait for it (`advance`). */
  readonly asynchronous: boolean;
  /** Whether committed entries wait in a queue, as they do if another thread applies them. */
  readonly queuesEntries: boolean;
  /** Steps before all faults are healed. */
  readonly steps: number;
  /** Faults per thousand steps. */
  readonly faultsPerMille: number;
  readonly lose: number;
  readonly duplicate: number;
  readonly reorder: number;
  /** The election priority of each node, from node 1 on. */
  readonly priorities: readonly number[];
  /** Overrides of the default configuration, for all nodes. */
  readonly config: Partial<Config>;
}

/** Draws the settings of a run. */
export function drawSettings(random: Random, steps: number): Settings {
  const chance = (probability: number) => random() < probability;
  const oneOf = <T>(...choices: readonly T[]): T => choices[randomInt(random, 0, choices.length)] as T;
  const checkQuorum = chance(0.5);
  return {
    voters: oneOf(1, 2, 3, 3, 3, 4, 5, 5),
    nodesMax: 7,
    asynchronous: chance(0.7),
    queuesEntries: chance(0.4),
    steps,
    faultsPerMille: oneOf(0, 5, 20, 60),
    lose: oneOf(0, 0.01, 0.1, 0.3),
    duplicate: oneOf(0, 0.02, 0.1),
    reorder: oneOf(0, 0.1, 0.5),
    priorities: chance(0.5) ? [] : Array.from({ length: 7 }, () => oneOf(0, 1, 2)),
    config: {
      electionTick: 10,
      heartbeatTick: oneOf(1, 3),
      maxSizePerMsg: oneOf(0, 30, 200, NO_LIMIT),
      maxInflightMsgs: oneOf(1, 2, 8, 256),
      checkQuorum,
      preVote: chance(0.5),
      skipBcastCommit: chance(0.2),
      batchAppend: chance(0.3),
      maxCommittedSizePerReady: oneOf(1, 40, NO_LIMIT, NO_LIMIT),
      maxApplyUnpersistedLogLimit: oneOf(0, 0, 5),
      maxUncommittedSize: oneOf(200, NO_LIMIT, NO_LIMIT),
      disableProposalForwarding: chance(0.3),
      stepDownOnRemoval: chance(0.5),
      piggybackCommit: chance(0.5),
      readOnlyOption: 'safe',
      guardEntries: chance(0.5),
      guardConfChanges: chance(0.5),
      piggybackMatch: chance(0.5),
    },
  };
}

/** The configuration of one node of the run. */
export function configOf(settings: Settings, id: number, applied: number, random: Random): Config {
  const priority = settings.priorities[id - 1] ?? 0;
  const config = { ...defaultConfig(id, random, silentLogger), ...settings.config, applied, priority };
  return { ...config, maxUncommittedSize: Math.max(config.maxUncommittedSize, config.maxSizePerMsg) };
}
