/**
 * Plans the restore of etcd, and the recovery of its quorum. Both make a new cluster from one database.
 *
 *     recovery.ts ─► sources.ts ─► wal.ts     reads the members and the files
 *          ├───────► old-members.ts           probes the old members
 *          └───────► plans.ts ─► steps.ts     chooses and checks, and writes the commands
 *                                  ├─► plain-data.ts, bump.ts              prepare the data
 *                                  └─► by-etcdutl.ts, by-service.ts        fit the host; see procedure.ts
 */

import { isAbsolute } from 'node:path';
import { orError, RaftctlError, usageError } from '../../../base/errors.js';
import { memberName } from '../../../base/member-id.js';
import type { Site } from '../../access/choice.js';
import type { PlanOptions, Recovery } from '../../recovery.js';
import type { EtcdConnection } from '../connection.js';
import { dataDirOf, distributionNamed } from '../distributions.js';
import type { PeerPorts } from '../peer-ports.js';
import type { Survey } from '../survey.js';
import { probeEndpoints, probeMembers } from './old-members.js';
import { parsePeers, recoveryPlan, restorePlan, sharesAddress, unknownRoles } from './plans.js';
import { memberSources, newestFirst, readSource, type Source, withLocalLog } from './sources.js';

export function etcdRecovery(connection: EtcdConnection, ports: PeerPorts, site: Site): Recovery {
  const onSite = (options: PlanOptions) => ({
    ...options,
    distribution: site.distribution,
    dataDir: options.dataDir ?? site.dataDir,
  });

  /** The files come first. They take long, and the state of the members must be fresh. */
  async function gather(paths: readonly string[], { dataDir, asksEndpoints, identity, onProgress }: PlanOptions) {
    if (dataDir !== undefined && !isAbsolute(dataDir)) throw usageError('--data-dir: must be an absolute path');
    const files: Source[] = [];
    for (const path of new Set(paths)) files.push(await readSource(path, identity, onProgress));
    const answer = asksEndpoints ? await orError(connection.survey()) : undefined;
    // A refusal comes from a running member.
    if (answer instanceof RaftctlError && (!answer.retryable || files.length === 0)) {
      const hint = 'if no member can answer, stop them, and name copies of their data directories';
      throw answer.retryable ? answer.with({ hint }) : answer;
    }
    const survey = answer instanceof RaftctlError ? undefined : answer;
    if (survey?.twoClustersError !== undefined) throw survey.twoClustersError;
    const endpoints = answer instanceof RaftctlError ? await probeEndpoints(connection.options.endpoints, ports) : [];
    return { files, survey, endpoints, live: survey === undefined ? [] : await memberSources(connection, survey) };
  }

  return {
    async planRestore(path, peers, options) {
      const wanted = peers && parsePeers(peers);
      const { files, survey, endpoints, live } = await gather([path], options);
      const base = files[0]!;
      // The members may have changed since the snapshot, and it may be of another cluster.
      const current = live[0]?.members ?? base.members;
      const former = base.members.filter((one) => !current.some((now) => now.id === one.id || sharesAddress(now, one)));
      const old = await probeMembers([...current, ...former], survey, ports);
      if (wanted === undefined && current.some(({ role }) => role === 'unknown')) {
        throw unknownRoles(old, '--peer NAME=PEER-URL for each');
      }
      // A voter without a name has never started.
      const mayLackNames = (live[0] ?? base).mayLackNames === true;
      const started = current.filter(({ role, name }) => role === 'voter' && (name !== null || mayLackNames));
      const voters = old.filter(({ id }) => started.some((one) => one.id === id));
      return restorePlan(
        { sources: newestFirst([base, ...live]), old, endpoints },
        base,
        wanted ?? voters,
        onSite(options),
      );
    },

    async planRecovery(request, options) {
      const { files, survey, endpoints, live } = await gather(request.files, options);
      if (survey !== undefined) refuseLeader(survey);
      const { dataDir, distribution } = onSite(options);
      const withLog = (member: Source) =>
        withLocalLog(member, dataDir ?? dataDirOf(distributionNamed(distribution) ?? member.distribution));
      const sources = newestFirst([...files, ...(await Promise.all(live.map(withLog)))]);
      const old = await probeMembers(sources[0]?.members ?? [], survey, ports);
      return recoveryPlan({ sources, old, endpoints }, request, onSite(options));
    },
  };
}

function refuseLeader({ clusterId, leader, members }: Survey): void {
  if (leader === undefined) return;
  throw new RaftctlError('E_REFUSED', `cluster ${clusterId} runs: ${memberName(leader.id, members)} leads it`, {
    hint: 'if it has only just lost its quorum, try again in a few seconds; otherwise see raftctl doctor',
  });
}
