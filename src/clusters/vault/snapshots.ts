import { RaftctlError, usageError } from '../../base/errors.js';
import { retry } from '../../base/poll.js';
import type { VerifiedSnapshot } from '../../snapshots/format.js';
import type { Api, Contact } from '../hashicorp/api.js';
import { downloadArchive } from '../hashicorp/snapshots.js';
import type { Snapshots } from '../snapshots.js';
import { appliedBy, isActive } from './contacts.js';
import { openbao } from './product.js';

const call = {
  path: '/v1/sys/storage/raft/snapshot',
  needs: 'path "sys/storage/raft/snapshot" { capabilities = ["read"] }',
};

/** A standby of OpenBao would send its own data, however old that is. So a backup comes from a server that leads. */
export function vaultSnapshots(api: Api): Snapshots {
  return {
    async identify() {
      const own = (await api.contacts()).find(({ isOwn }) => isOwn);
      const id = own?.identity?.marks[0];
      if (id !== undefined) return { product: 'vault', id };
      throw new RaftctlError('E_NO_LEADER', 'no Vault server tells the id of its cluster', { hint: 'raftctl doctor' });
    },
    async download({ from, stale }) {
      const { name } = api.product;
      if ((stale && api.product !== openbao) || from !== undefined) {
        const hint = "leave it out; without an active server, stop one that survives and copy its storage's path";
        const flag = from === undefined ? '--stale' : '--from';
        throw usageError(
          `only ${name}'s active server takes a snapshot${api.product === openbao ? ' with all writes' : ''}, so there is no ${flag}`,
          hint,
        );
      }
      const timing = { intervalMs: 250, timeoutMs: api.target.timeoutMs };
      const source = await retry(
        () => chooseSource(api, stale),
        timing,
        (error) => error instanceof RaftctlError && error.retryable,
      );
      const applied = stale ? 0 : (appliedBy(source) ?? 0);
      return { ...(await downloadArchive(api, call, source.url)), accept: (snapshot) => accept(snapshot, applied) };
    },
  };
}

/** The active server. With `stale`, it may be the standby that has applied most. */
async function chooseSource(api: Api, stale: boolean): Promise<Contact> {
  const known = await api.contacts();
  const [via] = known.filter(({ isOwn }) => isOwn);
  const named = known.flatMap(({ isOwn, identity }) => (isOwn && identity?.urls) || []);
  const met = via === undefined || known.some(isActive) ? [] : await api.meetThrough(via.url, named, known);
  const own = [...known, ...met].filter(({ isOwn }) => isOwn);
  const [newest] = own.toSorted((a, b) => (appliedBy(b) ?? 0) - (appliedBy(a) ?? 0));
  const source = own.find(isActive) ?? (stale ? newest : undefined);
  if (source !== undefined) return source;
  throw new RaftctlError('E_NO_LEADER', `no ${api.product.name} server that answers says that it is active`, {
    facts: [
      ...[...known, ...met].flatMap(({ error }) => error?.message ?? []),
      ...new Set(named.map((url) => `a standby names ${url}`)),
    ],
    hint: 'add the active server to the endpoints with -e, or see raftctl doctor',
    retryable: true,
  });
}

/** @param applied the index that the active server had before. A load balancer may have chosen a standby since. */
function accept({ details, index }: VerifiedSnapshot, applied: number): void {
  if ((index ?? 0) < applied) {
    throw new RaftctlError(
      'E_CONN_REFUSED',
      `a standby has sent a snapshot of index ${index}, and the leader has ${applied}`,
      {
        hint: 'give the address of each server, not that of a load balancer',
        retryable: true,
      },
    );
  }
  // If its seal fails, Vault has already sent the other entries and the status 200.
  if (details.hasSealedSums === true) return;
  throw new RaftctlError('E_CORRUPT', 'the snapshot lacks SHA256SUMS.sealed, which a restore needs', {
    hint: 'check that Vault reaches its seal, such as the KMS',
  });
}
