import { compareClocks } from './clocks.js';
import { nameOf, statusesOf } from './cluster-data.js';
/**
 * The one list of findings. `status` and `top` show it as warnings, `doctor` adds evidence and advice,
 * `cluster health` sorts it into checks, and `wait` and `check perf` act on it.
 *
 * To add a warning, add one function to one of the sets of rules imported below. If it also applies to etcd, name it in
 * `etcdRules`.
 */

import { RaftctlError } from '../base/errors.js';
import { MAX_LAG_DEFAULT } from '../base/limits.js';
import { withNames } from '../base/node-names.js';
import type { ClusterView } from '../client/index.js';
import { clusterTime } from './clocks.js';
import { toStatusData } from './cluster-data.js';
import { clusterRules } from './cluster-rules.js';
import { credentialRules } from './credential-rules.js';
import { diskRules } from './disk-rules.js';
import { etcdMachineRules } from './etcd-machine-rules.js';
import { etcdMemberRules } from './etcd-member-rules.js';
import type { Facts, Finding, Rules } from './finding.js';
import { identityRules } from './identity-rules.js';
import { networkRules } from './network-rules.js';
import { nodeRules } from './node-rules.js';
import { regionRules } from './region-rules.js';

/** Causes come before effects: an earlier finding often explains later ones. */
const rules = [clusterRules, identityRules, networkRules, nodeRules, diskRules, credentialRules, regionRules].flatMap(
  (set: Rules) => Object.values(set),
);
const { noMargin, tolerance, versionSkew } = clusterRules;
const { expiringCertificate } = credentialRules;
/** etcd has other faults and other remedies. */
const etcdRules = [
  etcdMemberRules,
  etcdMachineRules,
  { noMargin, tolerance, versionSkew, expiringCertificate },
].flatMap((set: Rules) => Object.values(set));
const severities = ['acts-now', 'warning', 'note'] as const;

/** The facts about a cluster, and what the rules found in them. */
export interface Assessment extends Facts {
  /** The most severe first. */
  readonly findings: readonly Finding[];
  /** The findings that no other finding explains. People are shown only these. */
  readonly causes: readonly Finding[];
  readonly health: 'healthy' | 'degraded' | 'unavailable';
}

type AssessOptions = Partial<Omit<Facts, 'view' | 'data' | 'members' | 'localNow'>>;

/** Runs all rules on a view of the cluster. */
export function assess(view: ClusterView, { now: localNow = new Date(), ...options }: AssessOptions = {}): Assessment {
  const now = clusterTime(view, localNow);
  const data = toStatusData(view, now);
  const members = data.nodes.filter(({ set }) => set !== '-');
  const facts = { view, data, members, now, localNow, maxLag: MAX_LAG_DEFAULT, ...options };
  const found = (view.etcd ? etcdRules : rules)
    .flatMap((rule) => [...rule(facts)])
    .map(
      (finding): Finding => ({
        ...finding,
        ...(finding.next && { next: finding.next.map((step) => withNames(step, view.nodes)) }),
      }),
    );
  const findings = severities.flatMap((severity) => found.filter((finding) => finding.severity === severity));
  const causes = findings.filter((effect) => !findings.some((cause) => explains(cause, effect)));
  return { ...facts, findings, causes, health: healthOf(findings, facts) };
}

/** The error of `status` and `cluster health` if the cluster is unavailable, or its leader does not answer. */
export function outageOf({ view, findings }: Assessment): RaftctlError | undefined {
  const outage = findings.find(isOutage);
  if (outage === undefined || view.ledBy === undefined || view.absence?.code === 'E_NO_QUORUM') return view.absence;
  // A leader that has lost its majority takes an election timeout to step down.
  const details = { facts: outage.evidence ?? [], retryable: true, hint: 'raftctl doctor' };
  return new RaftctlError('E_NO_QUORUM', outage.what, details);
}

function isOutage({ code }: Finding): boolean {
  return code === 'W_NO_LEADER';
}

function explains(cause: Finding, { code, nodes = [] }: Finding): boolean {
  return cause.explains?.includes(code) === true && nodes.some((id) => cause.nodes?.includes(id));
}

function healthOf(findings: readonly Finding[], { data: { quorum } }: Facts): Assessment['health'] {
  if (findings.some(isOutage)) return 'unavailable';
  return findings.some(degrades) || quorum.tolerates < quorum.toleratesNominal ? 'degraded' : 'healthy';
}

/**
 * Whether a finding means that some member does not replicate the log, or that an election could fail.
 * `cluster health` is stricter, but `wait healthy` must also succeed under load and in the middle of an upgrade.
 */
export function degrades({ id, checks = {} }: Finding): boolean {
  if (id === 'alarm') return true;
  return id !== 'lag' && (checks.leader ?? checks.quorum ?? checks.members ?? checks.replication) !== undefined;
}

/** `data` of `doctor`. */
export type DoctorData = ReturnType<typeof diagnose>;

/** Ranks the findings that are causes. */
export function diagnose({ view, data, causes, extra }: Assessment) {
  return {
    looked: {
      nodes: data.nodes.length,
      reachable: statusesOf(view).length,
      leader: data.leader?.id ?? null,
      leaderName: data.leader && nameOf(data.leader.id, view),
    },
    findings: causes
      .filter(({ severity }) => severity !== 'note')
      .map(({ id, severity, what, evidence = [], next = [], nodes = [] }, at) => {
        return { rank: at + 1, id, severity, what, evidence, next, nodes };
      }),
    ...compareClocks(view, extra?.earlier),
  };
}

/** The error to exit with, if a finding is critical. */
export function doctorError({ findings }: DoctorData): RaftctlError | undefined {
  const facts = findings.filter(({ severity }) => severity === 'acts-now').map(({ what }) => what);
  if (facts.length === 0) return undefined;
  return new RaftctlError('E_UNHEALTHY', `${facts.length} of ${findings.length} findings are critical`, { facts });
}
