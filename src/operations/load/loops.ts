import { type LoadReport, type LoadTimes, MeasuredWindow, pause } from './measured-window.js';

/** One request by caller 0, 1, … It needs its own deadline, because a run waits for all its requests. */
export type Call = (caller: number) => Promise<unknown>;

/** Backoff, so that a server that refuses immediately is not flooded. */
const pauseAfterFailureMs = 10;

/** Closed loop: each of `inFlight` callers sends its next request when the previous one is answered. */
export async function closedLoop(call: Call, options: LoadTimes & { readonly inFlight: number }): Promise<LoadReport> {
  const window = new MeasuredWindow(options);
  const runCaller = async (_: unknown, caller: number) => {
    while (window.isOpen) {
      const beganMs = performance.now();
      try {
        await call(caller);
        const nowMs = performance.now();
        if (window.includes(nowMs)) window.answered();
        // Answers after the end count for the latency. Otherwise a stall that lasts until then would be hidden.
        if (nowMs >= window.fromMs) window.took(nowMs - beganMs);
      } catch (thrown) {
        window.failed(thrown);
        await pause(pauseAfterFailureMs);
      }
    }
  };
  await Promise.all(Array.from({ length: options.inFlight }, runCaller));
  return window.report();
}

/** A request counts as late after this delay. Node's timers are always a millisecond or two late. */
const lateAfterMs = 10;

/**
 * Open loop: requests are due at a fixed rate, even if earlier ones are unanswered. Beyond `inFlightMax` they wait.
 * Latency counts from the due time, so a stalled server cannot hide the requests that it delayed.
 */
export async function openLoop(call: Call, options: LoadTimes & { perSecond: number; inFlightMax: number }) {
  const { perSecond, inFlightMax, signal } = options;
  const window = new MeasuredWindow(options);
  const startedMs = performance.now();
  const dueMs = (number: number) => startedMs + (number * 1000) / perSecond;
  const idle = Array.from({ length: inFlightMax }, (_, place) => inFlightMax - 1 - place);
  const inFlight = new Set<Promise<void>>();
  let next = 0;

  const send = async (caller: number, callDueMs: number) => {
    const counts = callDueMs >= window.fromMs;
    if (counts && performance.now() - callDueMs > lateAfterMs) window.late();
    try {
      await call(caller);
      const nowMs = performance.now();
      if (window.includes(nowMs)) window.answered();
      if (counts) window.took(nowMs - callDueMs);
    } catch (thrown) {
      window.failed(thrown);
      await pause(pauseAfterFailureMs);
    }
  };
  const sendDue = () => {
    while (window.isOpen && dueMs(next) <= performance.now()) {
      const caller = idle.pop();
      if (caller === undefined) return;
      const sent = send(caller, dueMs(next++)).then(() => {
        inFlight.delete(sent);
        idle.push(caller);
        sendDue();
      });
      inFlight.add(sent);
    }
  };

  while (window.isOpen) {
    sendDue();
    await pause(Math.max(1, Math.min(dueMs(next), window.untilMs) - performance.now()), signal);
  }
  for (; dueMs(next) < window.untilMs; next++) {
    if (dueMs(next) < window.fromMs) continue;
    window.late();
    window.took(window.untilMs - dueMs(next));
  }
  await Promise.all(inFlight);
  return window.report();
}
