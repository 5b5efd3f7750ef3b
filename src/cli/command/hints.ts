import type { Interfaces } from '@oclif/core';
import { normalizeAddress } from '../../base/address.js';
import { shellWord } from '../../base/shell-word.js';
import { type ChosenCluster, type Context, credentialFlags } from '../../clusters/access/choice.js';
import { clusterVariables } from '../../clusters/access/variables.js';
import { escapeControl } from '../../output/style.js';
import { commandPattern, quotedPattern } from '../../output/table.js';
import { verbMethods } from './verb-methods.js';

type Tokens = Interfaces.ParserOutput['raw'];

/** The typed flags that choose the cluster and identify the caller, quoted for a shell. May be empty. */
export function typedConnection(tokens: Tokens): string {
  const words = tokens.flatMap((token) => {
    if (token.type !== 'flag') return [];
    if (token.flag === 'insecure') return '--insecure';
    if (token.flag !== 'kind' && !Object.hasOwn(clusterVariables, token.flag)) return [];
    return [token.flag === 'endpoints' ? '-e' : `--${token.flag}`, shellWord(token.input)];
  });
  return escapeControl(words.join(' '));
}

/**
 * Adds the typed flags to the commands in a text, so that they reach the same cluster when they are typed.
 * @param text advice of raftctl; stored data must not be rewritten
 */
export function withConnection(text: string, tokens: Tokens, context?: Context): string {
  return text.replace(commandPattern, (command) =>
    needsConnection(command) ? withFlags(command, tokens) : withCredentials(command, tokens, context),
  );
}

/**
 * Adds the caller's credentials to a command that ends with its own endpoint. Such a command ignores the current context.
 * `--insecure` is left out, because it could send a token there without TLS.
 */
export function withCredentials(command: string, tokens: Tokens, context: Context | undefined): string {
  const endpoint = /^raftctl .* (?:-e|--endpoints) (\S+)$/.exec(command)?.[1];
  if (endpoint === undefined) return command;
  const flags = tokens.filter((token) => token.type === 'flag' && credentialFlags.some((name) => name === token.flag));
  if (context && hasCredentialsFor(endpoint, context) && keepsCaller(tokens)) {
    flags.push({ type: 'flag', flag: 'context', input: context.name });
  }
  return withFlags(command, flags);
}

function hasCredentialsFor(endpoint: string, { endpoints, tls, tokenFile }: Context): boolean {
  return (tls.ca ?? tls.cert ?? tokenFile) !== undefined && endpoints.map(normalizeAddress).includes(endpoint);
}

/** Whether adding `--context` keeps the caller's identity. The flag changes which exported credentials apply. */
function keepsCaller(tokens: Tokens): boolean {
  if (tokens.some((token) => token.type === 'flag' && token.flag === 'context')) return true;
  return credentialFlags.every((name) => !process.env[clusterVariables[name]]);
}

function withFlags(command: string, tokens: Tokens): string {
  const flags = typedConnection(tokens);
  return flags === '' ? command : `${command} ${flags}`;
}

/** Whether a text has a command that talks to a cluster, and does not say which one. */
export function lacksConnection(text: string): boolean {
  return text.match(commandPattern)?.some(needsConnection) ?? false;
}

function needsConnection(command: string): boolean {
  // These commands ask no cluster, or name their nodes themselves.
  if (/ (?:--help|-e|--endpoints|--context|kv .*--snapshot|bootstrap)(?: |$)/.test(command.replace(quotedPattern, '')))
    return false;
  return Object.entries(verbMethods).some(
    ([verb, method]) => method !== undefined && `${command} `.startsWith(`raftctl ${verb} `),
  );
}

/** Says which cluster a command has found on this machine. */
export function foundText({ urls, source }: ChosenCluster): string {
  return `using ${urls}, from ${source}`;
}
