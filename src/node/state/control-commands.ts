import { RaftctlError } from '../../base/errors.js';
import { ControlCommand, ControlResult } from '../../gen/raftctl/v1/control.js';
import { CommandKind } from '../../gen/raftctl/v1/proposal.js';
import type { Proposal } from '../api.js';
import type { AppliedMark, StateTxn } from '../ports.js';
import { applyChangeStep, beginChange } from './change-records.js';
import { recordEvent } from './history-records.js';
import type { Control, ControlOutcome } from './keyspace.js';
import { pinLeader, pinLeaderOfChange, setPreferredZone } from './leader-preference.js';
import { applyInstance, applySetMember, forgetInstance } from './member-records.js';
import { pastIndexError } from './state-hash.js';

/** Wraps a control command in a proposal. */
export function controlProposal(command: Control): Proposal {
  return { kind: CommandKind.CONTROL, payload: ControlCommand.encode({ command }).finish() };
}

/** Applies a control command and returns an encoded `ControlResult`. A refused command changes nothing. */
export function applyControl(txn: StateTxn, at: AppliedMark, command: ControlCommand): Uint8Array {
  const outcome = dispatch(txn, at, command);
  return ControlResult.encode({ errorCode: outcome?.code ?? '', message: outcome?.message ?? '' }).finish();
}

function dispatch(txn: StateTxn, at: AppliedMark, { command }: ControlCommand): ControlOutcome {
  switch (command?.$case) {
    case 'beginChange':
      return beginChange(txn, at, command.value);
    case 'advanceChange':
    case 'requestAbort':
    case 'requestPromotion':
      return applyChangeStep(txn, at, command);
    case 'endChange': {
      const refusal = applyChangeStep(txn, at, command);
      if (refusal === undefined) pinLeaderOfChange(txn, at.term);
      return refusal;
    }
    case 'setPreferredZone':
      setPreferredZone(txn, command.value.zone);
      return undefined;
    case 'pinLeader':
      pinLeader(txn, at.term, command.value);
      return undefined;
    case 'recordEvent':
      if (command.value.event !== undefined) recordEvent(txn, at.index, command.value.event);
      return undefined;
    case 'setMember':
      return applySetMember(txn, at, command.value);
    case 'recordInstance':
      return applyInstance(txn, command.value);
    case 'forgetInstance':
      forgetInstance(txn, command.value.id);
      return undefined;
    // It concerns the state machine too, so `ReplicatedState` applies it.
    case 'jumpRevisions':
      return undefined;
    case 'hashState':
      return command.value.at === 0 || command.value.at > at.index
        ? undefined
        : pastIndexError(command.value.at, at.index);
    default:
      throw newerEntry(at.index, 'a command of the cluster');
  }
}

/** Stops a node at an entry that only a newer version knows. Skipping it would silently make the replicas differ. */
export function newerEntry(index: number, what: string): RaftctlError {
  return new RaftctlError(
    'E_VERSION_SKEW',
    `entry ${index} of the log is ${what} that this version does not know: a newer one wrote it`,
    { hint: 'start this node again with the version that the other nodes have; its data directory is as it was' },
  );
}

/** Invalid bytes decode to an empty command. */
export function decodeControl(payload: Uint8Array): ControlCommand {
  try {
    return ControlCommand.decode(payload);
  } catch {
    return ControlCommand.create();
  }
}
