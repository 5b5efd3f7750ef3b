/** Reads how to reach etcd from kubeadm's manifest of its static pod, or from the `config` that k3s and RKE2 write for it. */
import { existsSync, type Stats } from 'node:fs';
import { dirname, join } from 'node:path';
import { endpointAt, isMapping, readYaml } from '../../input/yaml-file.js';
import type { HostedCluster } from '../access/choice.js';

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
  const settings = isPod ? podFlags(top['spec']) : { ...top, ...(isMapping(tls) && tls) };
  const setting = (name: string) => (typeof settings[name] === 'string' ? settings[name] : undefined);
  const listened = setting('listen-client-urls')?.split(',') ?? [];
  // The first is on loopback, which works whatever has happened to the network.
  const url =
    listened.find((one) => !/\/\/(?:0\.0\.0\.0|\[::\]):/.test(one)) ?? setting('advertise-client-urls')?.split(',')[0];
  if (url === undefined) return refuse([], 'it names no client URL of etcd');
  const [ca, dataDir] = [setting('trusted-ca-file'), setting('data-dir')];
  const client = ca && join(root, dirname(ca), isPod ? 'healthcheck-client' : 'client');
  const credentials = ca ? { cacert: join(root, ca), cert: `${client}.crt`, key: `${client}.key` } : {};
  const distribution = isPod ? 'kubeadm' : rancherProduct(root, dataDir);
  if (distribution === undefined) return refuse([], 'it is neither a static pod, nor a file of k3s or RKE2');
  return { file, urls: [endpointAt(url, [], refuse)], credentials, distribution, dataDir };
}

/** The flags of the container `etcd`, without their dashes. */
function podFlags(spec: unknown): Readonly<Record<string, unknown>> {
  const containers: unknown[] = isMapping(spec) && Array.isArray(spec['containers']) ? spec['containers'] : [];
  const { command, args } = containers.filter(isMapping).find(({ name }) => name === 'etcd') ?? {};
  const matches = [command, args].flat().map((word) => /^--([a-z-]+)=(.*)$/s.exec(String(word)));
  return Object.fromEntries(matches.flatMap((match) => (match ? [[match[1], match[2]]] : [])));
}

/** Both have the same layout, and may lie in any folder. Only RKE2 runs etcd in a static pod. */
function rancherProduct(root: string, dataDir = ''): string | undefined {
  const home = /^(.*)\/server\/db\/etcd$/.exec(dataDir)?.[1];
  if (home === undefined) return undefined;
  return home.endsWith('/rke2') || existsSync(join(root, home, 'agent/pod-manifests/etcd.yaml')) ? 'rke2' : 'k3s';
}
