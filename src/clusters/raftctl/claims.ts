import { orError, RaftctlError } from '../../base/errors.js';
import { grantLeaseWithId, renewLease, revokeLease } from '../../client/index.js';
import type { ClientContext } from '../../client/routing/context.js';
import { type Claims, leaseClaims } from '../claim.js';

/** Only the key-value store has leases. On another state machine, the grant fails. */
export function ownClaims(context: ClientContext): Claims {
  return leaseClaims({
    grant: (id, ttlSeconds) => grantLeaseWithId(context, id, ttlSeconds),
    async renew(id) {
      const result = await orError(renewLease(context, id));
      if (result instanceof RaftctlError && result.code !== 'E_NOT_FOUND') throw result;
      return result instanceof RaftctlError ? 0 : result.ttlSeconds;
    },
    revoke: (id) => revokeLease(context, id),
  });
}
