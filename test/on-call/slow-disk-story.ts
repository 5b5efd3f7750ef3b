/** One fault on each store. A busy machine may add findings, so only the campaign `on-call` asks for their absence. */
import { expect, test } from 'vitest';
import type { vitalsData } from '../../src/diagnosis/assess.js';
import { hasPrograms } from '../harness/environment.js';
import { repeatedly, slowDisks } from './faults.js';
import { type Subject, slownessIn } from './subjects.js';

export function namesSlowDisk(start: () => Promise<Subject>): void {
  test.runIf(hasPrograms('strace'))('doctor names a slow disk, and top has its figures', async () => {
    const subject = await start();
    const [name = ''] = subject.followers;
    await using _fault = await slowDisks([subject.pidOf(name)], 700, subject.syncFiles);
    await using _writer = repeatedly(subject.write);
    const data = await subject.run('doctor', '--window', '5s');
    expect(slownessIn(data)).toContainEqual({ id: 'slow-disk', names: expect.arrayContaining([name]) });
    expect(data.findings.map(({ id }) => id)).toContain('recent-restarts');
    const top = await subject.run<{ watched: { vitals: ReturnType<typeof vitalsData> } }>('top', '--interval', '5s');
    // It is a mean, and a write of our nodes that has nothing new for the journal is not delayed.
    expect(top.watched.vitals.find((member) => member.name === name)?.flushMs).toBeGreaterThan(350);
  });
}
