/** How a command reaches etcd, or raftctl's own nodes through the variables of etcdctl. */
import { isSecureUrl, socketPathOf, toSecureUrl } from '../../base/address.js';
import { usageError } from '../../base/errors.js';
import { decodeText } from '../../input/read-input.js';
import { type Access, type ChosenCluster, type Context, firstOf, hasTlsSettings } from '../access/choice.js';
import { commonOptions, refusePlainText } from '../access/client-options.js';
import { readOpenSecret, readPassword, readSecret, tokenPattern } from '../access/credential-files.js';
import { judgeSecret, type Secret } from '../access/secrets.js';
import { type EtcdOptions, isEtcd, isRaftctl } from './channel.js';
import { etcdctlFiles, etcdOnlyLimits, readEtcdctlLimits, refuseSkippedCheck } from './variables.js';

/** A token of raftctl is not even read. etcdctl accepts a key that other users can read, and installers leave them so. */
export async function targetOf(access: Access): Promise<EtcdOptions> {
  const target = await withoutSecrets(access, (message) => access.warn('W_OPEN_KEY', message));
  const { token, login } = access.chosen.secrets ?? {};
  const limits = readEtcdctlLimits(access.env);
  return { ...target, ...limits, token, login: login && { ...login, password: await passwordOf(login, access) } };
}

export async function recognises(access: Access): Promise<boolean> {
  return isEtcd(await withoutSecrets(access));
}

/** An endpoint without a scheme uses TLS if any TLS setting is given, as in etcdctl. */
export async function withoutSecrets({ flags, chosen }: Access, warn = (_message: string) => {}): Promise<EtcdOptions> {
  const { urls, context, credentials, asksForTls, secrets } = chosen;
  const { insecure, ...options } = await commonOptions(flags, chosen, (file) => readOpenSecret(file, warn));
  const isSecure = !insecure && (asksForTls || context?.tls.mode === 'required' || hasTlsSettings(credentials));
  const endpoints = urls.map((url) => {
    if (isSecureUrl(url) || url.startsWith('http://')) return url;
    return isSecure ? toSecureUrl(url) : socketPathOf(url) ? url : `http://${url}`;
  });
  refusePlainText(endpoints, chosen);
  return { ...options, endpoints, skipVerify: secrets?.skipVerify };
}

/** If the variables or a context of etcd name raftctl's own nodes, their URLs decide on TLS, and the password is a token. */
export async function identify(access: Access): Promise<ChosenCluster | undefined> {
  const { env, chosen: named } = access;
  const chosen = named.secrets === undefined && named.context ? await withSecretsOf(named.context, access) : named;
  if (chosen.secrets === undefined) return withEtcdctlFiles(access);
  const target = await withoutSecrets({ ...access, chosen });
  if (!(await isRaftctl(target))) return chosen;
  for (const name of etcdOnlyLimits(env)) access.warn('W_IGNORED', `${name} does not apply to raftctl's own nodes`);
  refuseSkippedCheck(env, chosen.credentials.cacert !== undefined);
  const { login, token = login && (await passwordOf(login, access)) } = chosen.secrets;
  if (token !== undefined && !tokenPattern.test(token))
    throw usageError(`the password of ${chosen.context ? chosen.source : 'ETCDCTL_USER'} is not a token`);
  return {
    ...chosen,
    kind: 'raftctl',
    secrets: { token, login: undefined },
    asksForTls: target.endpoints.some(isSecureUrl),
  };
}

const jwtPattern = /^[\w-]+\.[\w-]+\.[\w-]+$/;

/** As in etcdctl, a JWT replaces the login. */
async function withSecretsOf(context: Context, { chosen, flags }: Access): Promise<ChosenCluster> {
  const { tokenFile, user: name, passwordFile, tls } = context;
  const text = tokenFile && decodeText(await readSecret(tokenFile), tokenFile).trim();
  const sends = (secret: Secret) =>
    judgeSecret(secret, { family: 'etcd', endpoints: chosen.urls }, { flags, chosen }).sends;
  const token =
    text && sends({ type: 'token file', isExported: false, isJwt: jwtPattern.test(text) }) ? text : undefined;
  const login =
    name && !token && sends({ type: 'password' })
      ? { name, password: passwordFile && (await readPassword(passwordFile)) }
      : undefined;
  const skipVerify = tls.skipVerify === true && flags.cacert === undefined;
  return {
    ...chosen,
    credentials: token ? { ...chosen.credentials, 'token-file': flags['token-file'] } : chosen.credentials,
    asksForTls: chosen.asksForTls || skipVerify,
    secrets: { token, login, skipVerify },
  };
}

/**
 * A certificate gives no secret away, so those of etcdctl apply to any typed URL with TLS. They are used if there are
 * no other credentials, or if they lead to etcd.
 */
async function withEtcdctlFiles(access: Access): Promise<ChosenCluster | undefined> {
  const { flags, chosen, env } = access;
  const unused = chosen.unused.filter((name) => !/^ETCDCTL_(?:CACERT|CERT|KEY)$/.test(name));
  const withFiles = { ...chosen, credentials: firstOf([flags, etcdctlFiles(env)]), unused };
  const target = () => withoutSecrets({ ...access, chosen: withFiles });
  // Unusable files must not stop a command for another cluster that has credentials of its own.
  if (Object.values(chosen.credentials).some(Boolean))
    return (await target().then(isEtcd, () => false)) ? { ...withFiles, kind: 'etcd' } : undefined;
  // The probe would take the nodes for etcd if their own client refused these files, as it does an open key.
  return (await isRaftctl(await target())) ? { ...withFiles, kind: 'raftctl' } : withFiles;
}

async function passwordOf(login: { readonly password: string | undefined }, access: Access): Promise<string> {
  if (login.password !== undefined) return login.password;
  const password = await access.askSecret('Password: ');
  if (password !== '') return password;
  if (access.chosen.context !== undefined)
    throw usageError(`${access.chosen.source} has a user, and no passwordFile`, 'raftctl help config-file');
  throw usageError('ETCDCTL_USER has no password', 'set ETCDCTL_PASSWORD, or ETCDCTL_USER=NAME:PASSWORD');
}
