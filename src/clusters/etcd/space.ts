import { optional, orError, RaftctlError } from '../../base/errors.js';
import { retry } from '../../base/poll.js';
import { LeaseService } from '../../gen/etcdserverpb/etcd.js';
import {
  AlarmAction,
  AlarmType,
  KVService,
  MaintenanceService,
  RangeRequest,
} from '../../gen/wide/etcdserverpb/etcd.js';
import type { Space } from '../upkeep.js';
import type { EtcdConnection } from './connection.js';
import { dataProblemsIn, findDivergence } from './divergence.js';
import { isCompacted } from './errors.js';
import { servesKubernetes } from './kubernetes.js';
import { alarmsUnlessCorrupt, readBarrier } from './quorum-calls.js';

const pollMs = 200;
/** etcd counts this revision as compacted from its first start, so a compaction up to it never deletes anything. */
const beforeAllRevisions = -1n;
const leaseSeconds = '60';

/** The calls of `cluster maintain`. */
export class EtcdSpace implements Space {
  constructor(private readonly connection: EtcdConnection) {}

  async inspect() {
    const { revision } = await readBarrier(this.connection, 'leader');
    await this.#requireAdmin();
    const isFull = (await this.#spaceAlarms()).length > 0;
    await this.#requireSameRevisions();
    return { revision, isFull, hasKubernetesKeys: await optional(servesKubernetes(this.connection, 'leader')) };
  }

  async hasHistoryBefore(revision: bigint): Promise<boolean> {
    const past = { revision: String(revision - 1n), countOnly: true, serializable: true };
    const request = RangeRequest.create({ key: Buffer.of(0), ...past });
    const result = await orError(this.connection.call('leader', KVService.range, request));
    if (!(result instanceof RaftctlError)) return true;
    if (isCompacted(result)) return false;
    throw result.with({ changed: 'no' });
  }

  /**
   * etcd counts a page as free only after further commits, and an idle member commits nothing. It takes up to three,
   * because etcd closes its old read transaction in the background, and a compaction may still be running.
   * A refused compaction forces a commit. etcd 3.4 skips an empty one, so there a lease comes and goes.
   */
  async refreshSizes(ids: readonly string[], timeoutMs: number): Promise<void> {
    const commit = async () => {
      for (const id of ids) await this.compact(id, beforeAllRevisions, timeoutMs);
    };
    await commit();
    const { members } = await this.connection.lastSurvey();
    const lease = members.some(({ status }) => status?.version.startsWith('3.4.'))
      ? await this.connection.change('voter', LeaseService.leaseGrant, { ID: '0', TTL: leaseSeconds })
      : undefined;
    await commit();
    // The lease may have expired, if the commit had to wait for another compaction.
    if (lease) await optional(this.connection.change('voter', LeaseService.leaseRevoke, { ID: lease.ID }));
    await commit();
  }

  async compact(id: string, revision: bigint, timeoutMs: number): Promise<void> {
    // The first call compacts all members. Later ones are refused, but only after their receiver has finished.
    const result = await orError(
      this.connection.change(id, KVService.compact, { revision: String(revision), physical: true }, timeoutMs),
    );
    if (result instanceof RaftctlError && !isCompacted(result)) throw result;
  }

  async defragment(id: string, timeoutMs: number): Promise<void> {
    await this.connection.change(id, MaintenanceService.defragment, {}, timeoutMs);
  }

  async awaitServing(id: string, timeoutMs: number): Promise<void> {
    const isBusy = (thrown: unknown) =>
      thrown instanceof RaftctlError && ['E_CONN_TIMEOUT', 'E_NO_LEADER', 'E_OVERLOADED'].includes(thrown.code);
    await retry(() => readBarrier(this.connection, id), { intervalMs: pollMs, timeoutMs }, isBusy);
  }

  async clearAlarms(): Promise<void> {
    for (const alarm of await this.#spaceAlarms()) {
      await this.connection.change('voter', MaintenanceService.alarm, { ...alarm, action: AlarmAction.DEACTIVATE });
    }
  }

  /**
   * etcd lets more users compact than defragment, and a compaction cannot be undone. A hash needs the same role as a
   * defragmentation, and costs nothing for a future revision. It must run as the same user as the changes.
   */
  async #requireAdmin(): Promise<void> {
    const request = { revision: String(2n ** 63n - 1n) };
    const result = await orError(this.connection.change('leader', MaintenanceService.hashKv, request));
    if (result instanceof RaftctlError && result.code === 'E_PERMISSION') throw result;
  }

  /** A compaction would delete the history that shows which writes a member lacks. */
  async #requireSameRevisions(): Promise<void> {
    const { members } = await this.connection.survey();
    const [problem, ...facts] = dataProblemsIn(members, await findDivergence(this.connection, members)).values();
    if (problem !== undefined) throw new RaftctlError('E_DIVERGED', problem, { facts, hint: 'raftctl doctor' });
  }

  /** Includes the alarms of members that have been removed. They still stop all writes. */
  async #spaceAlarms() {
    // Maintenance would rewrite the evidence of a corruption, and could make the damaged member the leader.
    const alarms = await alarmsUnlessCorrupt(this.connection, 'raftctl doctor');
    return alarms.filter(({ alarm }) => alarm === AlarmType.NOSPACE);
  }
}
