import type { Interfaces } from '@oclif/core';
import { shellWord } from '../terminal/shell.js';
import { escapeControl } from '../terminal/style.js';
import { commandPattern } from '../terminal/table.js';
import { clusterVariables } from './flags.js';
import { verbMethods } from './verb-methods.js';

type Tokens = Interfaces.ParserOutput['raw'];

/** Not passed to a command with its own endpoints. The last two could send a token there without TLS. */
const flagsOfTypedEndpoints = ['endpoints', 'context', 'insecure'];

/** The typed flags that choose the cluster and identify the caller, quoted for a shell. May be empty. */
export function typedConnection(tokens: Tokens): string {
  const words = tokens.flatMap((token) => {
    if (token.type !== 'flag') return [];
    if (token.flag === 'insecure') return '--insecure';
    if (!Object.hasOwn(clusterVariables, token.flag)) return [];
    return [token.flag === 'endpoints' ? '-e' : `--${token.flag}`, shellWord(token.input)];
  });
  return escapeControl(words.join(' '));
}

/**
 * Adds the typed flags to the commands in a text, so that they reach the same cluster when they are typed.
 * @param text advice of raftctl; stored data must not be rewritten
 */
export function withConnection(text: string, tokens: Tokens): string {
  const credentials = tokens.filter((token) => token.type === 'flag' && !flagsOfTypedEndpoints.includes(token.flag));
  return text.replace(commandPattern, (command) => {
    const endsWithEndpoints = / --endpoints \S+$/.test(command);
    const flags = typedConnection(needsConnection(command) ? tokens : endsWithEndpoints ? credentials : []);
    return flags === '' ? command : `${command} ${flags}`;
  });
}

/** Whether a text has a command that talks to a cluster, and does not say which one. */
export function lacksConnection(text: string): boolean {
  return text.match(commandPattern)?.some(needsConnection) ?? false;
}

function needsConnection(command: string): boolean {
  // These commands ask no cluster, or name their nodes themselves.
  if (/ (?:--help|-e|--endpoints|--context|bootstrap)(?: |$)/.test(command)) return false;
  return Object.entries(verbMethods).some(
    ([verb, method]) => method !== undefined && `${command} `.startsWith(`raftctl ${verb} `),
  );
}
