/** Makes an object fit for `kubectl apply`. */
import { listOf, partOf } from './objects.js';
import type { JsonObject } from './protobuf.js';

/** An owner that is created again gets a new uid. With the old one, the garbage collector would delete the object. */
const serverMetadata = [
  ...['uid', 'resourceVersion', 'generation', 'selfLink', 'managedFields', 'ownerReferences'],
  ...['creationTimestamp', 'deletionTimestamp', 'deletionGracePeriodSeconds'],
];
const jobLabels = ['controller-uid', 'batch.kubernetes.io/controller-uid'];

/** By API version and kind: further fields that refer to the old object, or that the server has assigned. */
const cleaners: Readonly<Record<string, (object: JsonObject) => void>> = {
  'v1.Service'(service) {
    const spec = partOf(service, 'spec');
    // An address that a client has chosen, as for kube-dns, may be known elsewhere.
    const isChosen = listOf(partOf(service, 'metadata')['managedFields']).some((manager) =>
      Object.keys(partOf(manager, 'fieldsV1', 'f:spec')).some((field) => field.startsWith('f:clusterIP')),
    );
    if (spec['clusterIP'] !== 'None' && !isChosen) drop(spec, ['clusterIP', 'clusterIPs']);
  },
  'v1.Pod': (pod) => drop(partOf(pod, 'spec'), ['ephemeralContainers']),
  // With the old uid, the volume would count as released, and its data could be deleted.
  'v1.PersistentVolume': (volume) => drop(partOf(volume, 'spec', 'claimRef'), ['uid', 'resourceVersion']),
  'v1.PersistentVolumeClaim': (claim) =>
    drop(partOf(claim, 'metadata', 'annotations'), [
      'pv.kubernetes.io/bind-completed',
      'pv.kubernetes.io/bound-by-controller',
    ]),
  // The server issues a new token. With the old uid of the account, it would delete the Secret.
  'v1.Secret'(secret) {
    if (secret['type'] !== 'kubernetes.io/service-account-token') return;
    drop(secret, ['data']);
    drop(partOf(secret, 'metadata', 'annotations'), ['kubernetes.io/service-account.uid']);
  },
  'batch/v1.Job'(job) {
    const spec = partOf(job, 'spec');
    if (spec['manualSelector'] === true) return;
    drop(spec, ['selector']);
    for (const parent of [job, partOf(spec, 'template')]) drop(partOf(parent, 'metadata', 'labels'), jobLabels);
  },
};

function drop(object: JsonObject, fields: readonly string[]): void {
  for (const field of fields) delete object[field];
}

/** Removes the fields that the server owns. */
export function dropServerFields(object: JsonObject): void {
  cleaners[typeOf(object)]?.(object);
  drop(object, ['status']);
  drop(partOf(object, 'metadata'), serverMetadata);
  drop(partOf(object, 'metadata', 'annotations'), ['kubectl.kubernetes.io/last-applied-configuration']);
}

export function typeOf(object: JsonObject): string {
  return `${object['apiVersion']}.${object['kind']}`;
}

/**
 * The order for `kubectl apply`: an object comes after those that it needs. State comes before all that would create it
 * anew, such as a claim before its StatefulSet, and a password before the resource of its operator.
 */
const stages = [
  'namespaces customresourcedefinitions.apiextensions.k8s.io',
  'priorityclasses runtimeclasses storageclasses volumeattributesclasses ingressclasses deviceclasses csidrivers',
  // Kubernetes deletes a token whose account is missing.
  'serviceaccounts roles clusterroles persistentvolumes',
  'secrets configmaps persistentvolumeclaims rolebindings clusterrolebindings',
  'services endpoints endpointslices networkpolicies limitranges resourceclaims resourceclaimtemplates',
  '(owned-custom)',
  '(custom)',
  '(others)',
  'pods',
  // These can refuse other objects, or need a server that does not run yet.
  'resourcequotas apiservices.apiregistration.k8s.io validatingwebhookconfigurations mutatingwebhookconfigurations',
  'validatingadmissionpolicybindings mutatingadmissionpolicybindings',
];
const ranks = new Map(stages.flatMap((stage, rank) => stage.split(' ').map((name) => [name, rank])));

/** Objects of a lower rank come first. Call it before `dropServerFields`. */
export function rankOf(resource: string, object: JsonObject): number {
  const isOwned = listOf(partOf(object, 'metadata')['ownerReferences']).length > 0;
  const sort = !resource.includes('.') ? '(others)' : isOwned ? '(owned-custom)' : '(custom)';
  return ranks.get(resource) ?? ranks.get(sort)!;
}

/**
 * Whether servers may refuse the API version in which an object is stored. A built-in alpha or beta version is removed
 * in time, and mostly is switched off before that.
 * @param definition that of a custom resource, if it is known
 */
export function mayBeUnserved(resource: string, apiVersion: string, definition?: JsonObject): boolean {
  const version = apiVersion.split('/').at(-1);
  if (definition !== undefined)
    return !listOf(partOf(definition, 'spec')['versions']).some(({ name, served }) => name === version && served);
  const isBuiltIn = !resource.includes('.') || resource.endsWith('.apiregistration.k8s.io');
  return isBuiltIn && /alpha|beta/.test(version ?? '');
}
