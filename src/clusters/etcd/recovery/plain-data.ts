/** The commands that turn a source into one plain database, on the machine that has made the plan. */

import { checkingHash, localPath, type Paths, type Preparation } from './procedure.js';
import { needsReplay, type Source } from './sources.js';

export interface PlainData extends Preparation {
  /** A word of the shell. */
  readonly path: string;
  /** A snapshot ends with its own hash, and a database does not. */
  readonly hasHash: boolean;
  /** Undefined if the file does not exist yet. */
  readonly sha256?: string;
}

export function plainData(base: Source, { work }: Paths): PlainData {
  if (needsReplay(base)) return replayed(base, `${work}/replay`);
  const copy = `${work}/data.db`;
  if (base.file === undefined) {
    const save = `raftctl snapshot save ${copy} --stale --from ${base.memberId}`;
    return { programs: [], commands: [save], path: copy, hasHash: true };
  }
  const { packing, identity, sha256 } = base.file;
  const [path, facts] = [localPath(base.file.path), { hasHash: base.type === 'snapshot', sha256 }];
  if (packing === undefined && identity === undefined) return { ...facts, programs: [], commands: [], path };
  const [unpacker, flag] = packing === 'zip' ? ['unzip', '-p'] : ['gzip', '-dc'];
  const read =
    identity === undefined
      ? `${unpacker} ${flag} ${path}`
      : `age -d -i ${localPath(identity)} ${path}${packing ? ` | ${unpacker} ${flag}` : ''}`;
  const programs = [...(identity === undefined ? [] : ['age']), ...(packing ? [unpacker] : [])];
  return { ...facts, programs, commands: [`(umask 077 && ${read} >${copy})`], path: copy };
}

/**
 * Lets etcd run alone on a copy, until it has applied its log. It listens only on sockets in that copy. Without a quota,
 * it cannot refuse an entry that the old cluster has accepted.
 */
function replayed({ directory = '', log }: Source, copy: string): PlainData {
  const flags = [
    ...['--data-dir=.', '--force-new-cluster', '--quota-backend-bytes=-1', '--listen-peer-urls=unix://peer:1'],
    ...['--listen-client-urls=unix://client:1', '--advertise-client-urls=unix://client:1'],
  ];
  const start = `(cd ${copy} && exec env -i PATH="$PATH" etcd ${flags.join(' ')} 2>log) &`;
  const wait = `until grep -qs 'ready to serve client' ${copy}/log; do kill -0 $! || exit; sleep 1; done`;
  const mark = log?.commitMark;
  const wal = `${copy}/member/wal/${mark?.file}`;
  const marking = mark && [
    checkingHash(mark.sha256, wal),
    `truncate -s ${mark.offset} ${wal}`,
    `echo ${mark.record.toString('base64')} | base64 -d >>${wal}`,
  ];
  const commands = [
    `rm -rf ${copy}`,
    `mkdir ${copy}`,
    `cp -RL ${localPath(directory)}/member ${copy}`,
    ...(marking ?? []),
    `(${start} ${wait}; kill $! ; wait)`,
  ];
  // Under another name, a member's database could be taken for a snapshot that has lost its hash.
  return { programs: ['etcd'], commands, path: `${copy}/member/snap/db`, hasHash: false };
}
