import { describe, expect, test } from 'vitest';
import { openClient } from '../../src/client/library/client.js';
import { leaseClaims, takeClaim } from '../../src/clusters/claim.js';
import { openCluster as openOwn } from '../../src/clusters/raftctl/cluster.js';
import { afterThisFile } from '../clean-up.js';
import { startBinary } from '../harness/binary.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { story } from './claim-story.js';

describe('the claim', () => {
  describe('on raftctl', () =>
    story(async () => {
      const cluster = await InProcessCluster.start({ ids: [1], voters: [1] });
      const endpoints = [cluster.address(1)];
      const nodes = openClient({ endpoints });
      afterThisFile(() => {
        nodes.close();
        return cluster.close();
      });
      return {
        home: cluster.folder,
        open: () => openOwn(nodes),
        start: (args) => startBinary([...args, '-e', cluster.address(1)], cluster.folder),
      };
    }));
});

test('a run knows its lease if the cluster has raised its time to live', async () => {
  let exists = false;
  const grant = async () => (exists ? 0 : 60);
  const claims = leaseClaims({ grant, renew: async () => 60, revoke: async () => {} });
  expect(await claims.hold()).toBe(true);
  exists = true;
  expect(await claims.hold()).toBe(true);
});

test('a cluster without claims gets a warning', async () => {
  const warnings: string[] = [];
  await using _ = await takeClaim(undefined, (message) => warnings.push(message));
  expect(warnings).toEqual([expect.stringContaining('nothing keeps a second restart')]);
});
