import { RaftctlError } from '../../base/errors.js';
import { ControlCommand, ControlResult } from '../../gen/raftctl/v1/control.js';
import type { StateTxn } from '../ports.js';
import { advanceChange, beginChange, endChange, requestAbort, requestPromotion } from './change-records.js';
import { recordEvent } from './history-records.js';
import type { ControlOutcome, ControlPosition } from './keyspace.js';
import { applyInstance, applySetMember } from './member-records.js';
import { checkHashState } from './state-hash.js';

/**
 * Applies a command of the cluster's own to its records (proto/raftctl/v1/control.proto), within the transaction of its turn. Every replica
 * does the same: nothing here looks at anything but the keyspace and the position. A command that no longer fits changes nothing.
 *
 * @param txn the node's whole keyspace
 * @returns an encoded `ControlResult`
 */
export function applyControl(txn: StateTxn, at: ControlPosition, command: ControlCommand): Uint8Array {
  const outcome = carryOut(txn, at, command);
  return ControlResult.encode({ errorCode: outcome?.code ?? '', message: outcome?.message ?? '' }).finish();
}

function carryOut(txn: StateTxn, at: ControlPosition, { command }: ControlCommand): ControlOutcome {
  switch (command?.$case) {
    case 'beginChange':
      return beginChange(txn, at, command.value);
    case 'advanceChange':
      return advanceChange(txn, command.value);
    case 'requestAbort':
      return requestAbort(txn, at, command.value);
    case 'requestPromotion':
      return requestPromotion(txn, at, command.value);
    case 'endChange':
      return endChange(txn, at, command.value);
    case 'recordEvent':
      if (command.value.event !== undefined) recordEvent(txn, at.index, command.value.event);
      return undefined;
    case 'setMember':
      return applySetMember(txn, at, command.value);
    case 'recordInstance':
      return applyInstance(txn, command.value);
    case 'hashState':
      return checkHashState(at, command.value);
    default:
      throw newerEntry(at.index, 'a command of the cluster');
  }
}

/**
 * Why a node stops at an entry of a kind that it does not know. A leader writes nothing that a member is known not to understand, so that a newer
 * version has been here and gone, or the node that wrote it had not heard of this one. To go past it would be to apply it otherwise than those
 * who know it: replicas would differ from here on, and nobody would be told.
 */
export function newerEntry(index: number, what: string): RaftctlError {
  return new RaftctlError(
    'E_VERSION_SKEW',
    `entry ${index} of the log is ${what} that this version does not know: a newer one wrote it`,
    { hint: 'start this node again with the version that the other nodes have; its data directory is as it was' },
  );
}

/** An empty command for bytes that are none. */
export function decodeControl(payload: Uint8Array): ControlCommand {
  try {
    return ControlCommand.decode(payload);
  } catch {
    return ControlCommand.create();
  }
}

/** A command in a few words, for the list of entries. */
export function describeControl(payload: Uint8Array): string {
  return `control ${decodeControl(payload).command?.$case ?? 'unknown'}`;
}
