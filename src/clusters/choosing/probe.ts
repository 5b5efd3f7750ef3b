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
}

const recognition = () => import('../raftctl/recognise.js');

export function kindNamed(name: string | undefined): Kind | undefined {
  return kinds.find((kind) => kind.name === name);
}

/** raftctl's own nodes serve the tools of some products. Such a tool's variables may thus name either kind. */
export async function withSharedVariables(access: Access): Promise<ChosenCluster> {
  let { chosen } = access;
  for (const kind of otherKinds.filter(({ name }) => (chosen.kind ?? name) === name)) {
    chosen = (await kind.fromEnvironment(access.env).shared?.settle({ ...access, chosen })) ?? chosen;
  }
  return chosen;
}

/** With TLS, a token goes only to a server with the certificate of a node. In plain text, nothing shows the receiver. */
export function hasPlainToken({ flags, chosen }: Access): boolean {
  return flags.insecure && chosen.credentials['token-file'] !== undefined;
}

/** Whether a call for raftctl's own nodes may have failed because it has met another product. */
export async function mayBeOtherProduct(error: RaftctlError): Promise<boolean> {
  return (await recognition()).mayBeStranger(error);
}

/**
 * Asks the endpoints, unless the kind is stated. raftctl's own nodes are asked first, and with the client that the
 * command then uses, so that they cost no extra round trip.
 * @param first opens that client, or is the error of the command's own first call
 */
export async function probeKind(access: Access, first: (() => Promise<Client>) | RaftctlError): Promise<Detected> {
  const { chosen } = access;
  const stated = kindNamed(chosen.kind);
  if (stated !== undefined) return { kind: stated };
  const { findNodes, findNodesWithoutToken, mayBeStranger } = await recognition();
  const find = hasPlainToken(access) ? findNodesWithoutToken : findNodes;
  const found = first instanceof RaftctlError ? first : await orError(first().then(({ context }) => find(context)));
  if (found instanceof RaftctlError && !mayBeStranger(found)) throw found;
  if (found === undefined) return { kind: ownKind };
  const { error, strangers } = found instanceof RaftctlError ? { error: found, strangers: chosen.endpoints } : found;
  const other = strangers.length === 0 ? undefined : await otherKindAt(access, strangers);
  if (other !== undefined) return { kind: other };
  // A proxy before the nodes need not pass health checks on.
  if (hasPlainToken(access) && strangers.length > 0) return { kind: ownKind };
  const { withSilenceAdvice } = await import('../probing/port-advice.js');
  const absence = await withSilenceAdvice(await withPortAdvice(error, chosen), chosen.endpoints);
  return { kind: kindNamed(chosen.likelyKind) ?? ownKind, absence };
}

/** Corrects the error of a call that has reached a port for Raft. */
export async function withPortAdvice(error: RaftctlError, { endpoints }: ChosenCluster): Promise<RaftctlError> {
  if (!(await mayBeOtherProduct(error))) return error;
  return (await import('../probing/port-advice.js')).withPortAdvice(error, endpoints);
}

/** Asks only the endpoints at which something runs, so that a silent one costs no second timeout. */
async function otherKindAt(access: Access, endpoints: readonly string[]): Promise<OtherKind | undefined> {
  const urls = access.chosen.urls.filter((url) => endpoints.includes(normalizeAddress(url)));
  const narrowed = { ...access, chosen: { ...access.chosen, endpoints, urls } };
  for (const kind of otherKinds) if (await kind.recognises(narrowed)) return kind;
  return undefined;
}
