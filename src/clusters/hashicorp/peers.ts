import { RaftctlError } from '../../base/errors.js';
import type { Identity } from './api.js';
import { listAt, serversMax, textAt } from './fields.js';
import type { Answer } from './http.js';

/** Nomad and Consul tell no id of their cluster without a token. They do tell the Raft addresses of its voters. */
export async function identifyByPeers(get: (path: string) => Promise<Answer>): Promise<Identity | undefined> {
  const answer = await get('/v1/status/peers?stale');
  const { url, status, json, text } = answer;
  if (status === 500 && /no (known \w+ )?servers|rpc error/i.test(text)) {
    const hint = 'give the addresses of the servers with -e';
    throw new RaftctlError('E_NO_LEADER', `${url} is a client agent, and reaches no server`, { hint });
  }
  if (status !== 200 || !(json === null || Array.isArray(json))) return undefined;
  return {
    marks: listAt(json)
      .slice(0, serversMax)
      .flatMap((peer) => textAt(peer) ?? []),
    answers: [answer],
  };
}
