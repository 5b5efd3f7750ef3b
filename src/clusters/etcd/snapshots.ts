/** Chooses the member that sends a backup. etcd itself checks nothing: any member sends whatever it has. */

import { orError, RaftctlError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import { memberName, memberWord } from '../../base/member-id.js';
import { MaintenanceService } from '../../gen/wide/etcdserverpb/etcd.js';
import { type Snapshots, STALE_HINT } from '../snapshots.js';
import type { EtcdConnection, Receiver } from './connection.js';
import { findDataProblems } from './divergence.js';
import { copyDataHint } from './errors.js';
import { alarmsUnlessCorrupt, readBarrier } from './quorum-calls.js';
import { hashesOf } from './state-hashes.js';
import { newestVoter, type SurveyedMember } from './survey.js';

const SHA256_BYTES = 32;

/** The file is the one that etcdctl would save. */
export function etcdSnapshots(connection: EtcdConnection): Snapshots {
  return {
    identify: async () => ({ product: 'etcd', id: (await connection.survey()).clusterId }),
    async download({ from, stale }) {
      const { id, members, sound } = await chooseSource(connection, from?.toString(), stale);
      const responses = connection.stream(id ?? 'voter', MaintenanceService.snapshot, {});
      const { value: first } = await responses.next();
      async function* chunks() {
        if (first) yield first.blob;
        for await (const { blob } of responses) yield blob;
      }
      const other = newestVoter(sound.filter((member) => member.id !== id));
      return {
        chunks: chunks(),
        cancel: () => void responses.return(),
        source: id && memberName(id, members),
        bytes: first ? first.blob.length + Number(first.remainingBytes) + SHA256_BYTES : 0,
        compare: () => compareSource(connection, id, sound),
        damageHint: other
          ? `add --from ${memberWord(other.id, members)}, and then replace the damaged member`
          : `no other voter can send a backup; to keep what this one has, ${copyDataHint}`,
      };
    },
  };
}

/** The source is never a member whose data is known to be wrong. Unless `stale`, it has all acknowledged writes. */
async function chooseSource(connection: EtcdConnection, from: string | undefined, stale: boolean) {
  // The last survey may still name the source of a failed attempt.
  const { members, leader } = await connection.survey();
  const problems = await findDataProblems(connection, members);
  const sound = members.filter(({ id }) => !problems.has(id));
  const requireSound = (id: string | undefined) => {
    if (id !== undefined && problems.has(id)) throw refusal([problems.get(id)!], newestVoter(sound), members);
    return { id, members, sound };
  };
  requireSound(from);
  const best = sound.find((member) => member === leader && member.status !== undefined) ?? newestVoter(sound);
  if (from === undefined && best === undefined && problems.size > 0)
    throw refusal([...problems.values()], best, members);
  if (stale) return requireSound(from ?? best?.id);

  const voters = members.filter(({ isLearner }) => !isLearner);
  const soundVoters = voters.filter((voter) => sound.includes(voter) && voter.status !== undefined);
  // A leader whose own data is wrong blames all the others, so an alarm is believed only against a minority.
  const isMinorityWrong = sound.length < members.length && soundVoters.length >= majority(voters.length);
  // Any voter will do if all are sound, and then the read waits for an election.
  const id = await catchUp(connection, from ?? (problems.size > 0 && best ? best.id : 'voter'));
  if (!isMinorityWrong) {
    await alarmsUnlessCorrupt(
      connection,
      'find a sound member with raftctl cluster verify, then add --stale --from NAME',
    );
  }
  return requireSound(id ?? from ?? best?.id);
}

/** etcd stores no checksums. Only the other voters can show that a value has changed on the disk of the source. */
async function compareSource(connection: EtcdConnection, source: string | undefined, sound: readonly SurveyedMember[]) {
  const check = 'the hash against other members';
  const voters = sound.filter(({ isLearner, status }) => !isLearner && status !== undefined);
  const unchecked = (reason: string) => ({ notChecked: [{ check, reason }] });
  if (source === undefined) return unchecked('the source is not known');
  if (voters.length < 2) return unchecked('no other voter answers');
  const hashes = await orError(
    hashesOf(
      connection,
      voters.map(({ id }) => id),
    ),
  );
  if (hashes instanceof RaftctlError) return unchecked(hashes.message);
  const name = (id: string) => memberName(id, sound);
  const own = hashes.get(source) ?? 'it is not a voter';
  if (typeof own === 'string') return unchecked(`${name(source)}: ${own}`);
  const others = [...hashes].filter(([id]) => id !== source);
  const compared = others.flatMap(([id, other]) =>
    typeof other !== 'string' && other.compactedTo === own.compactedTo ? { id, hash: other.hash } : [],
  );
  if (compared.length === 0) {
    const reasonOf = (other: unknown) => (typeof other === 'string' ? other : 'it is compacted to another revision');
    return unchecked(others.map(([id, other]) => `${name(id)}: ${reasonOf(other)}`).join('; '));
  }
  const names = (some: typeof compared) => some.map(({ id }) => name(id)).join(', ');
  const different = compared.filter(({ hash }) => hash !== own.hash);
  if (different.length === 0) return { checked: [`the hash against ${names(compared)}`] };
  const mismatch = {
    message: `the data of its source ${name(source)} differs from that of ${names(different)}`,
    facts: [{ id: source, hash: own.hash }, ...compared].map(({ id, hash }) => `${name(id)}  hash ${hash}`),
    hint: 'find the member that differs, and replace it: raftctl cluster verify',
    isSuspect: compared.length + 1 - different.length < majority(compared.length + 1),
  };
  return { mismatch };
}

/** Waits until a voter has applied all that is committed. Returns its id, unless an alarm CORRUPT hides the answer. */
async function catchUp(connection: EtcdConnection, to: Receiver): Promise<string | undefined> {
  const read = await orError(readBarrier(connection, to));
  if (!(read instanceof RaftctlError)) return read.id;
  // etcd refuses the read only after it has waited.
  if (read.code === 'E_CORRUPT') return undefined;
  const needsQuorum = ['E_NO_LEADER', 'E_CONN_TIMEOUT'].includes(read.code);
  throw needsQuorum ? read.with({ hint: STALE_HINT }) : read;
}

function refusal(problems: string[], other: SurveyedMember | undefined, members: readonly SurveyedMember[]) {
  const [first, ...facts] = problems;
  return new RaftctlError('E_CORRUPT', `${first}, so it must not be the source of a backup`, {
    facts,
    hint: other
      ? `use --from ${memberWord(other.id, members)}`
      : `raftctl doctor; to keep the data of a member, ${copyDataHint}`,
  });
}
