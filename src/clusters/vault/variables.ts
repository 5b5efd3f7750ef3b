import type { VariableNames } from '../hashicorp/variables.js';

const refused = ['PROXY_ADDR', 'HTTP_PROXY', 'SRV_LOOKUP', 'HEADERS', 'DISABLE_REDIRECTS'];
const ignored = ['MFA', 'WRAP_TTL', 'RATE_LIMIT', 'MAX_RETRIES'];

export function vaultVariables(env: NodeJS.ProcessEnv): VariableNames {
  return variableNames('VAULT_', (name) => `VAULT_${name}`, '.vault', env);
}

/** bao falls back to the variables of Vault. That is not done here if they have the address of another cluster. */
export function baoVariables(env: NodeJS.ProcessEnv): VariableNames {
  const fallsBack = !env['BAO_ADDR'] || !env['VAULT_ADDR'] || isOpenBaoOnly(env);
  const nameOf = (name: string) =>
    (fallsBack && !env[`BAO_${name}`] && env[`VAULT_${name}`] ? 'VAULT_' : 'BAO_') + name;
  const { savedToken, ...names } = variableNames('BAO_', nameOf, '.bao', env);
  const file = env['BAO_TOKEN_PATH'] || (fallsBack ? savedToken.file : undefined);
  return file === undefined ? names : { ...names, savedToken: { ...savedToken, file } };
}

/** Whether the variables of Vault only repeat the address of OpenBao, for the tools that know no others. */
export function isOpenBaoOnly({ BAO_ADDR, VAULT_ADDR }: NodeJS.ProcessEnv): boolean {
  return Boolean(BAO_ADDR) && BAO_ADDR === VAULT_ADDR;
}

function variableNames(prefix: string, nameOf: (name: string) => string, config: string, env: NodeJS.ProcessEnv) {
  return {
    prefix,
    address: nameOf(env[nameOf('AGENT_ADDR')] ? 'AGENT_ADDR' : 'ADDR'),
    defaultUrl: 'https://127.0.0.1:8200',
    token: nameOf('TOKEN'),
    savedToken: { file: '~/.vault-token', config: env[nameOf('CONFIG_PATH')] || `~/${config}` },
    caFile: nameOf('CACERT'),
    caText: nameOf('CACERT_BYTES'),
    caFolder: nameOf('CAPATH'),
    cert: nameOf('CLIENT_CERT'),
    key: nameOf('CLIENT_KEY'),
    serverName: nameOf('TLS_SERVER_NAME'),
    skipsVerify: nameOf('SKIP_VERIFY'),
    timeout: nameOf('CLIENT_TIMEOUT'),
    namespace: nameOf('NAMESPACE'),
    refused: refused.map(nameOf),
    ignored: ignored.map(nameOf),
  };
}
