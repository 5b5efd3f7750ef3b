/** Makes an object fit for `kubectl apply`. */
import { isObject, partOf } from './objects.js';
import type { Json, JsonObject } from './protobuf.js';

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

function listOf(value: Json | undefined): JsonObject[] {
  return Array.isArray(value) ? value.filter(isObject) : [];
}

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

/** Without its status, such an object would do its work again. */
export function hasFinished(object: JsonObject): boolean {
  const { phase, conditions } = partOf(object, 'status');
  if (typeOf(object) === 'v1.Pod') return phase === 'Succeeded' || phase === 'Failed';
  const hasEnded = ({ type, status }: JsonObject) => (type === 'Complete' || type === 'Failed') && status === 'True';
  return typeOf(object) === 'batch/v1.Job' && listOf(conditions).some(hasEnded);
}

/** Whether a controller creates the object again by itself. */
export function isMadeByController(object: JsonObject): boolean {
  const { ownerReferences, name, annotations, labels } = partOf(object, 'metadata');
  if (listOf(ownerReferences).some((owner) => owner['controller'])) return true;
  if (object['apiVersion'] !== 'v1') return false;
  if (object['kind'] === 'Endpoints') return isObject(labels) && 'endpoints.kubernetes.io/managed-by' in labels;
  if (object['kind'] === 'ConfigMap') return name === 'kube-root-ca.crt';
  const isBare = Object.keys(object).length === 3 && !annotations && !labels;
  return object['kind'] === 'ServiceAccount' && name === 'default' && isBare;
}
