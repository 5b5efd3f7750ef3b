/** Reads how to reach etcd from kubeadm's manifest of its static pod, or from the `config` that k3s and RKE2 write for it. */
import { existsSync, type Stats } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { endpointAt, isMapping, readYaml } from '../../input/yaml-file.js';
import type { HostedCluster } from '../access/choice.js';
import { homeOf } from './distributions.js';

const wanted = { name: 'the settings of an etcd member' };
const hint = 'name /etc/kubernetes/manifests/etcd.yaml, or server/db/etcd/config of k3s or RKE2';

/** @throws RaftctlError E_USAGE */
export async function readControlPlane(
  file: string,
  root: string,
  check?: (stats: Stats) => void,
): Promise<HostedCluster> {
  const { value, refuse } = await readYaml(file, { wanted, hint, check, isForeign: true });
  const top = isMapping(value) ? value : {};
  const isPod = top['kind'] === 'Pod';
  const tls = top['client-transport-security'];
  const spec = isMapping(top['spec']) ? top['spec'] : {};
  const container = mappingsIn(spec['containers']).find(({ name }) => name === 'etcd') ?? {};
  const settings = isPod ? flagsOf(container) : { ...top, ...(isMapping(tls) && tls) };
  const setting = (name: string) => (typeof settings[name] === 'string' ? settings[name] : undefined);
  const listened = setting('listen-client-urls')?.split(',') ?? [];
  // The first is on loopback, which works whatever has happened to the network.
  const url =
    listened.find((one) => !/\/\/(?:0\.0\.0\.0|\[::\]):/.test(one)) ?? setting('advertise-client-urls')?.split(',')[0];
  if (url === undefined) return refuse([], 'it names no client URL of etcd');
  const onHost = (path: string) => hostPath(path, mappingsIn(container['volumeMounts']), mappingsIn(spec['volumes']));
  const [ca, ownDataDir] = [setting('trusted-ca-file'), setting('data-dir')];
  const dataDir = ownDataDir && onHost(ownDataDir);
  const cacert = ca && join(root, onHost(ca));
  const client = cacert && join(dirname(cacert), isPod ? 'healthcheck-client' : 'client');
  const credentials = cacert ? { cacert, cert: `${client}.crt`, key: `${client}.key` } : {};
  const distribution = isPod ? 'kubeadm' : rancherProduct(root, dataDir);
  if (distribution === undefined) return refuse([], 'it is neither a static pod, nor a file of k3s or RKE2');
  const ownUrls = [...listened, ...(setting('advertise-client-urls')?.split(',') ?? [])];
  return { file, urls: [endpointAt(url, [], refuse)], ownUrls, credentials, distribution, dataDir };
}

type Mapping = Readonly<Record<string, unknown>>;

const mappingsIn = (list: unknown): Mapping[] => (Array.isArray(list) ? list.filter(isMapping) : []);

/** The flags of a container, without their dashes. A value follows a `=`, or is the next word. */
function flagsOf({ command, args }: Mapping): Mapping {
  const words = [command, args].flat().map(String);
  const matches = words.map((word) => /^--?([a-z-]+)(?:=(.*))?$/s.exec(word));
  return Object.fromEntries(matches.flatMap((match, at) => (match ? [[match[1], match[2] ?? words[at + 1]]] : [])));
}

/** The host's path for a path of the container. The deepest mount hides the others. */
function hostPath(path: string, mounts: readonly Mapping[], volumes: readonly Mapping[]): string {
  const places = mounts.flatMap(({ name, mountPath, subPath }) => {
    const source = volumes.find((volume) => volume['name'] === name)?.['hostPath'];
    if (typeof mountPath !== 'string' || !isMapping(source) || typeof source['path'] !== 'string') return [];
    const rest = posix.relative(mountPath, path);
    if (rest === '..' || rest.startsWith('../')) return [];
    return { rest, path: posix.resolve(source['path'], typeof subPath === 'string' ? subPath : '', rest) };
  });
  return places.toSorted((a, b) => a.rest.length - b.rest.length)[0]?.path ?? path;
}

/** Both have the same layout, and may lie in any folder. Only RKE2 runs etcd in a static pod. */
function rancherProduct(root: string, dataDir = ''): string | undefined {
  const home = homeOf(dataDir);
  if (home === undefined) return undefined;
  return home.endsWith('/rke2') || existsSync(join(root, home, 'agent/pod-manifests/etcd.yaml')) ? 'rke2' : 'k3s';
}
