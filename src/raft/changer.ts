import { assert } from '../base/assert.js';
import { type ConfChangeSingle, ConfChangeType, type ConfChangeV2, type ConfState } from '../gen/raft/v1/raft.js';
import { confStateEqual, enterJoint, isRollback, leaveJoint, newConfChangeSingle } from './conf-change.js';
import { INVALID_ID, isNodeId } from './counts.js';
import { RaftError } from './errors.js';
import { JointConfig, MajorityConfig } from './quorum.js';
import { Configuration } from './tracker/configuration.js';
import type { MapChange, ProgressTracker } from './tracker/progress-tracker.js';

/** The result of a change, for `ProgressTracker.applyConf`. */
export interface ChangedConfiguration {
  readonly conf: Configuration;
  /** Added and removed members, in order. */
  readonly changes: readonly MapChange[];
}

/**
 * Computes the configuration that results from a change, without side effects. Every method throws a `RaftError` of
 * kind `conf-change` if the change does not fit the current configuration.
 */
export class Changer {
  readonly #conf: Configuration;

  constructor(tracker: { readonly conf: Configuration }) {
    this.#conf = tracker.conf;
  }

  /** Dispatches to `leaveJoint`, `rollBack`, `enterJoint` or `simple`. */
  apply(change: ConfChangeV2): ChangedConfiguration {
    if (leaveJoint(change)) return this.leaveJoint();
    if (isRollback(change)) {
      if (change.changes.length > 0) throw new RaftError('conf-change', 'a rollback takes no changes');
      return this.rollBack();
    }
    const autoLeave = enterJoint(change);
    return autoLeave === undefined ? this.simple(change.changes) : this.enterJoint(autoLeave, change.changes);
  }

  /** Enters a joint configuration, with the current voters as the outgoing half (Thesis §4.3: C_old,new). */
  enterJoint(autoLeave: boolean, changes: readonly ConfChangeSingle[]): ChangedConfiguration {
    if (this.#conf.isJoint()) throw new RaftError('conf-change', 'config is already joint');
    if (this.#conf.voters.incoming.size === 0) {
      throw new RaftError('conf-change', "can't make a zero-voter config joint");
    }
    const draft = new Draft(this.#conf);
    draft.outgoing = new Set(draft.incoming);
    draft.apply(changes);
    return draft.finish(autoLeave);
  }

  /** Leaves the joint configuration to the incoming half. Other voters are removed, or demoted if in `learnersNext`. */
  leaveJoint(): ChangedConfiguration {
    const { voters, learners, learnersNext } = this.#joint();
    const conf = new Configuration(new JointConfig(voters.incoming), [...learners, ...learnersNext]);
    const members = conf.members();
    return {
      conf,
      changes: voters.outgoing.ids.filter((id) => !members.has(id)).map((id) => ({ id, type: 'remove' })),
    };
  }

  /**
   * Leaves the joint configuration to the outgoing half. New voters become learners, so they keep their data. Added or
   * removed learners are not restored, because the joint configuration does not record them.
   */
  rollBack(): ChangedConfiguration {
    const { voters, learners } = this.#joint();
    const demoted = voters.incoming.ids.filter((id) => !voters.outgoing.has(id));
    return { conf: new Configuration(new JointConfig(voters.outgoing), [...learners, ...demoted]), changes: [] };
  }

  /** Changes at most one voter, and any number of learners, without a joint configuration (Thesis §4.1). */
  simple(changes: readonly ConfChangeSingle[]): ChangedConfiguration {
    if (this.#conf.isJoint()) throw new RaftError('conf-change', "can't apply simple config change in joint config");
    const draft = new Draft(this.#conf);
    draft.apply(changes);
    const before = this.#conf.voters.incoming;
    const added = [...draft.incoming].filter((id) => !before.has(id)).length;
    const removed = before.ids.filter((id) => !draft.incoming.has(id)).length;
    if (added + removed > 1) {
      throw new RaftError('conf-change', 'more than one voter changed without entering joint config');
    }
    return draft.finish(this.#conf.autoLeave);
  }

  #joint(): Configuration {
    if (!this.#conf.isJoint()) throw new RaftError('conf-change', "can't leave a non-joint config");
    return checked(this.#conf);
  }
}

/** Asserts the invariants of a configuration. */
function checked(conf: Configuration): Configuration {
  const { incoming, outgoing } = conf.voters;
  for (const id of conf.learners) {
    assert(!outgoing.has(id), `${id} is in learners and outgoing voters`);
    assert(!incoming.has(id), `${id} is in learners and incoming voters`);
  }
  for (const id of conf.learnersNext) {
    assert(outgoing.has(id), `${id} is in learners_next and not in outgoing voters`);
    assert(!incoming.has(id), `${id} is in learners_next and incoming voters`);
  }
  assert(conf.isJoint() || !conf.autoLeave, 'auto_leave must be false when not joint');
  return conf;
}

/** A mutable copy of a configuration. A failed change leaves the original untouched. */
class Draft {
  readonly incoming: Set<number>;
  outgoing: Set<number>;
  readonly learners: Set<number>;
  readonly learnersNext: Set<number>;
  /** Added and removed members, in order. A member that is removed and added again gets a new progress. */
  readonly changes: MapChange[] = [];
  readonly #members: Set<number>;

  constructor(conf: Configuration) {
    this.incoming = new Set(conf.voters.incoming.ids);
    this.outgoing = new Set(conf.voters.outgoing.ids);
    this.learners = new Set(conf.learners);
    this.learnersNext = new Set(conf.learnersNext);
    this.#members = new Set(conf.members());
  }

  /** Applies each change to the incoming half. At least one voter must be left. */
  apply(changes: readonly ConfChangeSingle[]): void {
    for (const { changeType, nodeId } of changes) {
      // Node 0 marks a change that the application has cancelled.
      if (nodeId === INVALID_ID) continue;
      if (!isNodeId(nodeId)) throw new RaftError('conf-change', `${nodeId} is not a node id`);
      if (changeType === ConfChangeType.ADD_NODE) this.#makeVoter(nodeId);
      else if (changeType === ConfChangeType.ADD_LEARNER_NODE) this.#makeLearner(nodeId);
      else if (changeType === ConfChangeType.REMOVE_NODE) this.#remove(nodeId);
      else if (changeType !== ConfChangeType.UPDATE_NODE) {
        throw new RaftError('conf-change', `unexpected conf type ${changeType}`);
      }
    }
    if (this.incoming.size === 0) throw new RaftError('conf-change', 'removed all voters');
  }

  finish(autoLeave: boolean): ChangedConfiguration {
    const voters = new JointConfig(new MajorityConfig(this.incoming), new MajorityConfig(this.outgoing));
    const conf = new Configuration(voters, this.learners, this.learnersNext, autoLeave);
    return { conf: checked(conf), changes: this.changes };
  }

  #makeVoter(id: number): void {
    this.#join(id);
    this.learners.delete(id);
    this.learnersNext.delete(id);
    this.incoming.add(id);
  }

  /** An outgoing voter keeps its vote until the joint configuration is left, so it goes into `learnersNext`. */
  #makeLearner(id: number): void {
    this.#join(id);
    this.incoming.delete(id);
    (this.outgoing.has(id) ? this.learnersNext : this.learners).add(id);
  }

  /** A voter of the outgoing half stays a member until the joint configuration is left. */
  #remove(id: number): void {
    this.incoming.delete(id);
    this.learners.delete(id);
    this.learnersNext.delete(id);
    if (!this.outgoing.has(id) && this.#members.delete(id)) this.changes.push({ id, type: 'remove' });
  }

  #join(id: number): void {
    if (this.#members.has(id)) return;
    this.#members.add(id);
    this.changes.push({ id, type: 'add' });
  }
}

/**
 * Resets the tracker to the configuration of a snapshot or of storage. Every member starts at `nextIdx`.
 * @throws RaftError of kind `conf-change`; the tracker is then unchanged
 */
export function restore(tracker: ProgressTracker, nextIdx: number, confState: ConfState): void {
  const conf = replay(confState);
  const changes = [...conf.members()].map((id) => ({ id, type: 'add' as const }));
  tracker.clear();
  tracker.applyConf(conf, changes, nextIdx);
}

/** Whether valid changes can lead to this configuration. */
export function isReachable(confState: ConfState): boolean {
  try {
    return confStateEqual(replay(confState).toConfState(), confState);
  } catch {
    return false;
  }
}

/** Builds a configuration from the changes that lead to it, so that an impossible one is refused. */
export function replay({ voters, votersOutgoing, learners, learnersNext, autoLeave }: ConfState): Configuration {
  const { ADD_NODE, ADD_LEARNER_NODE, REMOVE_NODE } = ConfChangeType;
  const outgoing = votersOutgoing.map((id) => newConfChangeSingle(id, ADD_NODE));
  const incoming = [
    ...votersOutgoing.map((id) => newConfChangeSingle(id, REMOVE_NODE)),
    ...voters.map((id) => newConfChangeSingle(id, ADD_NODE)),
    ...[...learners, ...learnersNext].map((id) => newConfChangeSingle(id, ADD_LEARNER_NODE)),
  ];
  let conf = new Configuration();
  for (const single of outgoing.length === 0 ? incoming : outgoing) conf = new Changer({ conf }).simple([single]).conf;
  return outgoing.length === 0 ? conf : new Changer({ conf }).enterJoint(autoLeave, incoming).conf;
}
