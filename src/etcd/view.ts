import { RaftctlError } from '../base/errors.js';
import { shownId, standInFor } from '../base/wide-ids.js';
import type { ClusterView, NodeView } from '../client/index.js';
import { ConfState } from '../gen/raft/v1/raft.js';
import { NodeStatus, ProgressState, Role } from '../gen/raftctl/v1/cluster.js';
import { Member } from '../gen/raftctl/v1/member.js';
import type { Survey, SurveyedMember } from './survey.js';

/** Converts the answers of the members. */
export function toView(survey: Survey): ClusterView {
  const { clusterId, members, leader } = survey;
  const ids = (learners: boolean) => members.filter(({ isLearner }) => isLearner === learners).map(({ id }) => id);
  const nodes = members.map((member) => toNode(member, survey));
  return {
    clusterId,
    name: 'etcd',
    incarnation: 0,
    configIndex: 0,
    confState: ConfState.create({ voters: ids(false), learners: ids(true) }),
    ledBy: leader && { id: leader.id, term: leader.status?.raftTerm ?? 0 },
    leader: nodes.find(({ id }) => id === leader?.id)?.status,
    nodes,
    absence: leader ? undefined : new RaftctlError('E_NO_LEADER', 'there is no leader'),
    strangers: [],
  };
}

function toNode({ id, status: own, error, peerUrls, ...listed }: SurveyedMember, survey: Survey): NodeView {
  const name = listed.name || String(shownId(id));
  const address = listed.url ?? listed.clientUrls[0] ?? '';
  const status =
    own &&
    NodeStatus.create({
      id,
      name,
      address,
      clusterId: survey.clusterId,
      version: own.version,
      leader: standInFor(own.leader),
      role: own.isLearner ? Role.LEARNER : Role.FOLLOWER,
      hardState: { term: own.raftTerm },
      log: { last: own.raftIndex, commit: own.raftIndex, applied: own.raftAppliedIndex },
      progress: survey.members.map((peer) => ({
        id: peer.id,
        state: ProgressState.REPLICATE,
        match: peer.status?.raftIndex,
        recentActive: peer.status !== undefined,
      })),
    });
  const member = Member.create({ id, name, address: peerUrls.join(',') });
  return {
    id,
    name,
    address,
    member,
    status,
    isRunning: own !== undefined,
    rttMs: undefined,
    clockAheadMs: undefined,
    error,
  };
}
