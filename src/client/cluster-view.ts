import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError } from '../base/errors.js';
import type { ConfState } from '../gen/raft/v1/raft.js';
import { ClusterServiceService as Cluster, type NodeStatus } from '../gen/raftctl/v1/cluster.js';
import type { Member } from '../gen/raftctl/v1/member.js';
import {
  type Answer,
  type ClientContext,
  explainAbsence,
  isAnswer,
  isRunning,
  type LedBy,
  leaderIn,
  newestFirst,
  ofRunningNode,
  type Probe,
  probe,
  survey,
} from './survey.js';

/** One node as this client sees it: its own status, or why there is none. */
export interface NodeView {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  /** What the cluster knows of it; undefined for one that is no member. */
  readonly member: Member | undefined;
  readonly status: NodeStatus | undefined;
  /** Whether it runs as far as is known, although it may not answer this client. */
  readonly isRunning: boolean;
  readonly rttMs: number | undefined;
  /** How far its wall clock is ahead of this machine's. */
  readonly clockAheadMs: number | undefined;
  readonly error: RaftctlError | undefined;
}

/** Who answers where a member or an endpoint is, and is no node of this cluster: of another one, or of none, as after a change of its disk. */
export interface Stranger {
  readonly address: string;
  readonly id: number;
  /** Empty on a node that belongs to no cluster. */
  readonly clusterId: string;
  readonly incarnation: number;
}

/** A whole cluster as this client sees it, whether there is a leader or not. */
export interface ClusterView {
  readonly clusterId: string;
  readonly name: string;
  readonly incarnation: number;
  /** Of the newest configuration that any node has applied. */
  readonly configIndex: number;
  readonly confState: ConfState;
  /** The leader, as the nodes that answer name it. */
  readonly ledBy: LedBy | undefined;
  /** The leader's own status; undefined if it does not answer this client. */
  readonly leader: NodeStatus | undefined;
  /** Every configured member, and nodes beyond that answered; by id. */
  readonly nodes: readonly NodeView[];
  /** Why there is no leader, or why it does not answer this client; undefined if it does. */
  readonly absence: RaftctlError | undefined;
  readonly strangers: readonly Stranger[];
}

/**
 * Asks all nodes at once for their own view. Needs neither a leader nor a quorum.
 * @throws RaftctlError where no node answers, or none of those that do belongs to a cluster
 */
export async function viewCluster(context: ClientContext): Promise<ClusterView> {
  const { settings } = context;
  return viewOf(await survey(context, performance.now() + settings.timeoutMs), settings.discover);
}

/**
 * What the answers of all nodes come to.
 * @param discover whether every member was asked
 * @throws RaftctlError where no node answers, or none of those that do belongs to a cluster
 */
export function viewOf(probes: readonly Probe[], discover: boolean): ClusterView {
  const [newest] = newestFirst(probes);
  if (newest === undefined || newest.status.clusterId === '') throw explainAbsence(probes, discover).error;
  const answers = probes.filter(isAnswer).filter((answer) => isKin(answer.status, newest.status));
  const ledBy = leaderIn(probes);
  const leader = answers.find(({ status }) => status.id === ledBy?.id)?.status;
  const source = leader !== undefined && leader.configIndex >= newest.status.configIndex ? leader : newest.status;
  const members = new Map(source.members.map((member) => [member.id, member]));
  const confState = source.confState ?? emptyConfState;
  const configured = [confState.voters, confState.votersOutgoing, confState.learners, confState.learnersNext].flat();
  const ids = new Set([...configured, ...answers.map(({ status }) => status.id)]);
  return {
    clusterId: source.clusterId,
    name: source.clusterName,
    incarnation: source.incarnation,
    configIndex: source.configIndex,
    confState,
    ledBy,
    leader,
    nodes: [...ids].sort((a, b) => a - b).map((id) => nodeView(id, members.get(id), probes, answers)),
    absence: leader === undefined ? explainAbsence(probes, discover).error : undefined,
    strangers: probes.filter(isAnswer).flatMap(({ address, status }) => {
      const { id, clusterId, incarnation } = status;
      return isKin(status, newest.status) ? [] : [{ address, id, clusterId, incarnation }];
    }),
  };
}

function isKin(status: NodeStatus, other: NodeStatus): boolean {
  return status.clusterId === other.clusterId && status.incarnation === other.incarnation;
}

const emptyConfState: ConfState = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function nodeView(
  id: number,
  member: Member | undefined,
  probes: readonly Probe[],
  answers: readonly Answer[],
): NodeView {
  const answer = answers.find(({ status }) => status.id === id);
  const address = member?.address ?? answer?.status.address ?? '';
  const name = member?.name || answer?.status.name || `n${id}`;
  const asked = probes.find((probe) => probe.address === address);
  const error = answer !== undefined || asked === undefined || isAnswer(asked) ? undefined : asked.error;
  const runs = isRunning(id, address, probes);
  return {
    id,
    name,
    address,
    member,
    status: answer?.status,
    isRunning: runs,
    rttMs: answer?.rttMs,
    clockAheadMs: answer?.clockAheadMs,
    error: error && runs ? ofRunningNode(name, error) : error,
  };
}

/** Pause between two attempts at a node that has no stream: dead ones say nothing when they come back. */
const retryMs = 500;

/** A look at the cluster: the view, or why there is none just now. */
export type ClusterSight = ClusterView | RaftctlError;

/**
 * The view of the whole cluster, and again whenever a node says that its own changed, until the signal is aborted. Every node is asked
 * once and followed by one stream from then on; one that does not answer is asked again and again.
 */
export async function* watchCluster(context: ClientContext, signal: AbortSignal): AsyncGenerator<ClusterSight> {
  const left = new AbortController();
  const watch = new ClusterWatch(context, AbortSignal.any([signal, left.signal]));
  try {
    await watch.begin();
    while (!signal.aborted) {
      yield watch.sight();
      await watch.changed();
    }
  } finally {
    left.abort();
  }
}

/** What is known of each address, and who tells when that changes. */
class ClusterWatch {
  readonly #probes = new Map<string, Probe>();
  readonly #attended = new Set<string>();
  #isChanged = false;
  #wake = () => {};

  constructor(
    private readonly context: ClientContext,
    private readonly signal: AbortSignal,
  ) {
    signal.addEventListener('abort', () => this.#tell(), { once: true });
  }

  async begin(): Promise<void> {
    const { context } = this;
    const found = await survey(context, performance.now() + context.settings.timeoutMs);
    for (const probe of found) this.#probes.set(probe.address, probe);
    this.#attendAll();
  }

  sight(): ClusterSight {
    this.#isChanged = false;
    try {
      return viewOf([...this.#probes.values()], this.context.settings.discover);
    } catch (thrown) {
      if (thrown instanceof RaftctlError) return thrown;
      throw thrown;
    }
  }

  /** Resolves when another sight may be had. */
  async changed(): Promise<void> {
    while (!this.#isChanged) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #attendAll(): void {
    for (const address of this.context.directory.addresses()) {
      if (this.#attended.has(address)) continue;
      this.#attended.add(address);
      void this.#attend(address);
    }
  }

  /** Follows a node as long as it answers, and asks it again and again where it does not, whatever the others have to tell meanwhile. */
  async #attend(address: string): Promise<void> {
    const first = this.#probes.get(address) ?? (await this.#ask(address));
    for (let found = first; ; found = await this.#ask(address)) {
      if (isAnswer(found)) await this.#follow(found);
      if (this.signal.aborted) return;
      // Whether a node that was followed is still there is told at once.
      if (isAnswer(found)) await this.#ask(address);
      await sleep(retryMs, undefined, { signal: this.signal }).catch(() => undefined);
      if (this.signal.aborted) return;
    }
  }

  async #ask(address: string): Promise<Probe> {
    const found = await probe(
      this.context,
      address,
      performance.now() + this.context.settings.dialTimeoutMs,
      this.signal,
    );
    this.#keep(found);
    return found;
  }

  #keep(found: Probe): void {
    this.#probes.set(found.address, found);
    this.#attendAll();
    this.#tell();
  }

  /** Resolves when the stream of the node's status has ended. */
  async #follow(first: Answer): Promise<void> {
    const { connections, directory } = this.context;
    const { address } = first;
    try {
      const events = connections
        .to(address)
        .serverStream(Cluster.watchStatus, {}, Number.POSITIVE_INFINITY, this.signal);
      for await (const { status } of events) {
        if (status === undefined) continue;
        const isForeign = !directory.learn(address, status);
        this.#keep({ ...first, status, isForeign });
      }
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
    }
  }

  #tell(): void {
    this.#isChanged = true;
    this.#wake();
  }
}
