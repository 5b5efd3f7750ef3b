import { describe } from 'vitest';
import { openClient } from '../../src/client/library/client.js';
import { openCluster as openOwn } from '../../src/clusters/raftctl/cluster.js';
import { afterThisTest } from '../clean-up.js';
import { seededPart } from '../harness/environment.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { matrix } from './failed-call-matrix.js';

const third = <Cell>(cells: readonly Cell[]) => seededPart(cells, 3);

describe('raftctl', () =>
  matrix(third, async () => {
    const cluster = await ProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
    afterThisTest(() => cluster.close());
    await cluster.succeed(['leader', 'transfer', '1']);
    return {
      urls: cluster.ids.map((id) => `http://${cluster.address(id)}`),
      loseQuorum: () => Promise.all([cluster.kill(2), cluster.kill(3)]),
      open(target) {
        const { endpoints, timeoutMs, dialTimeoutMs, discover } = target;
        const nodes = openClient({ endpoints: [...endpoints], timeoutMs, dialTimeoutMs, discover });
        return { ...openOwn(nodes), [Symbol.dispose]: () => nodes.close() };
      },
    };
  }));
