import { orError, RaftctlError } from '../../base/errors.js';
import { textAt } from '../../base/json-fields.js';
import { CLAIM_SECONDS_MAX, type Claims } from '../claim.js';
import type { Api } from '../hashicorp/api.js';

const key = 'raftctl/claim';
const needs = `session_prefix "" { policy = "write" } key "${key}" { policy = "write" }`;

/** A lock. Its session has no health check, because the run itself takes the servers down. */
export function consulClaims(api: Api): Claims {
  let session: string | undefined;
  const put = (path: string, body?: unknown) => api.call({ method: 'PUT', path: `/v1/${path}`, body, needs });
  const isAlive = async () => {
    const result = session && (await orError(put(`session/renew/${session}`)));
    // Consul answers 404 for a session that has ended.
    if (result instanceof RaftctlError && result.code !== 'E_VERSION_SKEW') throw result;
    return result !== undefined && !(result instanceof RaftctlError);
  };
  const release = async () => {
    if (session !== undefined) await put(`session/destroy/${session}`);
    session = undefined;
  };
  return {
    async hold() {
      if (await isAlive()) return true;
      // Consul ends a session after up to twice its time to live. Older versions know only `Checks`.
      const settings = { TTL: `${CLAIM_SECONDS_MAX / 2}s`, Checks: [], NodeChecks: [], LockDelay: '1ms' };
      const created = await put('session/create', { Name: 'raftctl', Behavior: 'delete', ...settings });
      const id = encodeURIComponent(textAt(created.json, 'ID') ?? '');
      const isTaken = (await put(`kv/${key}?acquire=${id}`)).json === true;
      session = id;
      if (!isTaken) await release();
      return isTaken;
    },
    release,
  };
}
