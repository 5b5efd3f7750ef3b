/**
 * Where Kubernetes stores an object: `/registry/RESOURCE/[NAMESPACE/]NAME`. A custom resource has its group first.
 *
 *     keys.ts          the place of an object         encryption.ts        the prefix of an encrypted value
 *     encodings.ts     the first bytes of a value     encryption-file.ts   the API server's keys
 *     objects.ts       a stored value ─► an object    decryption.ts        the ciphers
 *     protobuf.ts      built-in kinds ─► JSON         census.ts            totals by namespace and by encryption key
 *     cbor.ts          custom kinds ─► JSON           remains.ts           Secrets in free pages
 *     compression.ts   the frame around either        changes.ts           the fields in which two objects differ
 *     manifests.ts     an object ─► kubectl apply     left-out.ts          the objects that need not come back
 *     yaml-text.ts     an object ─► text
 *
 * This folder reads no cluster, and never talks to an API server.
 */

import { encodingOf } from './encodings.js';

/** The API server's default prefix, and the two of OpenShift. */
export const ROOTS: readonly string[] = ['/registry/', '/kubernetes.io/', '/openshift.io/'];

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
  ['useridentities', 'identities'],
]);

/** An aggregated API server may repeat its group. OpenShift has `oauth/clients` for `oauthclients`. */
const keyPattern = new RegExp(
  `^((?:${ROOTS.map(RegExp.escape).join('|')})(?:([^/.]*\\.[^/]*)/){0,2}` +
    '(services/(?:specs|endpoints)|(?<=^/openshift\\.io/)oauth/\\w+|[^/.]+)/)(?:([^/]+)/)?([^/]+)$',
);

/** Undefined for a key that is outside the roots, or has another form. */
export function placeOf(key: string | Uint8Array): Place | undefined {
  if (typeof key !== 'string' && key[0] !== 0x2f) return undefined;
  const [, prefix, group, stored = '', namespace = null, name = ''] = keyPattern.exec(textOf(key)) ?? [];
  if (prefix === undefined) return undefined;
  const resource = group ? `${stored}.${group}` : (renamed.get(stored) ?? stored.replace('/', ''));
  return { resource, namespace, name, prefix };
}

/** Whether a key is that of a Secret, also if the API server was given another prefix. */
export function isSecretKey(key: string | Uint8Array): boolean {
  const place = placeOf(key);
  return place === undefined ? /^\/(?:.+\/)?secrets\/[^/]+\/[^/]+$/.test(textOf(key)) : place.resource === 'secrets';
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
const builtInGroup =
  /^(?:apps|autoscaling|batch|policy|[a-z]+\.(?:k8s|openshift)\.io|(?:flowcontrol|rbac)\.[a-z]+\.k8s\.io)$/;

function isNameOf(resource: string, word: string): boolean {
  const [plural = '', group = ''] = resource.split(/\.(.*)/);
  const [name = '', typedGroup = group] = word.toLowerCase().split(/\.(.*)/);
  const names = [plural, ...[/s$/, /es$/].map((end) => plural.replace(end, '')), plural.replace(/ies$/, 'y')];
  const isInGroup = typedGroup === group || (group === '' && builtInGroup.test(typedGroup));
  return isInGroup && names.includes(shortNames.get(name) ?? name);
}

/**
 * Applies a selection. It notices the names of resources that the data lacks, as after a typing error, and the objects
 * of which it cannot tell whether they are selected.
 */
export class Selector {
  readonly unmatched: Set<string>;
  readonly unplaced = { count: 0, first: '' };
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

  /** Takes a pair without a place that is left out. It counts if its value is an object. */
  skip(key: string | Uint8Array, value: Uint8Array): void {
    if (encodingOf(value) !== undefined && this.unplaced.count++ === 0) this.unplaced.first = textOf(key);
  }

  /** Once all keys have been seen. */
  get warnings() {
    const { count, first } = this.unplaced;
    const message = `no key belongs to the resource ${[...this.unmatched].join(', ')}; kv usage lists the resources`;
    const keys = count > 1 ? `${first} and ${count - 1} more` : first;
    const unplaced = `left out, because the key has an unknown prefix or form: ${keys}; select such objects by --prefix alone`;
    return [
      ...(this.unmatched.size === 0 ? [] : [{ code: 'W_NO_RESOURCE', message } as const]),
      ...(count === 0 ? [] : [{ code: 'W_UNPLACED', message: unplaced } as const]),
    ];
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
