/** The engine for raftctl's own nodes. It resolves a request into a target, which the leader plans and runs. */

import { normalizeAddress } from '../../../base/address.js';
import { RaftctlError, rethrowAfterChanges, usageError } from '../../../base/errors.js';
import { isNodeName } from '../../../base/node-names.js';
import { nodeList } from '../../../base/words.js';
import type { ChangeRecord, Client, ListMembersResponse, Member } from '../../../client/index.js';
import { listChanges, listMembers, listMembersOfLeader, promoteChange } from '../../../client/member-changes.js';
import { eachOnce, resolveNode } from '../../../input/member-names.js';
import { findDuplicate, parseId } from '../../../input/values.js';
import type { Joiner, MemberRequest, SetsRequest, UpdateRequest } from '../../../planning/members/request.js';
import type { Move } from '../engine.js';
import { type Change, type Declaration, type Dialogue, type Engine, type PlanFile, wrongCluster } from '../engine.js';
import { localUser } from '../local-user.js';
import { toMemberListData } from '../member-list.js';
import type { ChangeOptions } from '../options.js';
import { recordedChange, retriedWith } from './change-data.js';
import { fetchChange, refuseStuckPromotion } from './change-status.js';
import { type JointChange, JointChanges } from './changes.js';
import { DeclaredChange, declaredTarget } from './declared.js';
import { resolveJoiner, withOwnNames } from './joiner.js';
import { earlierResult, isJointPlanFile, plannedRequest } from './plan-file.js';
import { type ChangeTarget, type JointOptions, toRequest } from './request.js';
import { begunReversal, refuseRevert, reversal, reversalLine } from './reversal.js';
import * as targets from './target.js';
import { applyUpdate, zoneWarnings } from './update.js';

type TargetOf = (members: ListMembersResponse) => ChangeTarget;

export class JointEngine implements Engine {
  readonly kinds = { plan: 'Plan', change: 'Change' } as const;
  readonly #changes: JointChanges;
  #members: Promise<ListMembersResponse> | undefined;

  constructor(
    private readonly nodes: Client,
    private readonly options: ChangeOptions,
    private readonly dialogue: Dialogue,
  ) {
    this.#changes = new JointChanges(nodes, options, dialogue);
  }

  async prepare(request: MemberRequest, isForFile: boolean): Promise<Change> {
    const options = await this.#resolvedOptions();
    const begin = (target: ChangeTarget) => this.#changes.of(toRequest(target, options));
    if (request.verb === 'change') return begin(await withOwnNames(this.nodes, await this.#completeSets(request)));
    if (request.verb === 'promote' && !isForFile) {
      const waiting = await targets.waitingChange(this.nodes, await this.#ids(request.members), options);
      if (waiting !== undefined) return this.#release(waiting);
    }
    const make = await this.#targetOf(request);
    const current = await this.#current();
    const [newest] = isForFile ? [] : await listChanges(this.nodes.context, 1);
    return begin(targets.targetFrom(current, newest, make));
  }

  async declare(declaration: Declaration): Promise<Change> {
    const current = await this.#current();
    const cluster = { ...toMemberListData(current, []), clusterId: current.clusterId };
    const { target, moves } = declaredTarget(declaration(cluster, { engine: 'joint' }), current);
    const request = toRequest(await withOwnNames(this.nodes, target), await this.#resolvedOptions());
    return this.#declared(await this.#changes.of(request), moves, request.reason);
  }

  async load(file: PlanFile, path: string): Promise<Change> {
    const { clusterId } = await listMembers(this.nodes.context);
    if (clusterId !== file.clusterId || !isJointPlanFile(file)) throw wrongCluster(file, path, clusterId);
    const request = plannedRequest(file, localUser());
    const before = this.options['dry-run'] ? undefined : await earlierResult(this.nodes, request);
    const reason = this.options.reason ?? request.reason;
    if (before !== undefined) this.dialogue.progress(`change ${before.id} was already applied`);
    const change = before
      ? this.#changes.begun(before, async () => this.#changes.output(recordedChange(before)))
      : await this.#changes.of({ ...request, reason });
    return file.moves === undefined ? change : this.#declared(change, file.moves, reason);
  }

  async update({ member, address, ...fields }: UpdateRequest) {
    const { 'if-config-index': ifConfigIndex = 0, reason = '' } = this.options;
    const { requireReason, caution, ask } = this.dialogue;
    const id = await this.#id(member);
    requireReason(reason);
    const warnings = fields.zone === undefined ? [] : await zoneWarnings(this.nodes, id, fields.zone);
    const request = { id, address: address && normalizeAddress(address), ...fields, ifConfigIndex, reason };
    const output = await applyUpdate(this.nodes, { ...request, by: localUser() }, (warning) => {
      caution(warning);
      return ask(`Set this address of node ${id} anyway`, undefined, 'Nodes that start later would not find it.');
    });
    for (const warning of warnings) caution(warning);
    return output;
  }

  /** The change that undoes another one, by default the last. */
  async revert(id: string | undefined): Promise<Change> {
    const options = await this.#resolvedOptions();
    const repeat = await begunReversal(this.nodes, options['request-id'], id);
    if (repeat !== undefined) {
      const { begun, undone } = repeat;
      targets.requireSameOptions(begun, options);
      const retry = retriedWith(`raftctl member change revert ${undone.id}`, begun.request);
      return this.#changes.begun(begun, () => this.#changes.resume(begun).catch(retry));
    }
    const { record } = await fetchChange(this.nodes, id ?? '');
    const [current, changes] = [await this.#current(), await listChanges(this.nodes.context)];
    let target: ChangeTarget;
    try {
      target = reversal(record, current, changes);
      if (id === undefined) refuseRevert(record, changes);
    } catch (thrown) {
      // In a dry run, a refusal exits with 9, like a failed check.
      if (!options['dry-run'] || !(thrown instanceof RaftctlError)) throw thrown;
      throw new RaftctlError('E_REFUSED', thrown.message, { facts: thrown.facts, hint: thrown.hint });
    }
    this.dialogue.progress(reversalLine(record, current));
    const request = { ...toRequest(target, options), reverts: record.id };
    const { plan, run } = await this.#changes.of(request);
    return { plan, run: () => run().catch(retriedWith(`raftctl member change revert ${record.id}`, request)) };
  }

  #declared(change: JointChange, moves: readonly Move[], reason: string): Change {
    const { nodes, dialogue } = this;
    return new DeclaredChange(change, moves, reason, { nodes, dialogue, changes: this.#changes });
  }

  /** Lets a change go on that waits for its promotion. */
  async #release(waiting: ChangeRecord): Promise<Change> {
    const { reason = '', 'promote-when': when } = this.options;
    if (!waiting.promotionRequested && !when) await refuseStuckPromotion(this.nodes, waiting.id);
    return this.#changes.begun(waiting, async () => {
      this.dialogue.requireReason(reason);
      await promoteChange(this.nodes.context, { id: waiting.id, by: localUser(), reason });
      const command = `raftctl member change ${targets.asFlags(recordedChange(waiting).to)}`;
      const retry = retriedWith(command, { ...waiting.request, promotion: undefined });
      return this.#changes.resume(waiting).catch(retry).catch(rethrowAfterChanges);
    });
  }

  async #targetOf(request: Exclude<MemberRequest, SetsRequest>): Promise<TargetOf> {
    const { 'keep-spare': isSpare, 'keep-old-as-learner': keepsOld = false } = this.options;
    if (request.verb === 'add') {
      const joiner = await this.#joiner(request.joiner);
      return (members) => targets.addition(members, joiner, request.role === 'voter' && !isSpare);
    }
    if (request.verb === 'replace') {
      const old = await this.#id(request.old);
      const joiner = await this.#joiner(request.joiner, old);
      return (members) => targets.replacement(members, old, joiner, keepsOld);
    }
    const ids = await this.#ids(request.members);
    if (request.verb === 'remove') return (members) => targets.removal(members, ids, request.ignoreMissing);
    return (members) => (request.verb === 'promote' ? targets.promotion : targets.demotion)(members, ids);
  }

  /** @throws RaftctlError E_USAGE */
  async #completeSets(request: SetsRequest): Promise<ChangeTarget> {
    const setOf = async (words: readonly string[] | undefined) => {
      const idOf = await this.#resolver(words ?? []);
      return words && { ids: eachOnce(words, idOf).sort((a, b) => a - b) };
    };
    const [voters, learners] = [await setOf(request.voters), await setOf(request.learners)];
    const both = voters?.ids.filter((id) => learners?.ids.includes(id)) ?? [];
    if (both.length > 0) throw usageError(`both --voters and --learners name ${nodeList(both)}`);
    const idOf = await this.#resolver(request.joiners.map(({ word = '' }) => word));
    const peers = request.joiners.map(({ word = '', address, zone }) => ({
      id: idOf(word),
      name: '',
      address: normalizeAddress(address),
      addedIndex: 0,
      ...(zone !== undefined && { zone }),
    }));
    const twice = findDuplicate(peers.map(({ id }) => id));
    if (twice !== undefined) throw usageError(`--peer names node ${twice} twice`);
    return { voters, learners, peers, explicitLeave: this.options['explicit-leave'] ?? false };
  }

  /** A new node. Fills in a missing id and name. */
  async #joiner({ word, id = word, address: url, name, zone }: Joiner, replaces?: number): Promise<Member> {
    const address = normalizeAddress(url);
    const given = id === undefined ? undefined : await this.#id(id);
    if (word !== undefined && given !== (await this.#id(word))) {
      throw usageError(`--id ${id} contradicts ${word}=${address}`);
    }
    return resolveJoiner(this.nodes, { address, id: given, name, zone, replaces }, await this.#current());
  }

  async #resolvedOptions(): Promise<JointOptions> {
    const word = this.options['leader-after'];
    return { ...this.options, 'leader-after': word === undefined ? undefined : await this.#id(word) };
  }

  async #id(word: string): Promise<number> {
    return (await this.#resolver([word]))(word);
  }

  async #ids(words: readonly string[]): Promise<number[]> {
    return words.map(await this.#resolver(words));
  }

  /** Only a name costs a call. It may also mean a node that has left, or that asks to join. */
  async #resolver(words: readonly string[]): Promise<(word: string) => number> {
    if (!words.some(isNodeName)) return parseId;
    const { members, announced, removed } = await this.#current();
    const others = [...announced, ...removed.flatMap(({ member }) => member ?? [])];
    return (word) => resolveNode(word, { members, others });
  }

  /** Fetched once, so that names, a new id and the target are based on the same configuration. */
  #current(): Promise<ListMembersResponse> {
    this.#members ??= listMembersOfLeader(this.nodes.context);
    return this.#members;
  }
}
