/** The places where data may have survived: members that answer, snapshots, and copies of stopped members. */

import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { optional, usageError } from '../../../base/errors.js';
import { memberName } from '../../../base/member-id.js';
import type { AgeIdentity } from '../../../input/age.js';
import { etcdSnapshot } from '../../../input/formats.js';
import { openRestoreSource } from '../../../input/restore-source.js';
import { asFile, discard, type OnProgress, reporting, type SnapshotInput } from '../../../input/snapshot-input.js';
import { Contents, Database } from '../../../snapshots/etcd/database.js';
import type { SnapshotMember } from '../../../snapshots/key-file.js';
import type { PlanSource } from '../../recovery.js';
import type { EtcdConnection } from '../connection.js';
import type { Distribution } from '../distributions.js';
import { findDataProblems } from '../divergence.js';
import { KubernetesSigns, servedDistribution, servesKubernetes } from '../kubernetes.js';
import type { Survey } from '../survey.js';
import { type LogEnd, readLogEnd } from './wal.js';

export interface Source extends Omit<PlanSource, 'isChosen'> {
  /** Hexadecimal. A snapshot or a database alone has neither. */
  readonly memberId: string | undefined;
  readonly clusterId: string | undefined;
  readonly members: readonly SnapshotMember[];
  /** A file knows only the major and the minor version, and has 0 for the patch. */
  readonly version: string | undefined;
  /** Undefined if a member does not let this client read. */
  readonly hasKubernetesKeys: boolean | undefined;
  readonly distribution?: Distribution | undefined;
  /** The encryption keys of the current values. Known only for a file. */
  readonly encryptionKeys?: readonly string[];
  /** Undefined for a member. */
  readonly file?: StoredFile | undefined;
  /** Its data directory on this machine, and the log there. */
  readonly directory?: string | undefined;
  readonly log?: LogEnd | undefined;
  /** The types of its alarms. */
  readonly alarms: readonly string[];
  /** A member without a name may have started all the same. */
  readonly mayLackNames?: boolean;
  /** The file has one valid meta page, which may be that of the commit before the last. */
  readonly hasBadMetaPage?: boolean;
}

interface StoredFile extends Pick<SnapshotInput, 'packing'> {
  readonly path: string;
  readonly sha256: string;
  /** The identity that has decrypted it. */
  readonly identity?: string | undefined;
}

/** Verifies a snapshot, a database, or the database of a data directory. @throws RaftctlError E_USAGE, E_CORRUPT */
export async function readSource(
  name: string,
  identity: AgeIdentity | undefined,
  onProgress?: OnProgress,
): Promise<Source> {
  const found = await stat(name).catch(() => undefined);
  const isDirectory = found?.isDirectory() === true;
  if (name === '-' || (found !== undefined && !isDirectory && !found.isFile())) {
    throw usageError(`${name} is not a file, and the plan must copy it`, 'save it to a file, and name that');
  }
  const path = isDirectory ? join(name, 'member', 'snap', 'db') : name;
  const input = await reporting(await openRestoreSource(path, identity), onProgress);
  if (input.format !== etcdSnapshot) {
    await discard(input);
    throw usageError(`${path} is ${input.format.name}, which etcd cannot restore`, 'raftctl snapshot --help');
  }
  await using file = await asFile(input);
  const database = new Database(input, file, (await file.stat()).size);
  const contents = new Contents();
  const signs = new KubernetesSigns();
  for await (const versions of database.verifying(contents)) {
    for (const version of versions) signs.add(version);
  }
  const log = isDirectory ? await readLogEnd(join(name, 'member', 'wal')) : undefined;
  const { revision, members, settings, sha256 } = contents;
  return {
    name,
    type: database.hasHash ? 'snapshot' : isDirectory ? 'directory' : 'database',
    revision,
    index: Number(settings.consistent_index ?? 0) || null,
    problem: null,
    memberId: log?.memberId,
    clusterId: log?.clusterId,
    members,
    version: settings.clusterVersion,
    hasKubernetesKeys: signs.hasKeys,
    distribution: signs.distribution,
    encryptionKeys: signs.needed.labels(),
    file: { path, sha256, packing: input.packing, identity: input.identity?.path },
    directory: isDirectory ? name : undefined,
    log,
    alarms: [...contents.alarms],
    mayLackNames: contents.mayHaveOldRecords,
    hasBadMetaPage: contents.badMetaPage !== undefined,
  };
}

/** The index up to which its log is committed. 0 without a log. */
export function committedIn({ log }: Source): number {
  return log === undefined ? 0 : Math.min(log.commit, log.lastIndex);
}

/** The index up to which a replay applies its log. 0 without a log. */
export function keptIn(source: Source): number {
  return source.log?.commitMark ? source.log.lastIndex : committedIn(source);
}

/** Whether its log has entries that its database lacks. etcd writes that only after the commit, and up to 100 ms later. */
export function needsReplay(source: Source): boolean {
  return keptIn(source) > (source.index ?? 0);
}

/** Adds the log of a running member, if it has its data in this folder of this machine. No call of etcd shows a log. */
export async function withLocalLog(member: Source, directory: string): Promise<Source> {
  // Without pre-votes, each election changes the log, and the plan would be outdated at once.
  if (member.version?.startsWith('3.4.')) return member;
  const log = await readLogEnd(join(directory, 'member', 'wal'));
  const isOwn = log !== undefined && log.memberId === member.memberId && log.clusterId === member.clusterId;
  return isOwn ? { ...member, directory, log } : member;
}

/** The members that answer. A snapshot of one has all that it has applied. */
export async function memberSources(connection: EtcdConnection, survey: Survey): Promise<Source[]> {
  const problems = await findDataProblems(connection, survey.members);
  const members = listedMembers(survey);
  const sources = survey.members.map(async ({ id, status, isLearner }): Promise<Source[]> => {
    if (status === undefined) return [];
    return [
      {
        name: memberName(id, survey.members),
        type: 'member',
        revision: Number(status.revision),
        index: status.applied,
        problem: problems.get(id) ?? (isLearner ? 'a learner sends no snapshot: copy its data directory' : null),
        memberId: id,
        clusterId: survey.clusterId,
        members,
        version: status.version,
        alarms: status.alarms.map(({ type }) => type),
        hasKubernetesKeys: await optional(servesKubernetes(connection, id)),
        distribution: await optional(servedDistribution(connection, id)),
      },
    ];
  });
  return (await Promise.all(sources)).flat();
}

function listedMembers({ members }: Survey): SnapshotMember[] {
  return members.map(({ id, name, isLearner, peerUrls }) => {
    return { id, name: name || null, role: isLearner ? 'learner' : 'voter', peerAddresses: peerUrls };
  });
}

/** Whether the log of one source has all that another one has applied or committed. */
export function covers(source: Source, other: Source): boolean {
  const [own, theirs] = [source.log, other.log];
  // Entries of one term come from one leader, so the longer log contains the shorter one. Paper §5.3.
  const hasSameLeader = own !== undefined && own.lastTerm > 0 && own.lastTerm === theirs?.lastTerm;
  const certain = hasSameLeader ? keptIn(source) : committedIn(source);
  return other.index !== null && certain >= Math.max(other.index, committedIn(other));
}

/** The log that Raft would elect comes first. Paper §5.4.1. */
export function latestLogFirst(sources: readonly Source[]): Source[] {
  return sources.toSorted((a, b) => (b.log?.lastTerm ?? 0) - (a.log?.lastTerm ?? 0) || keptIn(b) - keptIn(a));
}

/** The revision decides. The index then finds changes of leases and users, but etcd 3.4 does not always store it. */
export function newestFirst(sources: readonly Source[]): Source[] {
  return sources.toSorted((a, b) => b.revision - a.revision || (b.index ?? 0) - (a.index ?? 0));
}
