/** Reads a request from the words as they were typed. Parsed flags have lost the names and the schemes of URLs. */
import type { Interfaces } from '@oclif/core';
import { usageError } from '../../../base/errors.js';
import type { StepRequest } from '../../../planning/members/single-steps/goal.js';

type Tokens = Interfaces.ParserOutput['raw'];

/** These need a cluster that runs and records the change itself, or that stores more about a member. */
const unsupportedFlags: readonly string[] = [
  ...['explicit-leave', 'if-config-index', 'request-id', 'stall', 'max-rounds', 'promote-when', 'leader-after'],
  ...['keep-spare', 'keep-old-as-learner', 'demote', 'id', 'zone', 'priority', 'node'],
];

/** @throws RaftctlError E_USAGE for a flag that would have no effect */
export function refuseUnsupportedFlags(tokens: Tokens, more: readonly string[] = []): void {
  const flag = [...unsupportedFlags, ...more].find((name) => typedValues(tokens, name).length > 0);
  if (flag !== undefined) throw usageError(`this cluster does not support --${flag}`, 'leave it out');
}

/** The values of a flag, or without a flag, the arguments. */
export function typedValues(tokens: Tokens, flag?: string): string[] {
  return tokens.filter((token) => (token.type === 'flag' ? token.flag : undefined) === flag).map(({ input }) => input);
}

/** The request of `member VERB ARGUMENTS`, or of `member plan --VERB ARGUMENTS`. */
export function typedRequest(verb: StepRequest['verb'], tokens: Tokens): StepRequest {
  const value = (flag: string) => typedValues(tokens, flag)[0];
  const list = (flag: string) => (value(flag) === 'none' ? [] : value(flag)?.split(','));
  const members = list(verb) ?? typedValues(tokens);
  const named = (joiner = '') => {
    const name = value('name');
    if (name !== undefined && joiner.includes('=')) throw usageError('give the name once: NAME=URL, or --name');
    return name === undefined ? joiner : `${name}=${joiner}`;
  };
  const isUnattended = value('yes') !== undefined && value('dry-run') === undefined;
  switch (verb) {
    case 'add':
      return { verb, joiner: named(members[0]), role: value('voter') === undefined ? 'learner' : 'voter' };
    case 'replace':
      return { verb, old: members[0] ?? '', joiner: named(value('with')), isUnattended };
    case 'change':
      return { verb, voters: list('voters'), learners: list('learners'), joiners: typedValues(tokens, 'peer') };
    case 'remove':
      return { verb, members, ignoreMissing: value('ignore-missing') !== undefined };
    default:
      return { verb, members };
  }
}
