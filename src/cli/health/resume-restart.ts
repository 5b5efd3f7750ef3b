/** The command that continues a rolling restart. */
import type { Interfaces } from '@oclif/core';
import { normalizeAddress, withoutScheme } from '../../base/address.js';
import { memberWord } from '../../base/member-id.js';
import { quotedWord, shellWord } from '../../base/shell-word.js';
import type { ChosenCluster } from '../../clusters/access/choice.js';
import type { Member, MemberId } from '../../model/observation.js';
import { typedConnection } from '../command/hints.js';

/** The command line of the run that has stopped. */
interface Typed {
  readonly tokens: Interfaces.ParserOutput['raw'];
  readonly values: Readonly<Record<string, unknown>>;
  readonly chosen: Pick<ChosenCluster, 'endpoints' | 'context'>;
}

/** The typed command, for the remaining members. The first of them may be down. */
export function resumeHint(remaining: readonly MemberId[], members: readonly Member[], typed: Typed): string {
  const flags = typed.tokens.filter((token) => token.type === 'flag');
  const kept = flags.flatMap((token) => {
    const { flag, input } = token;
    // The flags of the connection are added when a hint is printed.
    if (flag === 'exec' || flag === 'only' || typedConnection([token]) !== '') return [];
    if (typeof typed.values[flag] === 'boolean') return `--${flag}`;
    return [`--${flag}`, flag === 'reason' ? quotedWord(input) : shellWord(input)];
  });
  const only = remaining.map((id) => memberWord(id, members)).join(',');
  const rest = ['--exec', quotedWord(String(typed.values['exec'])), '--only', only, ...kept].join(' ');

  const first = members.find(({ id }) => id === remaining[0]);
  const others = members.flatMap((member) => (member !== first && member.address) || []);
  const isFirst = (endpoint: string) => first?.address !== undefined && normalizeAddress(first.address) === endpoint;
  if (others.length === 0 || !typed.chosen.endpoints.every(isFirst))
    return `to continue: raftctl cluster restart ${rest}`;
  // New endpoints would not get the credentials of a context or of variables.
  if (typed.chosen.context !== undefined || !flags.some(({ flag }) => flag === 'endpoints'))
    return `start ${first?.name} if it is down, because it is the only endpoint; then: raftctl cluster restart ${rest}`;
  // A typed http:// allows a token in plain text, so it must not appear by itself.
  const widened = (input: string) => [input, ...(input.includes('://') ? others : others.map(withoutScheme))].join(',');
  const connection = flags.map((one) => (one.flag === 'endpoints' ? { ...one, input: widened(one.input) } : one));
  return `to continue: raftctl cluster restart ${typedConnection(connection)} ${rest}`;
}
