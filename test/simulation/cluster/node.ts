import { messageOf, RaftctlError } from '../../../src/base/errors.js';
import type { Logger } from '../../../src/base/logger.js';
import { type Random, randomInt, seededRandom } from '../../../src/base/random.js';
import type { BootstrapSpec } from '../../../src/gen/raftctl/v1/cluster.js';
import type { Member } from '../../../src/gen/raftctl/v1/member.js';
import type { NodeConfig } from '../../../src/node/options.js';
import type { Metrics, StateMachine, Ticker } from '../../../src/node/ports.js';
import { RaftNode } from '../../../src/node/raft-node.js';
import type { Tracer } from '../../../src/raft/trace.js';
import { refuseByNotes } from '../../../src/storage/directory/identity.js';
import type { LmdbStore } from '../../../src/storage/index.js';
import { openUnderLock } from '../../../src/storage/open-store.js';
import { Violation } from '../ledger.js';
import type { Counters } from './counters.js';
import type { Machine } from './machine.js';
import type { SimulatedNetwork } from './network.js';
import { SimulatedTransport } from './transport.js';

export interface ClockRate {
  /** Local milliseconds per virtual millisecond. */
  readonly rate: number;
}

/** Settings that all nodes of a run share. */
export interface NodeSettings {
  readonly config: NodeConfig;
  readonly newStateMachine: (node: SimulatedNode) => StateMachine;
  readonly trace: Tracer | undefined;
}

/** Permanent damage to a node's disk, if any. */
export type Damage = 'damaged' | 'wiped' | 'foreign' | 'put back' | undefined;

/** Matches the store's error for a corrupt entry. */
const DAMAGED_LOG = /of the log is damaged/;

/** Limit of missed ticks delivered at once, as in the daemon. */
const TICKS_AT_ONCE_MAX = 2;

/** The real node and storage code on a simulated machine, with virtual time and seeded randomness. */
export class SimulatedNode {
  running: { readonly node: RaftNode; readonly store: LmdbStore } | undefined;
  damage: Damage;
  wallJumpMs = 0;
  /** The id of its first data directory. */
  instance = '';
  readonly random: Random;

  constructor(
    readonly machine: Machine,
    readonly clock: ClockRate,
    private readonly network: SimulatedNetwork,
    private readonly settings: NodeSettings,
    private readonly counters: Counters,
    private readonly onLine: (line: string) => void,
    /** Called if the node fails and no injected fault explains it. */
    private readonly onUnexpected: (reason: Error) => void,
  ) {
    this.random = seededRandom(randomInt(machine.random, 0, 2 ** 32));
  }

  get id(): number {
    return this.machine.id;
  }

  get isUp(): boolean {
    return this.running !== undefined;
  }

  /** This node as others know it. */
  get member(): Member {
    return { id: this.id, name: `n${this.id}`, address: `10.0.0.${this.id}:7000`, addedIndex: 0 };
  }

  /** Powers the machine on and starts the node. */
  start(): void {
    if (this.machine.isOn) return;
    this.machine.powerOn();
    this.machine.in(0, () => void this.#start());
  }

  crash(): void {
    if (!this.machine.isOn) return;
    this.running = undefined;
    this.machine.powerOff();
    // If only the process has ended, its kernel refuses connections. Otherwise the machine is silent.
    if (this.random() < 0.5) return;
    const { network, id } = this;
    for (const peer of network.ends.keys()) network.reportGone(id, peer, () => network.passes(id, peer) && !this.isUp);
  }

  /** Bootstraps this node as one of a cluster, once it runs. */
  async bootstrap(spec: BootstrapSpec): Promise<void> {
    await this.running?.node.bootstrap(spec, this.id);
  }

  async #start(): Promise<void> {
    const { machine } = this;
    const { life } = machine;
    let store: LmdbStore;
    try {
      const options = { dataDir: machine.dataDir, nodeId: this.id, stateMachine: this.#newMachine().name };
      await refuseByNotes(machine.dataDir, this.id);
      const clock = () => Math.floor(this.#wallMs());
      store = await openUnderLock(
        { ...options, logger: this.#logger, clock, later: (run, delayMs) => machine.in(delayMs, run) },
        undefined,
      );
    } catch (thrown) {
      if (machine.life !== life) return;
      if (thrown instanceof RaftctlError && thrown.code === 'E_CORRUPT' && DAMAGED_LOG.test(thrown.message))
        this.counters.add('damaged log refused at start');
      this.#onFailure(thrown);
      return;
    }
    if (store.applied.progress !== undefined) this.counters.add('restart during a long entry');
    const node = this.#newNode(store);
    node.onFatal((reason) => this.#onFailure(reason));
    this.running = { node, store };
    if (this.instance === '') this.instance = store.identity.instance;
    await node.start().catch((thrown: unknown) => this.#onFailure(thrown));
  }

  #newMachine(): StateMachine {
    return this.settings.newStateMachine(this);
  }

  #newNode(store: LmdbStore): RaftNode {
    const { machine } = this;
    return new RaftNode({
      id: this.id,
      sliceWork: 1 + 2 * this.id,
      name: this.member.name,
      address: this.member.address,
      version: '0.0.0',
      config: this.settings.config,
      store,
      transport: new SimulatedTransport(machine, this.network),
      stateMachine: this.#newMachine(),
      ticker: this.#newTicker(),
      clock: () => this.#localMs(),
      wallClock: () => Math.floor(this.#wallMs()),
      defer: (run) => machine.in(0, run),
      later: (run, delayMs) => machine.in(delayMs, run),
      random: seededRandom(randomInt(this.random, 0, 2 ** 32)),
      logger: this.#logger,
      metrics: this.#metrics,
      sendBufferBytes: () => 16 * 1024,
      trace: this.settings.trace,
    });
  }

  /** Handles a fatal error by crashing the machine. It is restarted later, unless its disk is damaged. */
  #onFailure(reason: unknown): void {
    const code = reason instanceof RaftctlError ? reason.code : 'E_INTERNAL';
    this.onLine(`n${this.id} cannot go on: ${code} ${messageOf(reason)}`);
    this.counters.add(`node stopped by ${code}`);
    const { machine } = this;
    if (machine.hasFlippedBit) this.damage ??= 'damaged';
    const isDamaged = this.damage !== undefined && this.damage !== 'put back';
    const isExpected = isDamaged || machine.hasFailed || code === 'E_DISK' || code === 'E_STOPPED';
    // An invariant check can throw inside the node's turn.
    if (reason instanceof Violation) this.onUnexpected(reason);
    else if (!isExpected) this.onUnexpected(new UnexpectedFailure(this.id, reason));
    machine.hasFailed = false;
    machine.in(0, () => this.crash());
  }

  #localMs(): number {
    return this.machine.time.nowMs * this.clock.rate;
  }

  #wallMs(): number {
    return Date.UTC(2026, 0, 1) + this.#localMs() + this.wallJumpMs;
  }

  /** Like the daemon's ticker: it corrects for late ticks, and drops most of those missed during a pause. */
  #newTicker(): Ticker {
    const { tickMs } = this.settings.config;
    const { machine, clock } = this;
    let isRunning = true;
    const start = (onTick: () => void) => {
      let dueMs = this.#localMs() + tickMs;
      const beat = () => {
        if (!isRunning) return;
        const now = this.#localMs();
        for (let ticks = 0; ticks < TICKS_AT_ONCE_MAX && dueMs <= now + EPSILON_MS; ticks++) {
          dueMs += tickMs;
          onTick();
        }
        if (dueMs <= now) dueMs = now + tickMs;
        machine.in((dueMs - now) / clock.rate, beat);
      };
      machine.in(tickMs / clock.rate, beat);
    };
    return {
      start,
      stop: () => {
        isRunning = false;
      },
    };
  }

  readonly #logger: Logger = {
    debug: () => {},
    info: (text) => this.#hear(text),
    warn: (text) => this.#hear(text),
    error: (text) => this.#hear(text),
  };

  #hear(text: string): void {
    this.onLine(`n${this.id} says: ${text}`);
    this.counters.add(`said: ${text}`);
  }

  readonly #metrics: Metrics = {
    proposalApplied: () => this.counters.add('proposal applied'),
    proposalsStarted: () => {},
    proposalEnded: (code) => {
      if (code === 'E_OVERLOADED' || code === 'E_NO_SPACE') this.counters.add(`refused ${code}`);
    },
    flushed: (_elapsedMs, entries) => this.counters.add('entries flushed', entries),
    entriesApplied: (_elapsedMs, count) => this.counters.add('entries applied', count),
    messagesReceived: (count) => this.counters.add('messages received', count),
    messagesSent: (count) => this.counters.add('messages sent', count),
    leaderChanged: () => this.counters.add('leader changed'),
    snapshotCreated: () => this.counters.add('snapshot created'),
    snapshotSent: () => this.counters.add('snapshot sent'),
    snapshotInstalled: () => this.counters.add('snapshot installed'),
  };
}

/** Tolerance for rounding errors from the clock rate. */
const EPSILON_MS = 1e-6;

/** A node failure that no injected fault explains. */
export class UnexpectedFailure extends Error {
  override readonly name = 'UnexpectedFailure';

  constructor(id: number, reason: unknown) {
    super(`node ${id} ended: ${messageOf(reason)}`, { cause: reason });
  }
}
