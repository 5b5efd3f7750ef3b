import { describe, expect, it } from 'vitest';
import { Conditions } from '../../src/node/loop/conditions.js';

const noAbort = { onAbort: () => new Error('aborted') };

describe('waiting for a condition', () => {
  it('resolves at once if it already holds', async () => {
    await expect(new Conditions().until(() => 'yes', noAbort)).resolves.toBe('yes');
  });

  it('resolves in the turn in which it becomes true, and stops probing', async () => {
    const conditions = new Conditions();
    let asked = 0;
    let value: number | undefined;
    const waiting = conditions.until(() => {
      asked++;
      return value;
    }, noAbort);
    conditions.check();
    value = 7;
    conditions.check();
    conditions.check();
    await expect(waiting).resolves.toBe(7);
    expect(asked).toBe(3);
  });

  it('rejects with what the probe throws', async () => {
    const conditions = new Conditions();
    let broken = false;
    const waiting = conditions.until(() => {
      if (broken) throw new Error('the leadership was lost');
      return undefined;
    }, noAbort);
    broken = true;
    conditions.check();
    await expect(waiting).rejects.toThrow('the leadership was lost');
  });

  it('ends when the caller gives up, before or during the wait', async () => {
    const conditions = new Conditions();
    const controller = new AbortController();
    const during = conditions.until(() => undefined, { signal: controller.signal, ...noAbort });
    controller.abort();
    await expect(during).rejects.toThrow('aborted');
    const before = conditions.until(() => undefined, { signal: controller.signal, ...noAbort });
    await expect(before).rejects.toThrow('aborted');
    expect(await conditions.until(() => 1, { signal: controller.signal, ...noAbort }), 'no wait').toBe(1);
  });

  it('ends all waits when the node stops', async () => {
    const conditions = new Conditions();
    const waits = [conditions.until(() => undefined, noAbort), conditions.until(() => undefined, noAbort)];
    conditions.failAll(new Error('stopped'));
    for (const wait of waits) await expect(wait).rejects.toThrow('stopped');
  });
});
