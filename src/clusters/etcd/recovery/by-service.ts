/**
 * k3s and RKE2 restore one server themselves, and the others then join it.
 * Source: k3s, `pkg/etcd/etcd.go`, `pkg/cluster/bootstrap.go` and `pkg/configfilearg`, which RKE2 uses too.
 */

import { posix } from 'node:path';
import { usageError } from '../../../base/errors.js';
import { shellWord } from '../../../base/shell-word.js';
import { homeOf, type Service } from '../distributions.js';
import type { Bump } from './bump.js';
import type { PlainData } from './plain-data.js';
import { checkingHash, type Decision, hostOf, onEach, type Paths, type Procedure, required } from './procedure.js';

/** @throws RaftctlError E_USAGE if the data directory is not one of this service */
export function byService(
  { base, members }: Decision,
  { stamp, work, file, dataDir }: Paths,
  data: PlainData,
  bump: Bump,
  service: Service,
): Procedure {
  const { program, unit, stop } = service;
  // A rejoin moves the folder above the data directory.
  const home = homeOf(dataDir);
  if (home === undefined) {
    const hint = `give --data-dir DIR/server/db/etcd, where DIR is the data-dir of ${program}`;
    throw usageError(`${dataDir} is not a data directory of the etcd in ${program}`, hint);
  }
  const first = members.find(({ name }) => name === base.name) ?? members[0]!;
  const [start, folder] = [`systemctl start ${unit}`, posix.dirname(dataDir)];
  const { path, programs, commands, compared } = restorable(data, bump, work);
  const reset = [
    `${program} server --cluster-reset=true --cluster-reset-restore-path="$PWD/${file}" --etcd-s3=false`,
    // A server that has a join address refuses the reset. The flag overrides its config.yaml.
    '--server=',
    ...(home === service.home ? [] : [`--data-dir=${shellWord(home)}`]),
  ];
  const restore = [...(data.sha256 && path === data.path ? [checkingHash(data.sha256, file)] : []), reset.join(' ')];
  return {
    checks: [
      `type ${[program, ...stop].join(' ')}`,
      required(
        `[ -d ${shellWord(dataDir)} ]`,
        `no ${dataDir}: plan again with --data-dir, or create it on a new machine`,
      ),
    ],
    prepare: { programs, commands },
    receivers: [first],
    sent: [{ from: path, to: file }],
    stop: [`systemctl stop ${unit}`, ...stop],
    restore: [{ title: 'Restore one server, and start it', machines: onEach([first.name], [...restore, start]) }],
    // The service starts Kubernetes with etcd, so the cluster changes at once.
    comparison: `--snapshot ${compared} --as-saved`,
    resume: [],
    rejoin: [
      canJoin(service, hostOf(first)),
      `mv -T ${shellWord(folder)} ${shellWord(`${folder}-before-${stamp}`)}`,
      start,
    ],
    notes: [
      `${program} needs the server token from the time of the data. Its reset reads only config.yaml: add any flags and variables of its unit, except the server`,
      'stop the servers without etcd too, and start them last',
      'compare within 5 minutes of the start, before the API server compacts the revision of the data',
      `the old data stays in ${folder}/etcd-old-* or ${folder}-before-${stamp}: remove it when you no longer need it`,
    ],
  };
}

/** Their restore cannot bump the revision, so `etcdutl` does that first. It refuses a file that lacks its hash. */
function restorable(data: PlainData, { amount }: Bump, work: string) {
  if (amount === undefined && data.hasHash) return { programs: [], commands: [], path: data.path, compared: data.path };
  const [bumped, path] = [`${work}/bumped`, `${work}/sent.db`];
  const database = amount ? `${bumped}/member/snap/db` : data.path;
  const flags = [`--data-dir=${bumped}`, `--bump-revision=${amount}`, '--mark-compacted'];
  const bumping = [
    `rm -rf ${bumped}`,
    `etcdutl snapshot restore ${data.path} ${flags.join(' ')}${data.hasHash ? '' : ' --skip-hash-check'}`,
  ];
  const commands = [
    ...(data.sha256 ? [checkingHash(data.sha256, data.path)] : []),
    ...(amount ? bumping : []),
    `(umask 077 && { cat ${database} && openssl dgst -sha256 -binary ${database}; } >${path})`,
  ];
  return { programs: [...(amount ? ['etcdutl'] : []), 'openssl'], commands, path, compared: path };
}

/**
 * A server without data founds a new, empty cluster, unless it has a join address and a token. The first server of a
 * cluster has no address. The settings are read in the order in which they override each other, so the last one counts.
 */
function canJoin({ program, unit, joinPort }: Service, host: string): string {
  const [config, prefix] = [`/etc/rancher/${program}/config.yaml`, program.toUpperCase()];
  const show = (property: string) => `systemctl show ${unit} --value -p ${property}`;
  const files = `$(${show('EnvironmentFiles')} | cut -d' ' -f1) ${config} ${config}.d/*.yaml ${config}.d/*.yml`;
  const settings = `{ ${show('Environment')}; grep -hsv '^ *#' ${files}; ${show('ExecStart')}; }`;
  const named = (setting: string, variable: string, short: string) =>
    `(^|[{,]) *"?${setting}"?:|${prefix}_${variable}=| (--${setting}|-${short})[ =]`;
  const scan = [
    `/${named('server', 'URL', 's')}/ { url = /(server|URL|-s)[^a-z#]*https:/ }`,
    `/(${named('token(-file)?', 'TOKEN(_FILE)?', 't')})[^#]*[0-9A-Za-z]/ { token = 1 }`,
    'END { exit !(url && token) }',
  ];
  return required(
    `${settings} | awk '${scan.join(' ')}'`,
    `this server would found a new cluster: put "server: https://${host}:${joinPort}" and the "token:" into ${config}`,
  );
}
