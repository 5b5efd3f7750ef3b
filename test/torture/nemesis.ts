import { setTimeout as pause } from 'node:timers/promises';
import { type Random, randomInt } from '../../src/base/random.js';
import { oneOf, someOf } from '../base/choice.js';
import type { Clients } from './clients.js';
import { canTellOwners } from './socket-owner.js';
import { reserves, type TorturedCluster } from './tortured-cluster.js';

export const faultKinds = [
  'kill',
  'kill-all',
  'crash-loop',
  'pause',
  'restart',
  'partition',
  'one-way',
  'refuse',
  'stale-leader',
  'slow',
  'disk-full',
  'clock',
] as const;
export type FaultKind = (typeof faultKinds)[number];

/** Relative frequency of each fault. */
const weights: Readonly<Record<FaultKind, number>> = {
  kill: 20,
  'kill-all': 2,
  'crash-loop': 2,
  pause: 3,
  restart: 1,
  partition: 4,
  'one-way': 2,
  refuse: 3,
  'stale-leader': 2,
  slow: 2,
  'disk-full': 3,
  clock: 1,
};

/** Range of the duration of a fault, and of the pause after it. */
const faultMs = [300, 2500] as const;
const recoveryPauseMs = [100, 2000] as const;
/** Range of the time after which a starting node is killed again. */
const startMs = [0, 900] as const;
/** Longest wait for a new leader. Another fault may prevent its election. */
const newLeaderMsMax = 5000;

/** Statistics of the injected faults. */
export interface FaultStats {
  readonly faults: Map<FaultKind, number>;
  /** Kills of single nodes. `leaderKills` counts those that hit the leader. */
  kills: number;
  leaderKills: number;
  killsOfAll: number;
  /** One log line per action, on the same clock as the history. */
  readonly timeline: string[];
}

/**
 * Injects one or two kinds of faults at a time, then heals them and pauses. The seed determines the faults and their
 * order. It does not determine which node leads, or the scheduling of the processes.
 */
export class Nemesis {
  readonly injected: FaultStats = { faults: new Map(), kills: 0, leaderKills: 0, killsOfAll: 0, timeline: [] };
  readonly #kinds: readonly FaultKind[];
  readonly #frozen = new Set<number>();
  /** Nodes that will restart with a skewed clock. */
  readonly #skewed = new Set<number>();

  constructor(
    private readonly cluster: TorturedCluster,
    private readonly clients: Pick<Clients, 'untilNewTerm'>,
    kinds: readonly FaultKind[],
    private readonly random: Random,
  ) {
    const impossible: readonly FaultKind[] = [
      ...(cluster.disks.size === 0 ? (['disk-full'] as const) : []),
      ...(cluster.clocks === undefined ? (['clock'] as const) : []),
      ...(canTellOwners ? [] : (['partition', 'one-way', 'refuse', 'stale-leader', 'slow'] as const)),
    ];
    const possible = kinds.filter((kind) => !impossible.includes(kind));
    this.#kinds = possible.flatMap((kind) => Array.from({ length: weights[kind] }, () => kind));
  }

  /**
   * Runs until `signal`. Does not heal the last fault.
   * @param isEachOnce whether to inject each kind once, in order, and then end
   */
  async run(signal: AbortSignal, isEachOnce = false): Promise<void> {
    const left = [...new Set(this.#kinds)];
    const draw = () => oneOf(this.random, this.#kinds);
    while (!signal.aborted && left.length > 0) {
      const kinds = new Set(isEachOnce ? left.splice(0, 2) : [draw(), draw()]);
      for (const kind of kinds) {
        this.injected.faults.set(kind, (this.injected.faults.get(kind) ?? 0) + 1);
        await this.#inject(kind);
      }
      await pause(randomInt(this.random, ...faultMs), undefined, { signal }).catch(() => {});
      if (signal.aborted) return;
      await this.heal();
      await pause(randomInt(this.random, ...recoveryPauseMs), undefined, { signal }).catch(() => {});
    }
  }

  /** Removes all faults, and restarts the nodes that are down. */
  async heal(): Promise<void> {
    const { cluster } = this;
    this.#note('heal');
    cluster.emptyDisks();
    cluster.links.heal();
    for (const id of this.#frozen) cluster.node(id).thaw();
    this.#frozen.clear();
    const down = cluster.ids.filter((id) => !cluster.running.includes(id));
    const clockOf = (id: number) => (this.#skewed.delete(id) ? cluster.clocks?.setup(this.random) : undefined);
    await Promise.all(down.map((id) => cluster.startNode(id, [], { setup: clockOf(id) ?? '' })));
    this.#note(down.length === 0 ? 'healed' : `healed, nodes ${down.join(', ')} serve again`);
  }

  /** Kills all nodes at once. */
  async killAll(): Promise<void> {
    this.injected.killsOfAll++;
    this.#note('kill all');
    this.#frozen.clear();
    await this.cluster.kill(...this.cluster.ids);
  }

  #note(what: string): void {
    this.injected.timeline.push(`${Math.round(performance.now())} ${what}\n`);
  }

  async #inject(kind: FaultKind): Promise<void> {
    switch (kind) {
      case 'kill':
        return this.#killOne();
      case 'kill-all':
        return this.killAll();
      case 'crash-loop':
        return this.#crashLoop();
      case 'pause':
        return this.#pauseSome();
      case 'restart':
        return this.#restart();
      case 'partition':
        return this.#partition(await this.#group());
      case 'stale-leader':
        return this.#makeLeaderStale();
      case 'one-way':
        return this.#cutOneWay();
      case 'refuse':
        return this.#refuse(await this.#group());
      case 'slow':
        return this.#slow();
      case 'disk-full':
        return this.#fillDisks();
      case 'clock':
        return this.#skewClocks();
    }
  }

  #partition(group: readonly number[]): void {
    this.#note(`partition ${group} from the others`);
    this.cluster.links.cutFrom(group);
    this.cluster.links.cutTo(group);
  }

  #refuse(group: readonly number[]): void {
    this.#note(`${group} and the others refuse each other`);
    this.cluster.links.refuse(group);
  }

  /**
   * Cuts the leader off, and pauses it until a new leader has acknowledged a write. Without the pause, it would step
   * down at about the time of the election.
   */
  async #makeLeaderStale(): Promise<void> {
    const { cluster } = this;
    const leader = await cluster.leader();
    if (leader === undefined || !cluster.running.includes(leader) || this.#frozen.has(leader)) return;
    this.#partition([leader]);
    this.#note(`pause ${leader}, the leader`);
    cluster.node(leader).freeze();
    await this.clients.untilNewTerm(newLeaderMsMax);
    this.#note(`resume ${leader}`);
    cluster.node(leader).thaw();
  }

  async #cutOneWay(): Promise<void> {
    const group = await this.#group();
    const isDeaf = this.random() < 0.5;
    this.#note(isDeaf ? `${group} hear the others no more` : `the others hear ${group} no more`);
    if (isDeaf) this.cluster.links.cutTo(group);
    else this.cluster.links.cutFrom(group);
  }

  async #killOne(): Promise<void> {
    const [victim] = await this.#victims(1);
    if (victim !== undefined) await this.#kill(victim.id, victim.leads);
  }

  async #kill(id: number, leads: boolean): Promise<void> {
    this.injected.kills++;
    if (leads) this.injected.leaderKills++;
    this.#note(`kill ${id}${leads ? ', the leader' : ''}`);
    this.#frozen.delete(id);
    await this.cluster.kill(id);
  }

  /** Kills a node, and kills it again while it starts. */
  async #crashLoop(): Promise<void> {
    const [victim] = await this.#victims(1);
    if (victim === undefined) return;
    const { id, leads } = victim;
    await this.#kill(id, leads);
    for (let count = randomInt(this.random, 1, 4); count > 0; count--) {
      this.cluster.launch(id);
      await pause(randomInt(this.random, ...startMs));
      if (this.cluster.running.includes(id)) await this.#kill(id, false);
    }
  }

  async #pauseSome(): Promise<void> {
    for (const { id } of await this.#victims(this.cluster.ids.length)) {
      this.#frozen.add(id);
      this.#note(`pause ${id}`);
      this.cluster.node(id).freeze();
    }
  }

  async #restart(): Promise<void> {
    const [victim] = await this.#victims(1);
    if (victim === undefined) return;
    this.#note(`stop ${victim.id}`);
    await this.cluster.stop(victim.id);
  }

  #slow(): void {
    this.#note('slow links');
    const { ids, links } = this.cluster;
    for (const from of ids) {
      for (const to of ids) {
        if (from === to || this.random() < 0.3) continue;
        const delayMs = randomInt(this.random, 0, 200);
        const bytesPerSecond = 2 ** randomInt(this.random, 12, 20);
        links.between(from, to).slow({ delayMs, jitterMs: randomInt(this.random, 0, 200), bytesPerSecond });
      }
    }
  }

  /** Fills disks to one of three levels: the node refuses writes, refuses entries, or cannot write at all. */
  async #fillDisks(): Promise<void> {
    const mebibyte = 1024 * 1024;
    for (const { id } of await this.#victims(this.cluster.ids.length)) {
      const level = randomInt(this.random, 0, 8);
      const leftMiB = level < 4 ? reserves.spaceMiB - 4 : level < 7 ? reserves.appendMiB - 2 : 0;
      this.#note(`${leftMiB} MiB are left on the disk of ${id}`);
      this.cluster.fillDisk(id, leftMiB * mebibyte);
    }
  }

  /** Kills a minority. These nodes run with a skewed clock until they are killed again. */
  async #skewClocks(): Promise<void> {
    for (const { id, leads } of await this.#victims(Math.floor((this.cluster.ids.length - 1) / 2))) {
      await this.#kill(id, leads);
      this.#skewed.add(id);
    }
  }

  /** Picks the leader half of the time, otherwise one to `max` running nodes. */
  async #victims(max: number): Promise<readonly { readonly id: number; readonly leads: boolean }[]> {
    const there = this.cluster.running.filter((id) => !this.#frozen.has(id));
    const leader = await this.cluster.leader();
    const isLeader = this.random() < 0.5;
    const chosen = someOf(this.random, there, max);
    const ids = isLeader && leader !== undefined && there.includes(leader) ? [leader] : chosen;
    return ids.map((id) => ({ id, leads: id === leader }));
  }

  /** Picks one side of a partition. It may include nodes that are down, but never all nodes. */
  async #group(): Promise<readonly number[]> {
    const { ids } = this.cluster;
    const leader = await this.cluster.leader();
    const chosen = someOf(this.random, ids, ids.length - 1);
    return this.random() < 0.5 && leader !== undefined ? [leader] : chosen;
  }
}
