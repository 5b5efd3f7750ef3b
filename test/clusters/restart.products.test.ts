import { expect } from 'vitest';
import { afterThisFile } from '../clean-up.js';
import { describeWith } from './describe-with.js';
import { startEtcd } from './etcd/cluster.js';
import type { Server } from './hashicorp/servers.js';
import { NomadServers } from './nomad/cluster.js';
import { story } from './restart-story.js';

describeWith('etcd', 'etcd', () =>
  story(async () => {
    const etcd = await startEtcd({}, afterThisFile);
    return {
      ...{ names: ['infra1', 'infra2', 'infra3'], folder: etcd.home, tellsStart: true },
      endpoints: etcd.env['ETCDCTL_ENDPOINTS']!,
      leader: () => etcd.leader(),
      stop: (name) => etcd.kill(name),
      start: (name) => etcd.restart(name),
      async put(key, on) {
        const request = { method: 'POST', body: JSON.stringify({ key: btoa(key) }), signal: AbortSignal.timeout(1500) };
        const response = await fetch(`${etcd.member(on).clientUrl}/v3/kv/put`, request);
        expect(await response.json()).toHaveProperty('header.revision');
      },
      keys: async () => (await etcd.etcdctl(['get', 'k', '--prefix', '--keys-only'])).split('\n'),
    };
  }),
);

describeWith('nomad', 'Nomad', () =>
  story(async () => {
    let hasMetrics = false;
    const nomad = new (class extends NomadServers {
      protected override configure(server: Server) {
        const { args, config } = super.configure(server);
        return { args, config: { ...config, telemetry: { prometheus_metrics: hasMetrics } } };
      }
    })({});
    afterThisFile(() => nomad.stop());
    await nomad.bootstrap();
    hasMetrics = true;
    return {
      ...{ names: ['n1', 'n2', 'n3'], folder: nomad.home, endpoints: nomad.endpoints, tellsStart: false },
      leader: () => nomad.leader(),
      stop: (name) => nomad.kill(name),
      start: (name) => nomad.start(name),
      put: (key, on) => nomad.api('PUT', `var/${key}`, { Items: { key } }, on),
      keys: async () => (await nomad.api<{ Path: string }[]>('GET', 'vars')).map(({ Path }) => Path),
    };
  }),
);
