import { type Command, Flags } from '@oclif/core';
import { memberWord } from '../../base/member-id.js';
import type { Client, ClientOptions } from '../../client/index.js';
import type { Transfer } from '../../clusters/model.js';
import type { Member } from '../../model/observation.js';
import { escapeControl } from '../../output/style.js';
import { ClusterCommand } from '../command/cluster-command.js';

export const yesFlag = Flags.boolean({ char: 'y', description: 'do not ask; only other products need this' });

/** Base class of `leader transfer` and `leader step-down`. */
export abstract class LeadershipCommand<C extends typeof Command> extends ClusterCommand<C> {
  static override kind = 'Transfer';
  static override readonly mutating = true;

  /** Names the cluster of another product before its leadership moves, and returns its members. */
  protected async introduce(): Promise<readonly Member[]> {
    const { cluster, findings, members } = await this.observe();
    this.progress(await this.clusterLine(cluster.id || cluster.name));
    // The transfer refuses a corrupt successor, but cannot always tell which member is corrupt.
    const alarm = findings.find(({ code }) => code === 'W_CORRUPT');
    if (alarm) this.caution({ code: alarm.code, message: `${alarm.what}; compare with raftctl cluster verify` });
    return members;
  }

  protected async confirmMove(successor = 'another voter'): Promise<void> {
    if (this.values['yes'] !== true) await this.confirm(`Move the leadership to ${successor}`);
  }
}

/** Output of `leader transfer` and `leader step-down`. `to` is null if there is no new leader yet. */
export function transferOutput(transfer: Transfer, members: readonly Member[] = []) {
  const { from, to, term = null, elapsedMs: ms, unchanged } = transfer;
  const result = unchanged ? 'unchanged' : to === 0 ? 'stepped-down' : 'transferred';
  const data = { from, to: to || null, term, ms, result } as const;
  const inTerm = term === null ? '' : ` in term ${term}`;
  const changed = !unchanged;
  if (to === 0) return { data, changed, text: `node ${from} stepped down${inTerm}` };
  const text = escapeControl(`node ${memberWord(to, members)} leads${inTerm}`);
  return { data, changed, text, names: [`member/${to}`] };
}

/** The warning of a repeated request. */
export const alreadyMoved = {
  code: 'W_UNCHANGED',
  message: 'the leadership has already moved for this --request-id',
} as const;

/** The options of a client whose session stands for one command with one `--request-id`. */
export function sessionOf(command: string, requestId: string | undefined): Partial<ClientOptions> {
  return requestId === undefined ? {} : { clientId: `${requestId}:${command}` };
}

/** Pauses or resumes elections on a node. */
export async function setElections(client: Client, id: number, paused: boolean) {
  const { unchanged, leader } = await client.setElections(id, paused ? 'paused' : 'enabled');
  const text = `elections are ${unchanged ? 'already ' : ''}${paused ? 'paused' : 'enabled'} on node ${id}`;
  return { data: { id, paused, unchanged, leader: leader ?? null }, changed: !unchanged, text, names: [`node/${id}`] };
}
