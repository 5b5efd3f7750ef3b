/**
 * The commands that turn one source into a new cluster. A procedure supplies only what depends on the host, so every
 * plan keeps the same three promises:
 *
 * - It fits its host. The first step changes nothing, and fails on a machine that lacks a program or a folder.
 * - It proves its end. The data is compared, and the cluster must have all its voters. If those are fewer than before,
 *   the plan says how to add the others.
 * - It leaves nothing behind. Each plain copy is in one folder, or is among the files that are sent. The last step
 *   removes both.
 */

import { posix } from 'node:path';
import { shellWord } from '../../../base/shell-word.js';
import type { ManualStep, NewMember, PlanOptions } from '../../recovery.js';
import { type Distribution, dataDirOf, distributionNamed } from '../distributions.js';
import { bumpOf } from './bump.js';
import { byEtcdutl } from './by-etcdutl.js';
import { byService } from './by-service.js';
import { type PlainData, plainData } from './plain-data.js';
import { type Decision, hostOf, namesOf, onEach, type Procedure } from './procedure.js';
import { needsReplay } from './sources.js';

/** @throws RaftctlError E_USAGE if the data directory does not fit the distribution */
export function stepsOf(decision: Decision, options: PlanOptions) {
  const { base, missing } = decision;
  const distribution = distributionNamed(options.distribution) ?? base.distribution;
  const stamp = options.now.toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const dataDir = posix.resolve(options.dataDir ?? dataDirOf(distribution));
  const paths = { stamp, work: `restore-${stamp}`, file: `restore-${stamp}.db`, dataDir };
  const [data, bump] = [plainData(base, paths), bumpOf(decision, options.now)];
  const how = distribution?.service
    ? byService(decision, paths, data, bump, distribution.service)
    : byEtcdutl(decision, paths, data, bump, distribution !== undefined);
  const programs = [...data.programs, ...how.prepare.programs, 'scp'];
  const stop = {
    title: distribution ? 'Stop the control plane' : 'Stop etcd',
    machines: onEach([...namesOf(decision.members), ...decision.others], how.stop),
  };
  const copy = copying(decision, how, data, paths.work);
  const steps: ManualStep[] = [
    {
      title: 'Check that the plan fits each machine',
      machines: [here(`type ${programs.join(' ')}`), ...onEach(namesOf(decision.members), how.checks)],
    },
    // During a replay, etcd dials the old members.
    ...(needsReplay(base) ? [stop, copy] : [copy, stop]),
    ...how.restore,
    ...proving(decision.members, how),
    {
      title: 'Remove the plain copies of the data',
      machines: [
        here(`rm -r ${paths.work}`),
        ...onEach(namesOf(how.receivers), [`rm ${how.sent.map(({ to }) => to).join(' ')}`]),
      ],
    },
  ];
  const version = base.version === undefined ? '3.5 or later' : base.version.split('.', 2).join('.');
  const notes = [
    `etcd's data directory must be ${dataDir} on each machine; otherwise plan again with --data-dir`,
    `the commands are for etcd ${version}, and need root. This machine needs ${programs.join(', ')}`,
    bump.note,
    ...how.notes,
    ...[...new Set(base.alarms)].map(
      (type) =>
        `the data has the alarm ${type}, so the new cluster refuses writes at first: ${type === 'NOSPACE' ? 'raftctl cluster maintain' : 'raftctl doctor'}`,
    ),
    ...(base.hasBadMetaPage
      ? [`a meta page of ${base.name} is damaged, so its database may lack its last commit`]
      : []),
  ];
  return { steps, notes, ...(missing.length > 0 && { regrowth: regrowth(decision, distribution) }) };
}

const here = (...commands: string[]) => ({ member: null, commands });
const awaiting = (voters: number) => `raftctl wait healthy voters=${voters} --timeout 5m`;

function copying({ base, members }: Decision, how: Procedure, data: PlainData, work: string): ManualStep {
  const receivers = how.receivers.length < members.length ? namesOf(how.receivers).join() : 'each member';
  const sending = how.receivers.flatMap((member) =>
    how.sent.map(({ from, to }) => `scp ${from} ${shellWord(`${hostOf(member)}:${to}`)}`),
  );
  return {
    title: `${needsReplay(base) ? `Apply the log of ${base.name} to a copy of its database, and copy that` : 'Copy the data'} to ${receivers}`,
    machines: [here(`mkdir -p -m 700 ${work}`, ...data.commands, ...how.prepare.commands, ...sending)],
  };
}

function proving(members: readonly NewMember[], { receivers, comparison, resume, rejoin }: Procedure): ManualStep[] {
  const compare = {
    title: `Compare the cluster with the data${resume.length > 0 ? ', and only then start Kubernetes' : ', with a new member among the endpoints'}`,
    machines: [
      here(awaiting(receivers.length), `raftctl cluster verify ${comparison}`),
      ...onEach(resume.length > 0 ? namesOf(members) : [], resume),
    ],
  };
  const joiners = namesOf(members.filter((member) => !receivers.includes(member)));
  if (joiners.length === 0) return [compare];
  return [
    compare,
    { title: 'Let the others join it, one at a time', machines: onEach(joiners, rejoin) },
    { title: 'Check that all members are in this cluster', machines: [here(awaiting(members.length))] },
  ];
}

/** These need machines that may not exist yet, so they are no step. */
function regrowth({ members, missing }: Decision, distribution: Distribution | undefined) {
  const voters = members.length + missing.length;
  const adding = distribution?.replacing(namesOf(missing)) ?? [
    '# one at a time, each with an empty data directory; the command says how to start it',
    ...missing.map(({ name, peerAddresses: [url] }) => `raftctl member add ${shellWord(`${name}=${url}`)} --voter`),
  ];
  return { voters, lines: [...adding, awaiting(voters)] };
}
