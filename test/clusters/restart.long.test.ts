import { describe } from 'vitest';
import { afterThisFile } from '../clean-up.js';
import { PlainClient } from '../end-to-end/plain-client.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { story } from './restart-story.js';

describe('raftctl', () =>
  story(async () => {
    const ids = [1, 2, 3];
    const cluster = await ProcessCluster.start({ ids, voters: ids });
    const clients = new Map(ids.map((id) => [`n${id}`, new PlainClient(cluster.address(id))]));
    afterThisFile(() => {
      for (const client of clients.values()) client.close();
      return cluster.close();
    });
    return {
      ...{ names: [...clients.keys()], folder: cluster.folder, endpoints: cluster.address(1), tellsStart: true },
      leader: async () => `n${(await cluster.runText(['leader', 'show', '-q'])).stdout.trim()}`,
      stop: (name) => cluster.node(Number(name[1])).stop(),
      start: (name) => cluster.startNode(Number(name[1])),
      put: (key, on) => clients.get(on)!.call('raftctl.v1.KvService', 'Put', { key, value: key }, 1500),
      keys: async () => (await cluster.runText(['kv', 'list', '-q'])).stdout.split('\n'),
    };
  }));
