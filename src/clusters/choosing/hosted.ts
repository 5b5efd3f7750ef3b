/** Finds a cluster by the settings of a member on this machine, as on a control-plane host of Kubernetes. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { codeOf, RaftctlError, usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { addressesOf, type ChosenCluster, type ClusterName, type Credentials, firstOf } from '../access/choice.js';
import { refuseOthersFile } from './contexts.js';
import { otherKinds } from './kinds.js';

const rootOf = (env: NodeJS.ProcessEnv) => env['RAFTCTL_HOST_ROOT'] || '/';

/**
 * Undefined if this machine has no such settings.
 * @param mayChange a command that changes something must not use a cluster that the user has not named
 * @throws RaftctlError E_USAGE
 */
export async function findHosted(
  typed: ClusterName & Credentials,
  env: NodeJS.ProcessEnv,
  mayChange: boolean,
): Promise<ChosenCluster | undefined> {
  const candidates = otherKinds
    .filter(({ name }) => (typed.kind ?? name) === name)
    .flatMap(
      ({ name, hosted }) => hosted?.files.map((file) => ({ kind: name, hosted, file: join(rootOf(env), file) })) ?? [],
    );
  const [first, ...others] = candidates.filter(({ file }) => mayExist(file));
  if (first === undefined) return undefined;
  const { kind, hosted, file } = first;
  const save = (path: string) => `raftctl context add local --from ${shellWord(path)} && raftctl context use local`;
  if (others.length > 0) {
    const facts = [first, ...others].map((one) => one.file);
    throw new RaftctlError('E_USAGE', 'no endpoints are given, and this machine has the settings of several clusters', {
      facts,
      hint: save('FILE'),
    });
  }
  if (mayChange) {
    const message = 'no endpoints are given, and a cluster that is only found on this machine is not changed';
    throw new RaftctlError('E_USAGE', message, { facts: [`found in ${file}`], hint: save(file) });
  }
  const found = await hosted
    .read(file, rootOf(env), (stats) =>
      refuseOthersFile(file, stats, isUserOf(kind, stats.uid, env) ? stats.uid : undefined),
    )
    .catch((thrown: unknown) => {
      if (!(thrown instanceof RaftctlError) || codeOf(thrown.cause) !== 'EACCES') throw thrown;
      throw usageError(
        `no endpoints are given, and only root may read ${file}`,
        'run it with sudo, or give -e HOST:PORT,…',
      );
    });
  const { urls, credentials } = found;
  const place = { endpoints: addressesOf(urls), urls, source: file, kind, context: undefined, found };
  return {
    ...place,
    credentials: firstOf([typed, credentials]),
    given: firstOf([typed]),
    asksForTls: false,
    unused: [],
  };
}

/** With a hardening profile, RKE2 gives its file to the user `etcd` at each start. */
function isUserOf(product: string, uid: number, env: NodeJS.ProcessEnv): boolean {
  const users = join(rootOf(env), 'etc/passwd');
  return existsSync(users) && new RegExp(`^${product}:[^:\n]*:${uid}:`, 'm').test(readFileSync(users, 'utf8'));
}

/** A folder that only root may enter hides its files. */
function mayExist(file: string): boolean {
  try {
    return statSync(file).isFile();
  } catch (thrown) {
    return codeOf(thrown) === 'EACCES';
  }
}

/** For `context add --from`. @throws RaftctlError E_USAGE */
export async function readHosted(file: string, env: NodeJS.ProcessEnv) {
  const { name, hosted } = otherKinds.find((kind) => kind.hosted !== undefined)!;
  return { kind: name, ...(await hosted!.read(file, rootOf(env))) };
}
