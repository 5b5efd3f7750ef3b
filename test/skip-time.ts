import { vi } from 'vitest';
import { afterThisTest } from './clean-up.js';

/**
 * Moves `performance.now()` ahead until the test ends. So a test can give a call a long timeout, and let it expire after
 * the call has arrived. On a busy machine, a short timeout could expire before that.
 */
export function skipTime(ms: number) {
  const now = Object.getPrototypeOf(performance).now.bind(performance);
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + ms);
  afterThisTest(() => clock.mockRestore());
  return clock;
}
