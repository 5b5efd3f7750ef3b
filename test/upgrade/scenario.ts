import type { Random } from '../../src/base/random.js';
import { oneOf, shuffled } from '../base/choice.js';
import { otherThan, type Side, sides } from './builds.js';
import { exchangeBackups, useCommands } from './commands.js';
import type { Load } from './load.js';
import { firstVoters, type MixedCluster } from './mixed-cluster.js';
import { type Signal, Steps } from './steps.js';

const signals: readonly Signal[] = ['SIGTERM', 'SIGKILL'];

/** The order of the steps. Every seed takes each kind of step in each direction, and varies nodes, signals and order. */
export class Scenario {
  readonly #steps: Steps;
  #lastId = Math.max(...firstVoters);

  constructor(
    private readonly cluster: MixedCluster,
    private readonly load: Load,
    private readonly random: Random,
    private readonly say: (text: string) => void,
  ) {
    this.#steps = new Steps(cluster, load, random, say);
  }

  /** Starts three nodes of the old release, rolls them forward and back under load, and checks the result. */
  async play(): Promise<void> {
    const { cluster, load } = this;
    this.say('three old nodes start');
    await Promise.all(firstVoters.map((id) => cluster.startAs('old', id)));
    await cluster.bootstrap(firstVoters);
    await Promise.all([load.run(), this.#forwardAndBack()]);
    this.say('the keys and the history are checked');
    this.say(`  ${await load.check()}`);
    await cluster.compareAs('old');
    await cluster.stop(...cluster.running);
    cluster.broken.throwIfAborted();
  }

  async #forwardAndBack(): Promise<void> {
    await this.load.untilServed();
    await this.#roll('new');
    await this.#roll('old');
    await this.load.stop();
  }

  /** Moves the nodes to a build, one at a time. */
  async #roll(to: Side): Promise<void> {
    const { cluster, random } = this;
    const from = otherThan(to);
    const replaceAfter = oneOf(random, [0, 1]);
    for (const [at, signal] of shuffled(random, [...signals, oneOf(random, signals)]).entries()) {
      await this.#steps.restart(oneOf(random, cluster.nodesOf(from)), signal, to);
      if (cluster.nodesOf(from).length > 0) await this.#whileMixed(at === replaceAfter);
    }
    await this.#steps.killAll();
    this.say(`the ${from} commands run on ${to} nodes, and read their backups`);
    await useCommands(cluster, from);
    await exchangeBackups(cluster, to);
  }

  /** One node runs one build, and two run the other. A roll passes through both such states. */
  async #whileMixed(isReplacing: boolean): Promise<void> {
    const { cluster, random } = this;
    const minority = cluster.nodesOf('old').length === 1 ? 'old' : 'new';
    const anyOf = (side: Side) => oneOf(random, cluster.nodesOf(side));
    for (const side of shuffled(random, sides)) {
      const leader = anyOf(side);
      await this.#steps.lead(leader);
      // Without this node, the majority is mixed and must elect a leader.
      if (side !== minority) await this.#steps.restart(leader, 'SIGKILL', side);
    }
    await this.#steps.fallBehind(anyOf(minority), oneOf(random, signals));
    if (!isReplacing) return;
    const side = oneOf(random, sides);
    await this.#steps.lead(anyOf(otherThan(side)));
    await this.#steps.replace(anyOf(side), ++this.#lastId);
  }
}
