import { expect, test } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import { createClient } from '../../src/client/library/index.js';
import { afterThisTest } from '../clean-up.js';
import { startBinary, temporaryFolder } from '../harness/binary.js';
import { canTellOwners } from '../torture/socket-owner.js';
import { TorturedCluster } from '../torture/tortured-cluster.js';

test.skipIf(!canTellOwners)(
  'kv watch prints each change once while its node is cut off, frozen and killed',
  async () => {
    const folder = temporaryFolder().path;
    const cluster = await TorturedCluster.open({
      ids: [1, 2, 3],
      machine: 'kv',
      flags: [],
      folder,
      random: seededRandom(1),
    });
    afterThisTest(() => cluster.close(false));
    const { addresses: endpoints, links } = cluster;
    const client = createClient({ endpoints, timeoutMs: 60_000, dialTimeoutMs: 10_000 });
    afterThisTest(() => client.close());
    const watch = startBinary(['kv', 'watch', 'ships/', '-e', endpoints.join(',')], folder);
    afterThisTest(() => watch.kill());
    let [stdout, stderr, expected] = ['', '', ''];
    watch.stdout?.on('data', (text) => (stdout += text));
    watch.stderr?.on('data', (text) => (stderr += text));
    const watchedNode = () => endpoints.indexOf(/ at (\S+)\n$/.exec(stderr)?.[1] ?? '') + 1;

    let revision = 1;
    async function expectChanges() {
      const result = await client.kv.txn({
        success: ['ships/1', 'shipyard', 'ships/2'].map((key) => ({ op: 'put', key, value: 'Kon-Tiki' })),
      });
      expect(result.revision).toBe(++revision);
      expected += `${revision} put ships/1 Kon-Tiki\n${revision} put ships/2 Kon-Tiki\n`;
      await client.kv.delete('ships/1');
      expected += `${++revision} delete ships/1\n`;
      await expect.poll(() => stdout).toBe(expected);
      await expect.poll(watchedNode).not.toBe(0);
    }

    // The first fault comes before any event, when the watch knows only the revision of its start.
    await expect.poll(watchedNode).not.toBe(0);
    links.cutFrom([watchedNode()]);
    links.cutTo([watchedNode()]);
    await expectChanges();
    links.heal();
    await cluster.succeed(['wait', 'healthy']);

    const frozen = watchedNode();
    cluster.node(frozen).freeze();
    await expectChanges();
    cluster.node(frozen).thaw();
    await cluster.succeed(['wait', 'healthy']);

    await cluster.kill(watchedNode());
    await expectChanges();

    await cluster.kill(...cluster.ids);
    await Promise.all(cluster.ids.map((id) => cluster.startNode(id)));
    await cluster.succeed(['wait', 'leader']);
    await expectChanges();
  },
);
