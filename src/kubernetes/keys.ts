/**
 * Where Kubernetes stores an object: `/registry/RESOURCE/[NAMESPACE/]NAME`. A custom resource has its group first.
 *
 *     keys.ts         the place of an object          encryption.ts   the prefix of an encrypted value
 *     objects.ts      a stored value ─► an object     decryption.ts   the API server's keys
 *     protobuf.ts     built-in kinds ─► JSON          census.ts       totals by namespace, and Secrets by key
 *     manifests.ts    an object ─► kubectl apply      changes.ts      the fields in which two objects differ
 *     yaml-text.ts    an object ─► text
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
  /** As kubectl takes them: plural, singular or short, with or without the group. */
  readonly resource?: readonly string[] | undefined;
  readonly namespace?: string | undefined;
}

const shortNames = new Map(
  Object.entries({
    ...{ cj: 'cronjobs', cm: 'configmaps', crd: 'customresourcedefinitions', deploy: 'deployments', ds: 'daemonsets' },
    ...{ ep: 'endpoints', ev: 'events', hpa: 'horizontalpodautoscalers', ing: 'ingresses', netpol: 'networkpolicies' },
    ...{ no: 'nodes', ns: 'namespaces', pdb: 'poddisruptionbudgets', po: 'pods', pv: 'persistentvolumes' },
    ...{ pvc: 'persistentvolumeclaims', rs: 'replicasets', sa: 'serviceaccounts', sc: 'storageclasses' },
    ...{ sts: 'statefulsets', svc: 'services' },
  }),
);

/** The keys of built-in resources lack their group. */
const builtInGroup = /^(?:apps|autoscaling|batch|policy|[a-z]+\.k8s\.io|(?:flowcontrol|rbac)\.[a-z]+\.k8s\.io)$/;

function isNameOf(resource: string, word: string): boolean {
  const [plural = '', group = ''] = resource.split(/\.(.*)/);
  const [name = '', typedGroup = group] = word.toLowerCase().split(/\.(.*)/);
  const names = [plural, ...[/s$/, /es$/].map((end) => plural.replace(end, '')), plural.replace(/ies$/, 'y')];
  const isInGroup = typedGroup === group || (group === '' && builtInGroup.test(typedGroup));
  return isInGroup && names.includes(shortNames.get(name) ?? name);
}

/** Applies a selection, and notices the names of resources that the data lacks, as after a typing error. */
export class Selector {
  readonly unmatched: Set<string>;
  /** Keys come in order, so the next one mostly has the same resource. */
  #last = { resource: '', isSelected: false };

  constructor(private readonly selection: Selection) {
    this.unmatched = new Set(selection.resource);
  }

  hasResource({ resource }: Pick<Place, 'resource'>): boolean {
    if (resource === this.#last.resource) return this.#last.isSelected;
    const words = this.selection.resource?.filter((word) => isNameOf(resource, word));
    for (const word of words ?? []) this.unmatched.delete(word);
    this.#last = { resource, isSelected: words?.length !== 0 };
    return this.#last.isSelected;
  }

  /** The object of a namespace counts as a part of it. */
  has(place: Place | undefined): boolean {
    const { resource, namespace: wanted } = this.selection;
    if (place === undefined) return resource === undefined && wanted === undefined;
    const namespace = place.resource === 'namespaces' ? place.name : place.namespace;
    return this.hasResource(place) && (wanted ?? namespace) === namespace;
  }

  /** Once all keys have been seen. */
  get warnings() {
    const message = `no key belongs to the resource ${[...this.unmatched].join(', ')}; kv usage lists the resources`;
    return this.unmatched.size === 0 ? [] : [{ code: 'W_NO_RESOURCE', message } as const];
  }
}

/** The API server's own records. They have the form of objects, but its API does not serve them. */
export function isInternal({ resource }: Pick<Place, 'resource'>): boolean {
  return ['masterleases', 'peerserverleases', 'ranges'].includes(resource);
}

/** Events and heartbeats, which change all the time. */
export function isChatter(place: Pick<Place, 'resource'>): boolean {
  return place.resource === 'events' || place.resource === 'leases' || isInternal(place);
}
