import { mkdirSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { type Acknowledgement, stretchOf } from '../../bench/figures/write-gaps.js';
import { seededRandom } from '../../src/base/random.js';
import { oneOf } from '../base/choice.js';
import { checkHistory } from '../linearizability/check-history.js';
import type { HistoryStep } from '../linearizability/history.js';
import { lostWrites } from '../linearizability/lost-writes.js';
import { type Ask, Workload } from '../linearizability/workload.js';
import { Clients, type MachineName } from './clients.js';
import { compareStates } from './compare-states.js';
import { type FaultKind, type FaultStats, Nemesis } from './nemesis.js';
import { TorturedCluster } from './tortured-cluster.js';

export interface RoundOptions {
  /** Determines all random choices of the round. */
  readonly seed: number;
  readonly nodes: number;
  readonly seconds: number;
  readonly machine: MachineName;
  readonly faults: readonly FaultKind[];
  /** Injects each fault once, and then ends the round, instead of drawing faults until its time is over. */
  readonly isEachOnce?: boolean;
  /** Folder for data and logs. It is removed if the round passes. */
  readonly folder: string;
  readonly keyPrefix: string;
  /** Number of the last client of the rounds before. */
  readonly processesBefore: number;
  /** Shell commands that run before each node, in its process. */
  readonly setup?: string;
  /** Ends the faults early. The checks still run. */
  readonly signal?: AbortSignal;
}

/** How a round went. */
export interface RoundResult {
  readonly seed: number;
  readonly machine: MachineName;
  readonly settings: string;
  readonly history: readonly HistoryStep[];
  /** Undefined if the round passed. */
  readonly failure: string | undefined;
  readonly operations: { readonly ok: number; readonly fail: number; readonly info: number };
  /** Changes that were acknowledged. */
  readonly acknowledged: number;
  readonly keys: number;
  readonly processes: number;
  readonly injected: FaultStats;
  readonly errors: ReadonlyMap<string, number>;
  readonly refusals: readonly string[];
  /** Terms in which a change was acknowledged. */
  readonly leaders: number;
  /** Longest time between two acknowledged writes. `recoveryMs` is the time from the last fault to a write. */
  readonly longestGapMs: number;
  readonly recoveryMs: number;
  /** Number of nodes whose final states were compared and equal. */
  readonly compared: number;
  /** Faults that this machine does not support. */
  readonly missing: readonly string[];
}

/** Clients that read and write. */
const writerCount = 6;
/** The writers and one reader. With more than eight clients on one key, a history is too expensive to check. */
const clientCount = writerCount + 1;
const registerName = 'register';
/** The register has a single history, which must stay short enough to check. */
const registerOperationsMax = 1900;
/** Time for a healed cluster to respond. Allows many elections on a busy machine. */
const healedMs = 45_000;

/** Most rounds use the hash table, because its many keys allow more calls. */
export function machineOf(seed: number): MachineName {
  return seed % 4 === 3 ? 'register' : 'kv';
}

/** Runs clients against real processes under faults, then checks the history and the final state. */
export async function playRound(options: RoundOptions): Promise<RoundResult> {
  const random = seededRandom(options.seed);
  const { flags, settings } = drawSettings(random);
  mkdirSync(options.folder, { recursive: true });
  const { machine, folder, setup } = options;
  const ids = Array.from({ length: options.nodes }, (_, at) => at + 1);
  const cluster = await TorturedCluster.open({
    ...{ ids, machine, flags, folder, random: seededRandom(options.seed + 1) },
    ...(setup === undefined ? {} : { setup }),
  });
  const round = new Round(options, cluster, settings);
  let failure: string | undefined;
  try {
    failure = await round.play();
    return round.result(failure);
  } finally {
    await cluster.close(failure !== undefined);
  }
}

/** Picks the tick and the snapshot settings. Some of them make rare code paths frequent. */
function drawSettings(random: () => number): { readonly flags: readonly string[]; readonly settings: string } {
  const tick = oneOf(random, ['20ms', '50ms', '100ms']);
  const snapshotEntries = oneOf(random, ['40', '400', '100000']);
  const keepEntries = oneOf(random, ['1', '50']);
  return {
    flags: ['--tick', tick, '--snapshot-entries', snapshotEntries, '--keep-entries', keepEntries],
    settings: `tick ${tick}, a snapshot every ${snapshotEntries} entries, ${keepEntries} kept`,
  };
}

class Round {
  readonly #nemesis: Nemesis;
  readonly #workload: Workload;
  readonly #clients: Clients;
  #recoveryMs = 0;
  #compared = 0;

  constructor(
    private readonly options: RoundOptions,
    private readonly cluster: TorturedCluster,
    private readonly settings: string,
  ) {
    const { seed, faults, machine, keyPrefix, processesBefore, seconds } = options;
    this.#clients = new Clients(cluster.addresses, machine);
    this.#nemesis = new Nemesis(cluster, this.#clients, faults, seededRandom(seed + 2));
    const registers = { key: `${keyPrefix}${registerName}`, operationsMax: registerOperationsMax };
    // Spread the register's limited calls over the whole round.
    const thinkMs = (2 * clientCount * seconds * 1000) / registerOperationsMax;
    this.#workload = new Workload(seededRandom(seed + 3), {
      ...{ keyPrefix, processesBefore },
      ...(machine === 'register' ? { onlyRegister: registers, thinkMs: [2, Math.max(12, thinkMs)] } : {}),
    });
  }

  /** Resolves with an error message if the round fails. */
  async play(): Promise<string | undefined> {
    const { broken } = this.cluster;
    const gone = new Promise<never>((_, reject) => {
      broken.addEventListener('abort', () => reject(broken.reason), { once: true });
    });
    const played = this.#playAll();
    try {
      const found = await Promise.race([played, gone]);
      return found ?? checkHistory(this.#workload.history) ?? lostWrites(this.#workload.history);
    } catch (thrown) {
      // Report the first failure, which caused the others.
      const why: unknown = broken.aborted ? broken.reason : thrown;
      return why instanceof Error ? (why.stack ?? why.message) : String(why);
    } finally {
      // Let the round finish before the cluster is closed.
      await played.catch(() => {});
      this.#clients.close();
    }
  }

  result(failure: string | undefined): RoundResult {
    const { history } = this.#workload;
    const acknowledgements = acknowledgementsIn(history);
    return {
      seed: this.options.seed,
      machine: this.options.machine,
      settings: this.settings,
      history,
      failure,
      operations: this.#workload.counts,
      acknowledged: acknowledgements.length,
      keys: this.#workload.keys.length,
      processes: this.#workload.processes,
      injected: this.#nemesis.injected,
      errors: this.#clients.errors,
      refusals: this.#clients.refusals,
      leaders: this.#clients.terms.size,
      longestGapMs: stretchOf(acknowledgements, acknowledgements[0]?.atMs ?? 0).longestGapMs,
      recoveryMs: this.#recoveryMs,
      compared: this.#compared,
      missing: this.cluster.missing,
    };
  }

  async #playAll(): Promise<string | undefined> {
    // Half of the writers share one client, which batches their calls.
    const shared = this.#clients.open();
    const asks = Array.from({ length: writerCount }, (_, at) => (at % 2 === 0 ? shared : this.#clients.open()));
    const stopped = await this.#underFaults(asks);
    return stopped ?? (await this.#afterwards(asks[0] as Ask));
  }

  /** Injects faults, heals them, and waits until a write succeeds. */
  async #underFaults(asks: readonly Ask[]): Promise<string | undefined> {
    const { seconds, signal: early } = this.options;
    const faults = new AbortController();
    const calls = new AbortController();
    const clients = Promise.all([
      ...asks.map((ask) => this.#workload.client(ask, calls.signal)),
      this.#workload.reader(this.#askAnyNode(), calls.signal),
    ]);
    clients.catch(() => {});
    const over = AbortSignal.any([faults.signal, this.cluster.broken, ...(early === undefined ? [] : [early])]);
    const injecting = this.#nemesis.run(over, this.options.isEachOnce);
    try {
      await Promise.race([pause(seconds * 1000, undefined, { signal: over }).catch(() => {}), injecting]);
      faults.abort();
      await injecting;
      this.cluster.broken.throwIfAborted();
      await this.#nemesis.heal();
      return await this.#untilServed(asks[0] as Ask);
    } finally {
      faults.abort();
      calls.abort();
      await clients;
    }
  }

  /** Sends each call to a random node. The other clients follow the leader, so they miss followers and old leaders. */
  #askAnyNode(): Ask {
    const { ids, addresses } = this.cluster;
    const random = seededRandom(this.options.seed + 4);
    const asks = ids.map((node, at) => this.#clients.open({ node, endpoints: addresses.slice(at, at + 1) }));
    return (process, call) => oneOf(random, asks)(process, call);
  }

  async #untilServed(ask: Ask): Promise<string | undefined> {
    const healedAt = performance.now();
    const { keyPrefix, machine } = this.options;
    const key = `${keyPrefix}${machine === 'register' ? registerName : 'healed'}`;
    for (;;) {
      this.cluster.broken.throwIfAborted();
      // A node whose disk was full may still exit after space is freed.
      if (this.cluster.running.length < this.cluster.ids.length) await this.#nemesis.heal();
      const isServed = await this.#workload.write(ask, key);
      this.#recoveryMs = performance.now() - healedAt;
      if (isServed) return undefined;
      if (this.#recoveryMs > healedMs) return `all faults were lifted, and no write was acknowledged in ${healedMs} ms`;
    }
  }

  /** Kills all nodes once more, so that the final reads come from their disks. */
  async #afterwards(ask: Ask): Promise<string | undefined> {
    await this.#nemesis.killAll();
    await this.#nemesis.heal();
    const signal = AbortSignal.any([AbortSignal.timeout(healedMs), this.cluster.broken]);
    if (!(await this.#workload.finalReads(ask, signal))) {
      return `all nodes were killed and started, and have not answered a read of every key in ${healedMs} ms`;
    }
    const different = await compareStates((args) => this.cluster.run(args), this.cluster.ids.length);
    if (different !== undefined) return different;
    this.#compared = this.cluster.ids.length;
    await this.cluster.stop(...this.cluster.ids);
    return undefined;
  }
}

/** Acknowledged changes, by their time. */
function acknowledgementsIn(history: readonly HistoryStep[]): readonly Acknowledgement[] {
  const asked = new Map<number, number>();
  const found: Acknowledgement[] = [];
  for (const step of history) {
    if (step.type === 'invoke') asked.set(step.process, step.time);
    else if (step.type === 'ok' && step.f !== 'read' && step.swapped !== false) {
      found.push({ askedMs: asked.get(step.process) ?? step.time, atMs: step.time });
    }
  }
  return found;
}
