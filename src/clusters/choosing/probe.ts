/** Finds out the kind of the chosen cluster. No secret goes to a server before that server has shown its kind. */

import { normalizeAddress } from '../../base/address.js';
import { orError, RaftctlError } from '../../base/errors.js';
import type { Client } from '../../client/index.js';
import type { Access, ChosenCluster, Kind, OtherKind } from '../access/choice.js';
import { kinds, otherKinds, ownKind } from './kinds.js';

/** The kind of a cluster. With `absence`, no endpoint has shown it, and it is only assumed. */
export interface Detected {
  readonly kind: Kind;
  readonly absence?: RaftctlError;
  /** Set if a server has not answered in time, and the client of raftctl's own nodes cannot use it either. */
  readonly isSlowStranger?: boolean;
}

/** The parts of a connector that the probe uses. */
interface Prober {
  /** Whether to ask again for a short time while no endpoint answers, as a call does. */
  readonly retries: boolean;
  /** Replaces the chosen cluster, if the variables of a product's tool give it other credentials. */
  adopt(chosen: ChosenCluster): void;
  /** Opens a client of raftctl's own nodes. */
  nodes(lacksToken: boolean): Promise<Client>;
}

const recognition = () => import('../raftctl/recognise.js');

export function kindNamed(name: string | undefined): Kind | undefined {
  return kinds.find((kind) => kind.name === name);
}

/**
 * Asks the endpoints for their kind, unless it is stated: first whether they are raftctl's own nodes, then for each
 * other product. If those nodes serve a product's tool, its settings may name either kind, so that product asks first.
 */
export async function probeKind(given: Access, prober: Prober): Promise<Detected> {
  const sharing = otherKinds.find((kind) => kind.fromEnvironment(given.env).shared);
  const shared = await sharing?.fromEnvironment(given.env).shared?.identify(given);
  const access = { ...given, chosen: shared ?? given.chosen };
  const { flags, chosen } = access;
  prober.adopt(chosen);
  const stated = kindNamed(chosen.kind);
  if (stated !== undefined) return { kind: stated };

  const { findNodes, mayBeStranger } = await recognition();
  // With TLS, a token goes only to a server with the certificate of a node. In plain text, nothing shows the receiver.
  const lacksToken = flags.insecure && chosen.credentials['token-file'] !== undefined;
  const client = await orError(prober.nodes(lacksToken));
  if (client instanceof RaftctlError && !mayBeStranger(client)) throw client;
  const found =
    client instanceof RaftctlError
      ? { error: client, strangers: chosen.endpoints }
      : await findNodes(client.context, { lacksToken, retries: prober.retries });
  if (found === undefined) return { kind: ownKind };

  const { error, strangers } = found;
  const other = strangers.length === 0 ? undefined : await otherKindAt(access, strangers);
  if (typeof other === 'object') return { kind: other };
  // The other products trust other CAs, so the error of TLS says nothing about a server of unknown kind.
  if (other === 'timeout' && error.code === 'E_TLS')
    return { kind: ownKind, absence: unknownKind(strangers, error), isSlowStranger: true };
  // A proxy before the nodes need not pass health checks on.
  if (lacksToken && strangers.length > 0) return { kind: ownKind };
  const { withSilenceAdvice } = await import('../probing/port-advice.js');
  const absence = await withSilenceAdvice(await withPortAdvice(error, chosen), chosen.endpoints);
  // The user who has exported the certificates of a product probably means that product.
  return { kind: (shared && sharing) ?? ownKind, absence };
}

/** Corrects the error of a call that has reached a port for Raft. */
export async function withPortAdvice(error: RaftctlError, { endpoints }: ChosenCluster): Promise<RaftctlError> {
  if (!(await recognition()).mayBeStranger(error)) return error;
  return (await import('../probing/port-advice.js')).withPortAdvice(error, endpoints);
}

/** Asks only the endpoints at which something runs, so that a silent one costs no second timeout. */
async function otherKindAt(access: Access, endpoints: readonly string[]): Promise<OtherKind | 'timeout' | undefined> {
  const urls = access.chosen.urls.filter((url) => endpoints.includes(normalizeAddress(url)));
  const narrowed = { ...access, chosen: { ...access.chosen, endpoints, urls } };
  let failure: 'timeout' | undefined;
  for (const kind of otherKinds) {
    const answer = await kind.recognises(narrowed);
    if (answer) return kind;
    if (answer === undefined) failure = 'timeout';
  }
  return failure;
}

function unknownKind(endpoints: readonly string[], cause: RaftctlError): RaftctlError {
  const message = `no answer from ${endpoints.join(', ')} in time, so the product is unknown`;
  return new RaftctlError('E_CONN_TIMEOUT', message, {
    facts: [`if these are raftctl's own nodes: ${cause.message}`],
    hint: 'raise --dial-timeout, or name the product with --kind',
    retryable: true,
    cause,
  });
}
