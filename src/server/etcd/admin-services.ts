import { RaftctlError } from '../../base/errors.js';
import {
  AlarmAction,
  AlarmType,
  type AuthService,
  type ClusterService,
  type MaintenanceService,
} from '../../gen/etcdserverpb/etcd.js';
import { type NodeStatus, Role } from '../../gen/raftctl/v1/cluster.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import type { Dispatcher } from '../calls/dispatcher.js';
import { type Handlers, read, unary } from '../calls/handler.js';
import { auditedTransfer } from '../raftctl/node-service.js';
import type { EtcdContext } from './context.js';
import { etcdVersion } from './context.js';
import { etcdError } from './errors.js';
import { snapshotStream } from './snapshot-stream.js';

/** etcd's Cluster service. It only lists: etcd's requests cannot carry the checks of a membership change. */
export function clusterService(context: EtcdContext): Handlers<ClusterService> {
  const refused = (verb: string) =>
    unary<unknown, never>('reads', () => refuse("etcd's API cannot change members", `raftctl member ${verb} --help`));
  return {
    memberList: unary('reads', async ({ linearizable }, call) => {
      context.node.requireBootstrapped();
      if (linearizable) await context.store.sync(call);
      const { members, confState } = context.node.listMembers();
      return {
        header: context.header(),
        members: members.map(({ id, name, address }) => {
          const urls = [`${context.scheme}://${address}`];
          const isLearner = confState.learners.includes(id);
          // Clients take a member without a name for one that has not started.
          return { ID: String(id), name: name || String(id), peerURLs: urls, clientURLs: urls, isLearner };
        }),
      };
    }),
    memberAdd: refused('add'),
    memberRemove: refused('remove'),
    memberUpdate: refused('update'),
    memberPromote: refused('promote'),
  };
}

/** What etcd's `HashKV` returns without keys. Its clients take a `Hash` of 0 for a missing one. */
const emptyHash = 1_084_519_789;

/** etcd's Maintenance service. The only alarm is NOSPACE, and each node reports its own. */
export function maintenanceService(context: EtcdContext): Handlers<MaintenanceService> {
  const { node, store } = context;
  const audited = auditedTransfer(node, context.trail);
  return {
    status: read(() => ({ header: context.header(), ...describeStatus(node.status()) })),
    alarm: read(({ action, alarm }) => {
      const isRaised = lacksSpace(node.status()) && alarm !== AlarmType.CORRUPT;
      if (action !== AlarmAction.GET && (action !== AlarmAction.DEACTIVATE || isRaised)) {
        refuse('an alarm begins and ends by itself, with the lack of disk space', 'raftctl doctor');
      }
      const alarms = isRaised ? [{ memberID: String(node.id), alarm: AlarmType.NOSPACE }] : [];
      return { header: context.header(), alarms };
    }),
    // LMDB reuses its free pages, and there is no quota that they could fill.
    defragment: read(() => ({ header: context.header() })),
    // etcd hashes its whole database, but ours also has records that differ between healthy nodes.
    hash: unary('reads', async (_, call) => {
      const { hash, revision } = await store.hash(0, call);
      return { header: context.header(revision), hash: hash || emptyHash };
    }),
    hashKv: unary('reads', async (request, call) => {
      const { hash, revision, compacted } = await store.hash(Number(request.revision), call);
      return { header: context.header(), hash, hashRevision: revision, compactRevision: compacted || -1 };
    }),
    snapshot: snapshotStream(context),
    moveLeader: unary('changes', async ({ targetID }, call) => {
      const { role, confState } = node.status();
      if (role !== Role.LEADER) throw etcdError('E_NOT_LEADER', 'not leader');
      const target = confState?.voters.find((id) => String(id) === targetID);
      if (target === undefined) throw etcdError('E_REFUSED', 'bad leader transferee');
      if (target !== node.id)
        await audited(call, 'leader transfer', target, () => node.transferLeader(target, undefined, call));
      return { header: context.header() };
    }),
  };
}

/** The login of etcd's Auth service. The password is a client token, which names its owner: the name is ignored. */
export function authService(context: EtcdContext, dispatcher: Dispatcher): Handlers<AuthService> {
  return {
    authenticate: unary('reads', async ({ password }, call) => {
      if (!dispatcher.takesTokens) throw etcdError('E_REFUSED', 'authentication is not enabled');
      if (await dispatcher.verifyToken(password, call)) return { header: context.header(), token: password };
      throw etcdError('E_PERMISSION', 'authentication failed, invalid user ID or password');
    }),
    authDisable: read(() => {
      if (dispatcher.takesTokens) refuse('the tokens are in a file of each node', 'restart it without --client-tokens');
      return { header: context.header() };
    }),
    authStatus: read(() => ({ header: context.header(), enabled: dispatcher.takesTokens, authRevision: 1 })),
  };
}

function describeStatus(status: NodeStatus) {
  const { id, leader, log, storage } = status;
  return {
    version: etcdVersion,
    storageVersion: etcdVersion,
    dbSize: storage?.dbBytes ?? 0,
    dbSizeInUse: storage?.dbUsedBytes ?? 0,
    dbSizeQuota: storage?.diskFreeBytes === undefined ? 0 : storage.dbBytes + storage.diskFreeBytes,
    leader: String(leader),
    raftIndex: log?.commit ?? 0,
    raftTerm: status.hardState?.term ?? 0,
    raftAppliedIndex: log?.applied ?? 0,
    isLearner: status.role === Role.LEARNER,
    downgradeInfo: { enabled: false, targetVersion: '' },
    errors: [
      ...(leader === 0 ? ['etcdserver: no leader'] : []),
      ...(lacksSpace(status) ? [`memberID:${id} alarm:NOSPACE `] : []),
    ],
  };
}

/** Whether the node would refuse writes as a leader. */
export function lacksSpace({ space }: NodeStatus): boolean {
  return space !== undefined && space.level >= SpaceLevel.LOW;
}

function refuse(message: string, hint: string): never {
  throw new RaftctlError('E_REFUSED', message, { hint });
}
