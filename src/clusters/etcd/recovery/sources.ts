/** The places where data may have survived: members that answer, snapshots, and copies of stopped members. */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { optional, usageError } from '../../../base/errors.js';
import { memberName } from '../../../base/member-id.js';
import { etcdSnapshot } from '../../../input/formats.js';
import { asFile, discard, type OnProgress, openSnapshot, reporting } from '../../../input/snapshot-input.js';
import type { PlanSource } from '../../recovery.js';
import type { SnapshotMember } from '../../snapshots.js';
import type { EtcdConnection } from '../connection.js';
import { findDataProblems } from '../divergence.js';
import { isKubernetesKey, servesKubernetes } from '../kubernetes.js';
import { Contents, Database } from '../snapshot/database.js';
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
  /** Undefined for a member. */
  readonly file?: { readonly path: string; readonly sha256: string; readonly isCompressed: boolean } | undefined;
  readonly log?: LogEnd | undefined;
}

/** Verifies a snapshot, a database, or the database of a data directory. @throws RaftctlError E_USAGE, E_CORRUPT */
export async function readSource(name: string, onProgress?: OnProgress): Promise<Source> {
  const found = await stat(name).catch(() => undefined);
  const isDirectory = found?.isDirectory() === true;
  if (name === '-' || (found !== undefined && !isDirectory && !found.isFile())) {
    throw usageError(`${name} is not a file, and the plan must copy it`, 'save it to a file, and name that');
  }
  const path = isDirectory ? join(name, 'member', 'snap', 'db') : name;
  const input = await reporting(await openSnapshot(path), onProgress);
  if (input.format !== etcdSnapshot) {
    await discard(input);
    throw usageError(`${path} is ${input.format.name}, which etcd cannot restore`, 'raftctl snapshot --help');
  }
  await using file = await asFile(input);
  const database = new Database(input, file, (await file.stat()).size);
  const contents = new Contents();
  let hasKubernetesKeys = false;
  for await (const versions of database.verifying(contents)) {
    hasKubernetesKeys ||= versions.some(({ key }) => isKubernetesKey(key));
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
    hasKubernetesKeys,
    file: { path, sha256, isCompressed: input.file === undefined },
    log,
  };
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
        hasKubernetesKeys: await optional(servesKubernetes(connection, id)),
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

/** The revision decides. The index then finds changes of leases and users, but etcd 3.4 does not always store it. */
export function newestFirst(sources: readonly Source[]): Source[] {
  return sources.toSorted((a, b) => b.revision - a.revision || (b.index ?? 0) - (a.index ?? 0));
}
