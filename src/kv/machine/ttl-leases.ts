/**
 * A write with a TTL grants a lease for its key. Such a lease ends when no key has it any more.
 *
 * Applying the write that takes the key away does not remove the lease. Reads hide it from then on, and the leader
 * revokes it with an ordinary command. So every release of this data format computes the same state.
 */
import type { KvLease } from '../../gen/raftctl/v1/store.js';
import type { StateView } from '../../node/ports.js';
import { changeKey, decodeChange } from './records.js';

/** Far from the small ids that people choose, and exact in JavaScript. */
const TTL_LEASE_ID_BASE = 2 ** 52 - 1;

/** The id for the lease of the write that makes this revision. */
export function ttlLeaseId(revision: number): number {
  return TTL_LEASE_ID_BASE + revision;
}

/** Whether a write with a TTL made this lease, and it has lost its keys. The id names that write's revision. */
export function isOrphaned(view: StateView, { id, keys }: KvLease): boolean {
  const revision = Number(id) - TTL_LEASE_ID_BASE;
  if (keys > 0 || revision < 1) return false;
  const write = view.get(changeKey({ revision, sub: 0 }));
  return write !== undefined && decodeChange(write).at.lease === id;
}
