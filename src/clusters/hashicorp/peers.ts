import { RaftctlError } from '../../base/errors.js';
import { listAt, serversMax, textAt } from '../../base/json-fields.js';
import type { Answer } from '../probing/http.js';
import type { Identity } from './api.js';

/**
 * Nomad and Consul tell no id of their cluster without a token. They do tell the Raft addresses of its voters.
 * @param ownPath a list that only this product has, and that needs neither a token nor a leader
 */
export async function identifyByPeers(
  ownPath: string,
  get: (path: string) => Promise<Answer>,
): Promise<Identity | undefined> {
  const [answer, own] = await Promise.all([get('/v1/status/peers?stale'), get(ownPath)]);
  if (own.status !== 500 && !Array.isArray(own.json)) return undefined;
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
    failed: own.status === 500 ? [ownPath] : [],
  };
}
