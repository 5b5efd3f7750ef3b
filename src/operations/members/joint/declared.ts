/** Turns a member file into one change of the leader, and the new addresses of members that follow it. */

import { RaftctlError, rethrowAfterChanges, usageError } from '../../../base/errors.js';
import { isLinkAlive } from '../../../base/limits.js';
import { shellWord } from '../../../base/shell-word.js';
import { nameIn } from '../../../base/words.js';
import type { Client, ListMembersResponse, Member } from '../../../client/index.js';
import { checkJoiners } from '../../../client/joiners.js';
import { findLeader } from '../../../client/leadership.js';
import { listMembersOfLeader, updateMember } from '../../../client/member-changes.js';
import { escapeControl } from '../../../output/style.js';
import { type Change, type Check, checkWarnings, type Dialogue, type Move, type Plan } from '../engine.js';
import { localUser } from '../local-user.js';
import type { Comparison } from '../member-diff.js';
import type { ChangeData } from './change-data.js';
import type { JointChange, JointChanges } from './changes.js';
import type { ChangeTarget } from './request.js';

/** The target is bound to the configuration that was compared. @throws RaftctlError E_USAGE */
export function declaredTarget({ differences, wanted, entries }: Comparison, current: ListMembersResponse) {
  const moves: Move[] = [];
  const peers: Member[] = [];
  for (const { id: word, now, wanted: next } of differences) {
    if (next === null) continue;
    const id = Number(word);
    const address = next.address ?? current.announced.find((node) => node.id === id)?.address;
    if (address === undefined) throw usageError(`node ${id} is new, and has no address`, 'give it one in the file');
    const from = now?.address ?? address;
    if (from !== address) moves.push({ id, from, to: address });
    const newValue = <Field extends 'name' | 'zone' | 'priority'>(field: Field) =>
      now?.[field] === next[field] ? undefined : entries.get(id)?.[field];
    const [name, zone, priority] = [newValue('name'), newValue('zone'), newValue('priority')];
    // The change waits for a learner that it names, so a failed promotion can be repeated.
    const isEntering = now === null || (now.set === 'learner' && next.set === 'voter');
    if (!isEntering && [name, zone, priority].every((value) => value === undefined)) continue;
    peers.push({ id, name: name ?? '', address: from, addedIndex: 0, zone, priority });
  }
  const setOf = (set: string) => ({
    ids: [...wanted].flatMap(([id, member]) => (member.set === set ? Number(id) : [])).sort((a, b) => a - b),
  });
  const sets = { voters: setOf('voter'), learners: setOf('learner') };
  return { moves, target: { ...sets, peers, ifConfigIndex: current.configIndex } satisfies ChangeTarget };
}

/** The change of a member file. It shows its plan and asks, even if no check warns. */
export class DeclaredChange implements Change {
  constructor(
    private readonly change: JointChange,
    private readonly moves: readonly Move[],
    private readonly reason: string,
    private readonly parts: { nodes: Client; changes: JointChanges; dialogue: Dialogue },
  ) {}

  /** `own` is the leader's part of `data`. */
  async plan(): Promise<Plan & { own: ChangeData; data: { moves: readonly Move[] } }> {
    const [plan, current] = [await this.change.plan(), await listMembersOfLeader(this.parts.nodes.context)];
    const moves = this.moves.filter(({ id, to }) => !current.members.some((it) => it.id === id && it.address === to));
    const checks: ChangeData['checks'] = [];
    for (const move of moves) checks.push(await this.#check(move, plan.data, current));
    const unchanged = plan.unchanged && moves.length === 0;
    const stepOf = ({ id, to }: Move) => `set the address of ${nameIn(current.members, id)} to ${to}`;
    const data = { ...plan.data, unchanged, checks: [...plan.data.checks, ...checks], moves };
    return {
      ...plan,
      steps: [...plan.steps, ...moves.map((move) => ({ actor: 'command' as const, text: stepOf(move) }))],
      checks: [...plan.checks, ...checks],
      unchanged,
      refusal: plan.refusal ?? moveRefusal(moves, checks),
      data,
      file: async () => ({ ...(await plan.file()), moves }),
      own: plan.data,
    };
  }

  async run() {
    const { nodes, changes, dialogue } = this.parts;
    const plan = await this.plan();
    const { own, data, refusal, unchanged } = plan;
    const warnings = checkWarnings(plan.checks);
    if (refusal !== undefined) {
      dialogue.fail(refusal);
      return { data: { ...data, dryRun: false }, changed: false, text: () => dialogue.textOf(plan) };
    }
    if (unchanged) {
      // The leader would record the request, and a periodic run would push the real changes out of its list.
      for (const warning of warnings) dialogue.caution(warning);
      const done = { ...own, dryRun: false, configIndexAfter: own.configIndexBefore };
      return { ...changes.output(done), data: { ...done, moves: [] }, names: [] };
    }
    dialogue.requireReason(this.reason);
    await dialogue.confirm(async () => plan, 'always');
    const output = await this.change.run('asked');
    for (const warning of checkWarnings(plan.checks.slice(own.checks.length))) dialogue.note(warning);
    const moves = output.data.phase === 'done' ? data.moves : [];
    if (moves.length < data.moves.length) dialogue.progress('to set the addresses, run the same command again');
    for (const { id, to } of moves) {
      const update = { id, address: to, ifConfigIndex: 0, by: localUser(), reason: this.reason };
      await updateMember(nodes.context, update).catch(rethrowAfterChanges);
    }
    if (moves.length === 0) return { ...output, data: { ...output.data, moves } };
    const lines = moves.map(({ id, from, to }) => escapeControl(`node ${id}  address ${from} -> ${to}`));
    const text = [...(output.data.unchanged ? [] : [output.text]), ...lines].join('\n');
    return { ...output, data: { ...output.data, unchanged: false, moves }, changed: true, text };
  }

  /**
   * A node that restarts at a new address tells the cluster itself. So an outdated file would cut it off.
   * @throws RaftctlError E_CONFLICT; as `checkJoiners` if another node answers there
   */
  async #check({ id, from, to }: Move, plan: ChangeData, { members }: ListMembersResponse) {
    const verdict = (status: 'ok' | 'warn' | 'fail', message: string) => ({ id: 'address-answers', status, message });
    if (!members.some((member) => member.id === id && member.address === from)) {
      const hint = 'make a new plan: raftctl member plan --help';
      throw new RaftctlError('E_CONFLICT', `the plan is stale: node ${id} is no longer at ${from}`, { hint });
    }
    const staying = [...plan.to.voters, ...plan.to.learners];
    const holder = plan.members.find((member) => member.address === to && staying.includes(member.id));
    if (holder !== undefined) {
      const hint = `start node ${id} there, and it takes the address itself`;
      throw new RaftctlError('E_CONFLICT', `node ${holder.id} still has the address ${to}`, { hint });
    }
    const silent = await checkJoiners(this.parts.nodes.context, [{ id, address: to }]);
    if (silent.length === 0) return verdict('ok', `node ${id} answers at ${to}`);
    const { status: leader } = await findLeader(this.parts.nodes.context);
    const isLive = leader.id === id || leader.links.some((link) => link.id === id && isLinkAlive(link));
    if (isLive) return verdict('fail', `node ${id} runs at ${from}, and no node answers at ${to}`);
    return verdict('warn', `no node answers at ${to} yet: start node ${id} there`);
  }
}

/** @param checks one for each move */
function moveRefusal(moves: readonly Move[], checks: readonly Check[]): RaftctlError | undefined {
  const failed = checks.filter(({ status }) => status === 'fail');
  const move = moves.find((_, at) => checks[at] === failed[0]);
  if (move === undefined) return undefined;
  return new RaftctlError('E_REFUSED', 'a running member would get an address at which it does not answer', {
    facts: failed.map(({ message }) => message),
    hint: `correct the file, or set it anyway: raftctl member update ${move.id} --address ${shellWord(move.to)}`,
  });
}
