import { once } from 'node:events';
import { RaftctlError } from '../../base/errors.js';
import { toEvent } from '../../client/library/records.js';
import type { Cluster } from '../../clusters/model.js';
import { assess } from '../../diagnosis/assess.js';
import { pause } from '../../operations/load/index.js';
import type { Follow } from '../../operations/waiting/follow.js';
import { INTERRUPTED_EXIT } from '../../output/interrupted.js';
import { isUtf8, type Style } from '../../output/style.js';
import { toEventData } from '../status/events.js';
import { FullScreen } from './full-screen.js';
import { topScreen } from './screen.js';
import { emptyState, eventsMax, press, seeCluster, seeEvent, type TopState } from './state.js';

const frameMs = 250;
const clockMs = 1000;
const retryMs = 2000;
/** In raw mode, Ctrl-C arrives as a key and not as a signal. */
const ctrlC = '\u0003';

/** Shows the cluster full screen until `q` or Ctrl-C. A frame costs no request. */
export async function runTop(follow: Follow, style: Style): Promise<undefined> {
  const stop = new AbortController();
  let state: TopState = emptyState;
  let drawn = state;
  const draw = () => {
    drawn = state;
    screen.draw(topScreen(state, new Date(), { ...screen.size, style, unicode: isUtf8(process.env) }));
  };
  const onKey = (key: string) => {
    if (key === ctrlC) process.exitCode = INTERRUPTED_EXIT;
    const next = press(state, key);
    if (next === undefined) return stop.abort();
    state = next;
    draw();
  };
  const opened = Promise.withResolvers<Cluster>();
  const followCluster = async () => {
    for await (const sight of follow(stop.signal)) {
      state = seeCluster(state, sight instanceof RaftctlError ? sight : assess(sight.seen, sight.cluster.advice));
      if (!(sight instanceof RaftctlError)) opened.resolve(sight.cluster);
    }
  };
  const followEvents = async () => {
    const cluster = await opened.promise;
    state = { ...state, lacksEvents: cluster.events === undefined };
    for await (const event of eventsOf(cluster, stop.signal)) state = seeEvent(state, toEventData(toEvent(event)));
  };

  const screen = new FullScreen(process.stdout, process.stdin, onKey, draw);
  const frames = setInterval(() => state !== drawn && draw(), frameMs);
  const clock = setInterval(draw, clockMs);
  try {
    draw();
    await Promise.race([once(stop.signal, 'abort'), Promise.all([followCluster(), followEvents()])]);
  } finally {
    stop.abort();
    clearInterval(frames);
    clearInterval(clock);
    screen.close();
  }
}

/** Recent events, then new ones. While no node serves them, `top` continues without events. */
async function* eventsOf({ events }: Cluster, signal: AbortSignal) {
  if (events === undefined) return;
  for (let since = 0; !signal.aborted; await pause(retryMs, signal)) {
    try {
      const listed = await events.list({ since, types: [], limit: eventsMax });
      since = Math.max(since, listed.newest ?? 0);
      yield* listed.events;
      for await (const event of events.watch({ since }, signal)) {
        since = event.seq;
        yield event;
      }
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
    }
  }
}
