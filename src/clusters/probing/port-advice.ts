import { parseAddress } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import { timeoutError } from '../../rpc/status-error.js';
import { probePort } from './port-probe.js';

/**
 * A port that hangs up on plain text seems to want TLS, and the other way round. If it hangs up on both, it is probably
 * the Raft port of another product.
 */
export async function withPortAdvice(error: RaftctlError, endpoints: readonly string[]): Promise<RaftctlError> {
  const texts = [error.message, ...error.facts];
  const closes =
    / (?:closes plain-text|closed the connection (?:during|at once)|cannot be secured: .*alert internal error)/;
  const endpoint = endpoints.find((one) => texts.some((text) => text.includes(`${one} `) && closes.test(text)));
  const address = parseAddress(endpoint ?? '');
  if (address === undefined) return error;
  const { state, certificates } = await probePort(address, { timeoutMs: 1000, tls: {} });
  if (state !== 'open' || certificates.length > 0) return error;
  return new RaftctlError('E_CONN_REFUSED', `${endpoint} takes the connection, and serves no client`, {
    facts: ['it may be a port for Raft, or a node with too many connections: see its log'],
    hint: 'give the port for clients, by default 2379 for etcd, 8200 for Vault, 4646 for Nomad and 8500 for Consul',
    retryable: error.retryable,
  });
}

/** A server that answers nothing does not show its kind either, and only its kind can explain the silence. */
export async function withSilenceAdvice(error: RaftctlError, endpoints: readonly string[]): Promise<RaftctlError> {
  const texts = [error.message, ...error.facts];
  const isOpen = async (endpoint: string) => {
    const address = parseAddress(endpoint);
    if (address === undefined || !texts.includes(timeoutError(endpoint, 'no').message)) return false;
    return (await probePort(address, { timeoutMs: 200 })).state === 'open';
  };
  if (!(await Promise.all(endpoints.map(isOpen))).includes(true)) return error;
  const fact = 'the port is open; if it is etcd, it may be waiting for a quorum: add --kind etcd for advice';
  return error.with({ facts: [...error.facts, fact] });
}

/** Names the CA that the server expects to be trusted, if its certificate could not be verified. */
export async function withIssuer(error: RaftctlError, endpoints: readonly string[]): Promise<RaftctlError> {
  const endpoint = endpoints.find((one) => error.message.includes(`${one} cannot be secured`));
  const address = /issuer|self.signed|unable to verify/.test(error.message) && parseAddress(endpoint ?? '');
  const [shown] = address ? (await probePort(address, { timeoutMs: 1000, tls: {} })).certificates : [];
  const issuer = shown?.x509?.issuer?.replaceAll('\n', ', ');
  return issuer ? error.with({ facts: [...error.facts, `its certificate is issued by ${issuer}`] }) : error;
}
