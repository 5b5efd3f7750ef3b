import { type LeaderPin, LeaderPreference } from '../../gen/raftctl/v1/control.js';
import { ChangeResult } from '../../gen/raftctl/v1/member.js';
import type { StateTxn, StateView } from '../ports.js';
import { newestChange } from './change-records.js';
import { KeyspacePrefix } from './keyspace.js';

/** The record exists only while a zone is preferred. */
const KEY = Uint8Array.of(KeyspacePrefix.leaderPreference);

/** The zone is empty if there is no preference. */
export function readPreference(view: StateView): LeaderPreference {
  return LeaderPreference.decode(view.get(KEY) ?? new Uint8Array());
}

/** Sets or clears the zone. Either way, earlier pins end. */
export function setPreferredZone(txn: StateTxn, zone: string): void {
  if (zone === '') txn.delete(KEY);
  else write(txn, { zone, pins: [] });
}

/**
 * Records an operator's choice of a leader. The pin of the current leader stays, because the transfer may fail.
 * @param term the term of the entry
 */
export function pinLeader(txn: StateTxn, term: number, pin: LeaderPin): void {
  const { zone, pins } = readPreference(txn);
  if (zone === '') return;
  const kept = pins.filter((old) => old.term === term && old.term !== pin.term);
  write(txn, { zone, pins: [...kept, pin] });
}

/** Pins the leader that a change has asked for, if that change has just succeeded. */
export function pinLeaderOfChange(txn: StateTxn, term: number): void {
  const change = newestChange(txn);
  const node = change?.result === ChangeResult.DONE ? change.request?.leaderAfter : undefined;
  if (node !== undefined) pinLeader(txn, term, { node, term });
}

function write(txn: StateTxn, preference: LeaderPreference): void {
  txn.put(KEY, LeaderPreference.encode(preference).finish());
}
