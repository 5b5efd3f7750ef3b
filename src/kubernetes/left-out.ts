/**
 * The objects that a list of manifests leaves out. An owner alone is no reason: a claim, a password or a custom
 * resource that is created again is empty or new. So this file lists the kinds that come back whole, and all others stay.
 */
import { typeOf } from './manifests.js';
import { listOf, partOf } from './objects.js';
import type { JsonObject } from './protobuf.js';

interface Facts {
  readonly object: JsonObject;
  readonly metadata: JsonObject;
  readonly labels: JsonObject;
  /** The group and kind of its controller, such as `apps/Deployment` or `/Pod`. */
  readonly controller: string | undefined;
}

const ownedBy =
  (...kinds: string[]) =>
  ({ controller = '' }: Facts) =>
    kinds.includes(controller);

/** By group and kind. */
const madeAgain: Readonly<Record<string, (facts: Facts) => boolean>> = {
  '/Pod': ({ controller }) => controller !== undefined,
  'apps/ReplicaSet': ownedBy('apps/Deployment'),
  'apps/ControllerRevision': ownedBy('apps/StatefulSet', 'apps/DaemonSet'),
  'batch/Job': ownedBy('batch/CronJob'),
  // An ephemeral volume ends with its Pod. Without the owner, its claim would keep the next Pod of that name from starting.
  '/PersistentVolumeClaim': ownedBy('/Pod'),
  'resource.k8s.io/ResourceClaim': ownedBy('/Pod'),
  'discovery.k8s.io/EndpointSlice': ({ labels }) =>
    /^endpointslice(?:mirroring)?-controller\.k8s\.io$/.test(String(labels['endpointslice.kubernetes.io/managed-by'])),
  '/Endpoints': ({ labels }) => labels['endpoints.kubernetes.io/managed-by'] === 'endpoint-controller',
  '/ConfigMap': ({ metadata }) => metadata['name'] === 'kube-root-ca.crt',
  '/ServiceAccount': ({ object, metadata: { name, annotations, labels } }) =>
    name === 'default' && Object.keys(object).length === 3 && !annotations && !labels,
};

const groupAndKind = ({ apiVersion, kind }: JsonObject) => `${String(apiVersion).replace(/\/?[^/]*$/, '')}/${kind}`;

/** Whether a controller creates the whole object again by itself. */
export function isMadeAgain(object: JsonObject): boolean {
  const metadata = partOf(object, 'metadata');
  const owner = listOf(metadata['ownerReferences']).find(({ controller }) => controller);
  const facts = { object, metadata, labels: partOf(metadata, 'labels'), controller: owner && groupAndKind(owner) };
  return madeAgain[groupAndKind(object)]?.(facts) ?? false;
}

/** Without its status, such an object would do its work again. */
export function hasFinished(object: JsonObject): boolean {
  const { phase, conditions } = partOf(object, 'status');
  if (typeOf(object) === 'v1.Pod') return phase === 'Succeeded' || phase === 'Failed';
  const hasEnded = ({ type, status }: JsonObject) => (type === 'Complete' || type === 'Failed') && status === 'True';
  return typeOf(object) === 'batch/v1.Job' && listOf(conditions).some(hasEnded);
}
