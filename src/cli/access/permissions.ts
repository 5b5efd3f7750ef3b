import { usageError } from '../../base/errors.js';
import type { Client } from '../../client/index.js';
import { closest } from '../command/errors.js';
import { verbMethods } from '../command/verb-methods.js';

interface Verb {
  readonly verb: string;
  /** Such as `raftctl.v1.KvService/Get`; undefined if the command asks no node. */
  readonly method: string | undefined;
}

/** Asks a node whether the caller may run these commands. `needs` is the lowest role that may. */
export async function checkVerbs(verbs: readonly Verb[], connect: () => Promise<Client>) {
  const methods = new Set(verbs.flatMap(({ method }) => method ?? []));
  const answers = methods.size === 0 ? [] : await (await connect()).canI([...methods]);
  return verbs.map(({ verb, method }) => {
    if (method === undefined) return { verb, allowed: true, needs: null };
    const { allowed = false, needs = '' } = answers.find((answer) => answer.method === method) ?? {};
    return { verb, allowed, needs };
  });
}

/** All commands. */
export function allVerbs(): Verb[] {
  return Object.entries(verbMethods).map(([verb, method]) => ({ verb, method: method && `raftctl.v1.${method}` }));
}

/** @throws RaftctlError E_USAGE for an unknown command */
export function findVerb(verb: string): Verb {
  const found = allVerbs().find((known) => known.verb === verb);
  if (found !== undefined) return found;
  const near = closest(verb, Object.keys(verbMethods));
  const hint = near === undefined ? 'raftctl auth can-i --list' : `did you mean "${near}"?`;
  throw usageError(`there is no command "${verb}"`, hint);
}
