import { RaftctlError, usageError } from '../../base/errors.js';
import type { Api } from '../hashicorp/api.js';
import { downloadArchive } from '../hashicorp/snapshots.js';
import type { Snapshots, VerifiedSnapshot } from '../snapshots.js';

const call = {
  path: '/v1/sys/storage/raft/snapshot',
  needs: 'path "sys/storage/raft/snapshot" { capabilities = ["read"] }',
};

/** Only the active server takes a snapshot. A standby redirects to it. */
export function vaultSnapshots(api: Api): Snapshots {
  return {
    async identify() {
      const own = (await api.contacts()).find(({ isOwn }) => isOwn);
      const id = own?.identity?.marks[0];
      if (id !== undefined) return { product: 'vault', id };
      throw new RaftctlError('E_NO_LEADER', 'no Vault server tells the id of its cluster', { hint: 'raftctl doctor' });
    },
    async download({ from, stale }) {
      if (stale || from !== undefined) {
        const hint = "leave it out; without an active server, stop one that survives and copy its storage's path";
        throw usageError(
          `only Vault's active server takes a snapshot, so there is no ${stale ? '--stale' : '--from'}`,
          hint,
        );
      }
      return { ...(await downloadArchive(api, call)), accept };
    },
  };
}

/** If its seal fails, Vault has already sent the other entries and the status 200. */
function accept({ details }: VerifiedSnapshot): void {
  if (details['hasSealedSums'] === true) return;
  throw new RaftctlError('E_CORRUPT', 'the snapshot lacks SHA256SUMS.sealed, which a restore needs', {
    hint: 'check that Vault reaches its seal, such as the KMS',
  });
}
