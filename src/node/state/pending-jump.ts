/**
 * A plan of a restore or a recovery has fixed revisions, and may be used again after the next loss. So it leaves this
 * record, and the first leader moves the revisions on to its own time, before the first read or write.
 */

import type { StateTxn, StateView } from '../ports.js';
import { KeyspacePrefix } from './keyspace.js';

const KEY = Uint8Array.of(KeyspacePrefix.pendingJump);

export function isJumpPending(view: StateView): boolean {
  return view.get(KEY) !== undefined;
}

export function setJumpPending(txn: StateTxn, isPending: boolean): void {
  if (isPending) txn.put(KEY, Uint8Array.of(1));
  else txn.delete(KEY);
}
