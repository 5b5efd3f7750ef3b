/**
 * Where Kubernetes stores an object: `/registry/RESOURCE/[NAMESPACE/]NAME`. A custom resource has its group first.
 *
 *     keys.ts         the place of an object          encryption.ts   the prefix of an encrypted value
 *     objects.ts      a stored value ─► an object     decryption.ts   the API server's keys
 *     protobuf.ts     built-in kinds ─► JSON          census.ts       totals by namespace, and Secrets by key
 *     manifests.ts    an object ─► kubectl apply      changes.ts      the fields in which two objects differ
 *
 * This folder reads no cluster, and never talks to an API server.
 */

/** The API server's default prefix, and that of OpenShift. */
export const ROOTS: readonly string[] = ['/registry/', '/kubernetes.io/'];

export interface Place {
  /** As kubectl names it: `deployments`, or `widgets.example.com`. */
  readonly resource: string;
  /** Null for an object of the whole cluster. */
  readonly namespace: string | null;
  readonly name: string;
  /** All keys of the resource begin with it. */
  readonly prefix: string;
}

/** The resources whose keys still have an older name. */
const renamed = new Map([
  ['minions', 'nodes'],
  ['controllers', 'replicationcontrollers'],
  ['ingress', 'ingresses'],
  ['services/specs', 'services'],
  ['services/endpoints', 'endpoints'],
]);

const keyPattern =
  /^(\/(?:registry|kubernetes\.io)\/(?:([^/]*\.[^/]*)\/)?(services\/(?:specs|endpoints)|[^/]+)\/)(?:([^/]+)\/)?([^/]+)$/;

/** Undefined for a key that holds no object. */
export function placeOf(key: string | Uint8Array): Place | undefined {
  if (typeof key !== 'string' && key[0] !== 0x2f) return undefined;
  const [, prefix, group, stored = '', namespace = null, name = ''] = keyPattern.exec(textOf(key)) ?? [];
  if (prefix === undefined) return undefined;
  return { resource: group ? `${stored}.${group}` : (renamed.get(stored) ?? stored), namespace, name, prefix };
}

function textOf(key: string | Uint8Array): string {
  return typeof key === 'string' ? key : Buffer.from(key.buffer, key.byteOffset, key.length).toString();
}

/** The objects that the user has asked for. */
export interface Selection {
  /** Plural or singular, with or without the group. */
  readonly resource?: readonly string[] | undefined;
  readonly namespace?: string | undefined;
}

export function isResourceSelected({ resource }: Pick<Place, 'resource'>, { resource: words }: Selection): boolean {
  const [plural = ''] = resource.split('.');
  const names = [resource, plural, ...[/s$/, /es$/].map((end) => plural.replace(end, '')), plural.replace(/ies$/, 'y')];
  return words?.some((word) => names.includes(word.toLowerCase())) ?? true;
}

/** The object of a namespace counts as a part of it. */
export function isSelected(place: Place | undefined, selection: Selection): boolean {
  if (place === undefined) return selection.resource === undefined && selection.namespace === undefined;
  const namespace = place.resource === 'namespaces' ? place.name : place.namespace;
  return (selection.namespace ?? namespace) === namespace && isResourceSelected(place, selection);
}

/** The API server's own records. They have the form of objects, but its API does not serve them. */
export function isInternal({ resource }: Pick<Place, 'resource'>): boolean {
  return ['masterleases', 'peerserverleases', 'ranges'].includes(resource);
}

/** Events and heartbeats, which change all the time. */
export function isChatter(place: Pick<Place, 'resource'>): boolean {
  return place.resource === 'events' || place.resource === 'leases' || isInternal(place);
}
