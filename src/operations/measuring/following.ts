import { RaftctlError } from '../../base/errors.js';
import type { Cluster } from '../../clusters/model.js';
import type { Observation } from '../../model/observation.js';
import { pause } from '../load/index.js';
import type { Follow } from '../waiting/follow.js';
import { type Measurement, measure, WINDOW_MS, withVitals } from './measure.js';

const idleMs = 100;
/** The first figures come early. */
const firstWindowMs = 2000;

/** Measures the cluster beside a watch, one window after the other. Each observation gets the figures of the last one. */
export function measuring(follow: Follow): Follow {
  return async function* (outer, options) {
    const stop = new AbortController();
    const signal = AbortSignal.any([outer, stop.signal]);
    let latest: { seen: Observation; cluster: Cluster } | undefined;
    let last: Measurement | undefined;
    const keepMeasuring = async () => {
      while (!signal.aborted) {
        const isUp = latest?.seen.quorum === 'proven';
        last =
          latest && isUp
            ? await measure(latest.cluster.meter, latest.seen, last ? WINDOW_MS : firstWindowMs, signal)
            : undefined;
        if (!isUp) await pause(idleMs, signal);
      }
    };
    // A meter reports its failures in its readings, so a rejection here is a bug, and ends the program.
    void keepMeasuring();
    try {
      for await (const sight of follow(outer, options)) {
        latest = sight instanceof RaftctlError ? undefined : sight;
        yield latest && last ? { ...latest, seen: withVitals(latest.seen, { ...last, notChecked: [] }) } : sight;
      }
    } finally {
      stop.abort();
    }
  };
}
