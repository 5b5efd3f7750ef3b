import { orError, RaftctlError } from '../../base/errors.js';
import { LeaseService } from '../../gen/etcdserverpb/etcd.js';
import { disconnectError } from '../../rpc/status-error.js';
import { type Claims, leaseClaims } from '../claim.js';
import type { EtcdConnection } from './connection.js';

export function etcdClaims(connection: EtcdConnection): Claims {
  return leaseClaims({
    async grant(ID, ttlSeconds) {
      const result = await orError(
        connection.change('voter', LeaseService.leaseGrant, { ID, TTL: String(ttlSeconds) }),
      );
      if (!(result instanceof RaftctlError)) return Number(result.TTL);
      if (result.code === 'E_CONFLICT') return 0;
      throw result;
    },
    async renew(ID) {
      // The member of the last renewal may be the one that restarts.
      await connection.survey();
      const url = await connection.urlOf('voter');
      const signal = AbortSignal.timeout(connection.options.dialTimeoutMs);
      for await (const { TTL } of connection.follow(url, LeaseService.leaseKeepAlive, { ID }, signal))
        return Number(TTL);
      throw disconnectError(`${url} has ended the stream`);
    },
    revoke: (ID) => connection.change('voter', LeaseService.leaseRevoke, { ID }),
  });
}
