/** A command that stops members holds a claim, which ends by itself if its holder dies. */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { CLAIM_SECONDS_MAX, takeClaim } from '../../src/clusters/claim.js';
import type { Cluster } from '../../src/clusters/model.js';
import { afterThisFile } from '../clean-up.js';
import { ending } from '../harness/binary.js';
import { waitUntil } from '../wait-until.js';

interface Subject {
  readonly home: string;
  open(): Cluster;
  start(args: readonly string[]): ChildProcess;
}

export function story(startSubject: () => Promise<Subject & { readonly maintain?: readonly string[] }>): void {
  test('goes to one of several runs, and ends with its holder', async () => {
    const { home, open, start, maintain } = await startSubject();
    const clusters = Array.from({ length: 5 }, open);
    afterThisFile(() => {
      for (const cluster of clusters) cluster[Symbol.dispose]();
    });
    const take = ({ claims }: Cluster) => takeClaim(claims, expect.unreachable);
    for (let round = 0; round < 5; round++) {
      const results = await Promise.allSettled(clusters.map(take));
      const taken = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
      const refusals = results.flatMap((result) => (result.status === 'rejected' ? result.reason.code : []));
      expect([taken.length, refusals]).toEqual([1, Array(4).fill('E_CONFLICT')]);
      await taken[0]?.confirm();
      await taken[0]?.[Symbol.asyncDispose]();
    }

    // The command restarts nothing, so its run waits and keeps the claim.
    const restart = (file: string, more = '') => [
      ...['cluster', 'restart', '--exec', `touch ${file}${more} # {id}`],
      ...['--accept-risk', 'outage', '--yes'],
    ];
    const interrupted = start(restart('zeroth'));
    await waitUntil(() => existsSync(join(home, 'zeroth')));
    interrupted.kill('SIGINT');
    expect(await ending(interrupted)).toMatchObject({ signal: 'SIGINT' });

    // Ctrl-C has released the claim, so this run begins. Its command runs until the test ends it.
    const holder = start(restart('first', '; while [ -e first ]; do sleep 0.1; done'));
    await waitUntil(() => existsSync(join(home, 'first')));
    for (const args of [restart('second'), ...(maintain ? [maintain] : [])]) {
      expect(await ending(start(args)), args.join(' ')).toMatchObject({ exitCode: 10 });
    }
    expect(existsSync(join(home, 'second'))).toBe(false);

    // Its command still runs, so it leaves the claim to expire, as a killed run does.
    holder.kill('SIGINT');
    await once(holder, 'exit');
    rmSync(join(home, 'first'));
    const isFree = () =>
      take(clusters[0]!).then(
        (claim) => claim[Symbol.asyncDispose]().then(() => true),
        () => false,
      );
    expect(await isFree()).toBe(false);
    await vi.waitUntil(isFree, { interval: 500, timeout: 2 * CLAIM_SECONDS_MAX * 1000 });
  });
}
