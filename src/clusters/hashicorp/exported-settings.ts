/** The variables of Vault, Nomad or Consul as the settings of a context. */
import { existsSync } from 'node:fs';
import type { ExportedSettings } from '../access/choice.js';
import { parseLogin, readVariable } from '../access/variables.js';
import { savedTokenOf, skipsVerify } from './access.js';
import { type VariableNames, variablesOf } from './variables.js';

export async function exportedSettings(
  kind: string,
  tool: string,
  names: VariableNames,
  env: NodeJS.ProcessEnv,
): Promise<ExportedSettings> {
  const { urls, source } = await variablesOf(kind, tool, names, env).cluster({});
  const value = (name: string | undefined) => readVariable(name, env, String);
  const login = readVariable(names.login, env, parseLogin);
  const saved = value(names.token) === undefined ? await savedTokenOf(names, env) : undefined;
  const savedFile = saved && !saved.hasHelper && existsSync(saved.file) ? saved.file : undefined;
  const settings = {
    cacert: value(names.caFile),
    caFolder: value(names.caFolder),
    cert: value(names.cert),
    key: value(names.key),
    'tls-server-name': value(names.serverName),
    skipVerify: skipsVerify(names, env),
    'token-file': value(names.tokenFile) ?? savedFile,
    user: login?.name,
    region: value(names.region),
  };
  const contents = [
    { variable: settings['token-file'] ? undefined : names.token, flag: 'token-file' },
    { variable: login?.password ? names.login : undefined, flag: 'password-file', isAfterColon: true },
    { variable: settings.cacert ? undefined : names.caText, flag: 'cacert' },
  ] as const;
  const others = [names.timeout, names.namespace, ...(names.refused ?? []), ...(names.ignored ?? [])];
  return {
    urls,
    source,
    settings,
    contents: contents.flatMap(({ variable, ...rest }) => (variable && env[variable] ? { variable, ...rest } : [])),
    leftOut: [
      ...others.flatMap((name) => (name && env[name] ? name : [])),
      ...(saved?.hasHelper ? [`the token_helper of ${saved.config}`] : []),
    ],
  };
}
