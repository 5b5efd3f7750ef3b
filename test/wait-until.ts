import { vi } from 'vitest';

/** Polls until the condition is truthy. The default timeout of `vi.waitUntil` is too short for a busy machine. */
export function waitUntil<T>(condition: () => T | Promise<T>, { interval = 5 } = {}) {
  return vi.waitUntil(condition, { interval, timeout: 45_000 });
}
