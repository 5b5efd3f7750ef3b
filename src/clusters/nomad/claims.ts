import { randomUUID } from 'node:crypto';
import { countAt } from '../../base/json-fields.js';
import { CLAIM_SECONDS_MAX, type Claims } from '../claim.js';
import type { Api } from '../hashicorp/api.js';

const variable = 'raftctl/claim';
const path = `/v1/var/${variable}`;
const needs = `namespace "default" { variables { path "${variable}" { capabilities = ["write", "destroy"] } } }`;
const [missing, conflict] = [404, 409];

/** The lock of a variable. It has no items, so Nomad before 1.7 refuses the call, and does not take it for a write. */
export function nomadClaims(api: Api): Claims {
  // Nomad ends a lock after twice its time to live. A delay of 0 would mean the default of 15 s.
  const Lock = { ID: randomUUID(), TTL: `${CLAIM_SECONDS_MAX / 3}s`, LockDelay: '1ms' };
  const lock = (action: string, accepts: readonly number[]) =>
    api.call({ method: 'PUT', path: `${path}?lock-${action}`, body: { Lock }, needs, accepts });
  let isHeld = false;
  return {
    async hold() {
      if (isHeld && (await lock('renew', [missing, conflict])).status < 300) return true;
      isHeld = (await lock('acquire', [conflict])).status < 300;
      return isHeld;
    },
    async release() {
      if (!isHeld) return;
      isHeld = false;
      const { status, json } = await lock('release', [missing, conflict]);
      const index = status < 300 ? countAt(json, 'ModifyIndex') : undefined;
      // The index keeps this from deleting the variable if the next run has locked it already.
      if (index) await api.call({ method: 'DELETE', path: `${path}?cas=${index}`, needs, accepts: [conflict] });
    },
  };
}
