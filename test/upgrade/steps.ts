import assert from 'node:assert/strict';
import type { Random } from '../../src/base/random.js';
import { oneOf } from '../base/choice.js';
import { otherThan, type Side, sides } from './builds.js';
import type { Load } from './load.js';
import type { MixedCluster } from './mixed-cluster.js';
import { compactPast, untilTransferred } from './transfers.js';

export type Signal = 'SIGTERM' | 'SIGKILL';

/** The steps that change the cluster under load. Each ends with a comparison of all nodes. */
export class Steps {
  /** @param say reports a step before it is taken, or its proof */
  constructor(
    private readonly cluster: MixedCluster,
    private readonly load: Load,
    private readonly random: Random,
    private readonly say: (text: string) => void,
  ) {}

  /** Stops a node, lets the others go on, and starts it with the given build. */
  async restart(id: number, signal: Signal, side: Side): Promise<void> {
    const { cluster } = this;
    const role = (await cluster.client.leader()).id === id ? 'the leader' : 'a follower';
    this.say(`${signal} to ${this.#name(id)}, ${role}, which returns as ${side}`);
    await this.#stop(id, signal);
    await cluster.startAs(side, id);
    await this.#settle();
    assert.equal((await cluster.client.nodeStatus(id)).version, cluster.builds[side].version);
  }

  /** Makes a node the leader, with the command of the other build, until it has served every kind of call in one term. */
  async lead(id: number): Promise<void> {
    const { cluster } = this;
    this.say(`${this.#name(id)} leads`);
    const serve = async () => {
      const { stdout, exitCode } = await cluster.runAs(otherThan(cluster.sideOf(id)), ['leader', 'transfer', `${id}`]);
      const before = await cluster.client.nodeStatus(id);
      await this.load.untilServed();
      const { role, term } = await cluster.client.nodeStatus(id);
      return {
        hasLed: exitCode === 0 && before.role === 'leader' && role === 'leader' && term === before.term,
        stdout,
      };
    };
    // A busy machine may cause an election at any time.
    await cluster.until(`led by node ${id}`, serve, ({ hasLed }) => hasLed);
    await this.#compare();
  }

  /** Lets the only node of its build miss a compaction. Whichever node leads, the other build sends the snapshot. */
  async fallBehind(id: number, signal: Signal): Promise<void> {
    const { cluster } = this;
    const side = cluster.sideOf(id);
    this.say(`${signal} to ${this.#name(id)}, which misses a compaction`);
    await this.#stop(id, signal);
    const { index } = await cluster.client.propose('', { noop: true });
    await compactPast(cluster, side, index);
    await cluster.startAs(side, id);
    assert.equal(await this.#proveTransfer(id), otherThan(side));
    await this.#settle();
  }

  /** Replaces a member with an empty node of the same build. The logs must be compacted, so that it needs a snapshot. */
  async replace(id: number, newId: number): Promise<void> {
    const { cluster } = this;
    const side = cluster.sideOf(id);
    const command = oneOf(this.random, sides);
    this.say(`the ${command} command replaces ${this.#name(id)} with ${side} node ${newId}`);
    const endpoints = cluster.endpoints(cluster.running);
    await cluster.startAs(side, newId);
    const replace = ['member', 'replace', `${id}`, '--with', `${newId}=${cluster.address(newId)}`, '--yes'];
    const { exitCode, stdout, stderr } = await cluster.executeAs(command, [...replace, '--endpoints', endpoints]);
    assert(exitCode === 0, stdout + stderr);
    await cluster.stop(id);
    assert.deepEqual(new Set((await cluster.client.listMembers()).voters), new Set(cluster.running));
    await this.#proveTransfer(newId);
    await this.#settle();
  }

  /** Kills all nodes at once, so that the state comes from their disks. */
  async killAll(): Promise<void> {
    const { cluster } = this;
    const ids = cluster.running;
    this.say('SIGKILL to all nodes');
    await cluster.kill(...ids);
    await Promise.all(ids.map((id) => cluster.startAs(cluster.sideOf(id), id)));
    await this.#settle();
  }

  async #stop(id: number, signal: Signal): Promise<void> {
    await (signal === 'SIGKILL' ? this.cluster.kill(id) : this.cluster.stop(id));
    await this.load.untilServed();
  }

  async #settle(): Promise<void> {
    await this.cluster.untilCaughtUp();
    await this.load.untilServed();
    await this.#compare();
  }

  /** A comparison at the end would not do: a later snapshot overwrites a node that has diverged. */
  #compare(): Promise<void> {
    return this.cluster.compareAs(oneOf(this.random, sides));
  }

  /** Returns the build of the sender. */
  async #proveTransfer(to: number): Promise<Side> {
    const { from, index } = await untilTransferred(this.cluster, to);
    this.say(`  ${this.#name(to)} has installed the snapshot of ${this.#name(from)}, at index ${index}`);
    return this.cluster.sideOf(from);
  }

  #name(id: number): string {
    return `${this.cluster.sideOf(id)} node ${id}`;
  }
}
