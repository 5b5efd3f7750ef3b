import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import type { Client } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import { Runner } from '../../src/client/library/runner.js';
import { abortChange } from '../../src/client/member-changes.js';
import type { ClientContext } from '../../src/client/routing/context.js';
import {
  type AbortChangeRequest,
  AbortChangeResponse,
  ChangeRecord,
  ChangeResult,
  GetChangeResponse,
} from '../../src/gen/raftctl/v1/member.js';
import { type FakeNode, startTrio } from './fake-node.js';

describe('aborting a change', () => {
  let nodes: [FakeNode, FakeNode, FakeNode];
  let client: Client;

  beforeEach(async () => {
    nodes = await startTrio();
    client = openClient({ endpoints: [nodes[0].address], timeoutMs: 5000 });
  });
  afterEach(() => {
    client.close();
    for (const node of nodes) node.stop();
  });

  const tooLate = new RaftctlError('E_CONFLICT', 'change c1 cannot be taken back any more');
  const remembered = (result: ChangeResult) => {
    const change = ChangeRecord.fromPartial({ id: 'c1', result });
    for (const node of nodes) {
      node.on('getChange', () => GetChangeResponse.fromPartial({ change }));
      node.on('listChanges', () => ({ changes: [change] }));
    }
  };

  /** The first request is accepted but its response is lost. The change ends before the retry. */
  const loseTheAnswer = () => {
    let asked = 0;
    nodes[0].on('abortChange', () => (++asked === 1 ? 'lost' : tooLate));
  };

  test('succeeds if the response was lost and the change is now aborted', async () => {
    loseTheAnswer();
    remembered(ChangeResult.ABORTED);
    expect(await abortChange(client.context, { id: 'c1' })).toMatchObject({
      change: { id: 'c1', result: ChangeResult.ABORTED },
      notedBy: [],
    });
    expect(nodes[0].requests('abortChange')).toHaveLength(2);
  });

  test('reports a conflict if the change completed anyway', async () => {
    loseTheAnswer();
    remembered(ChangeResult.DONE);
    await expect(abortChange(client.context, { id: 'c1' })).rejects.toMatchObject({ code: 'E_CONFLICT' });
  });

  test('reports a conflict if another caller aborted it first', async () => {
    nodes[0].on('abortChange', () => tooLate);
    remembered(ChangeResult.ABORTED);
    await expect(abortChange(client.context, { id: 'c1' })).rejects.toMatchObject({ code: 'E_CONFLICT' });
  });

  test('sends the id of the running change, so that a retry cannot abort a later one', async () => {
    let asked = 0;
    nodes[0].on('abortChange', () =>
      ++asked === 1 ? 'lost' : AbortChangeResponse.fromPartial({ change: { id: 'c1' } }),
    );
    remembered(ChangeResult.RUNNING);
    await abortChange(client.context);
    expect(nodes[0].requests<AbortChangeRequest>('abortChange').map(({ id }) => id)).toEqual(['c1', 'c1']);
  });
});

test.each(['left', 'aborted'])('a stream that is %s between two items closes what it has opened', async (how) => {
  const closed = Promise.withResolvers<void>();
  const context: ClientContext = { limitedBy: () => context } as Partial<ClientContext> as ClientContext;
  async function* open() {
    try {
      yield* [1, 2];
    } finally {
      closed.resolve();
    }
  }
  const caller = new AbortController();
  const stream = new Runner(context).stream({ signal: caller.signal }, {}, open);
  await stream.next();
  if (how === 'left') await stream.return(undefined);
  else caller.abort();
  await closed.promise;
});
