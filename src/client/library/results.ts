/** Converts the messages of the protocol to plain data. Enums become names, and "0 for none" becomes undefined. */
import { ConfState } from '../../gen/raft/v1/raft.js';
import type * as cluster from '../../gen/raftctl/v1/cluster.js';
import * as member from '../../gen/raftctl/v1/member.js';
import type { ClusterView } from '../cluster-view.js';
import { checkNames, phaseNames, resultNames, roleName } from '../wire-names.js';
import type { ClusterStatus, NodeStatus } from './cluster-types.js';
import type { ChangePlan, ChangeProgress, ChangeRecord, Configuration, Member } from './member-types.js';
import { toDate } from './records.js';

export function toConfiguration({ voters, learners, votersOutgoing } = ConfState.create()): Configuration {
  return { voters, learners, votersOutgoing };
}

export function toMember({ id, name, address, zone, priority = 0 } = member.Member.create()): Member {
  return { id, name, address, zone: zone || undefined, priority };
}

export function toNodeStatus(status: cluster.NodeStatus): NodeStatus {
  const { id, log, drained = false, electionsPaused = false, cooldownMs = 0, version, uptimeMs } = status;
  return {
    id,
    role: roleName(status),
    term: status.hardState?.term ?? 0,
    leader: status.leader || undefined,
    lastIndex: log?.last ?? 0,
    commitIndex: log?.commit ?? 0,
    appliedIndex: log?.applied ?? 0,
    drained,
    electionsPaused,
    cooldownMs,
    version,
    uptimeMs,
  };
}

export function toClusterStatus(view: ClusterView): ClusterStatus {
  const { clusterId, name, leader, ledBy, configIndex, confState, nodes } = view;
  return {
    clusterId,
    name,
    leader: ledBy?.id,
    preferredZone: (leader ?? nodes.find(({ status }) => status)?.status)?.preferredZone,
    configIndex,
    ...toConfiguration(confState),
    nodes: nodes.map(({ id, name, address, status, error }) => ({
      id,
      name,
      address,
      status: status && toNodeStatus(status),
      error,
    })),
  };
}

export function toPlan({ from, to, steps, checks, latency, hash } = member.ChangePlan.create()): ChangePlan {
  return {
    from: toConfiguration(from),
    to: toConfiguration(to),
    steps: steps.map(({ text }) => text),
    checks: checks.map(({ id, status, message }) => ({ id, status: checkNames[status] ?? 'unknown', message })),
    latency: (latency?.writes ?? []).map(({ zone, beforeMs, afterMs }) => ({
      zone: zone || undefined,
      beforeMs,
      afterMs,
    })),
    hash,
  };
}

export function toProgress(event: member.ChangeMembersResponse): ChangeProgress {
  const { changeId, phase, text, unchanged, configIndex, confState, catchUp, emptyLearners } = event;
  return {
    id: changeId,
    phase: unchanged ? 'done' : (phaseNames[phase] ?? 'unknown'),
    text,
    unchanged,
    configIndex,
    ...toConfiguration(confState),
    catchUp: catchUp.map(({ id, lag, etaMs }) => ({ id, lag, etaMs })),
    emptyLearners,
  };
}

export function toRecord(record = member.ChangeRecord.create()): ChangeRecord {
  const { id, from, to, phase, result, text, startedMs, endedMs } = record;
  return {
    id,
    from: toConfiguration(from),
    to: toConfiguration(to),
    phase: phaseNames[phase] ?? 'unknown',
    result: resultNames[result] ?? 'unknown',
    text,
    startedAt: new Date(startedMs),
    endedAt: toDate(endedMs),
  };
}
