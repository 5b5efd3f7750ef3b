import type { Client, ClientOptions, LeaderChange } from '../../client/index.js';
import type { Output } from '../command/base-command.js';

/** Output of `leader transfer` and `leader step-down`. `to` is null if there is no new leader yet. */
export function transferOutput(response: LeaderChange, name = String(response.to)): Output {
  const { from, to, term, elapsedMs: ms, unchanged } = response;
  const result = unchanged ? 'unchanged' : to === 0 ? 'stepped-down' : 'transferred';
  const data = { from, to: to || null, term, ms, result };
  if (to === 0) return { data, text: `node ${from} stepped down in term ${term}` };
  return { data, text: `node ${name} leads in term ${term}`, names: [`member/${to}`] };
}

/** The warning of a repeated request. */
export const alreadyMoved = { code: 'W_UNCHANGED', message: 'the leadership has already moved for this --request-id' };

/** The options of a client whose session stands for one command with one `--request-id`. */
export function sessionOf(command: string, requestId: string | undefined): Partial<ClientOptions> {
  return requestId === undefined ? {} : { clientId: `${requestId}:${command}` };
}

/** Pauses or resumes elections on a node. */
export async function setElections(client: Client, id: number, paused: boolean): Promise<Output> {
  const { unchanged, leader } = await client.setElections(id, paused ? 'paused' : 'enabled');
  const text = `elections are ${unchanged ? 'already ' : ''}${paused ? 'paused' : 'enabled'} on node ${id}`;
  return { data: { id, paused, unchanged, leader: leader ?? null }, text, names: [`node/${id}`] };
}
