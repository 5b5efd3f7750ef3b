/**
 * The one list of findings. `status` and `top` show it as warnings, `doctor` adds evidence and advice,
 * `cluster health` sorts it into checks, and `wait` and `check perf` act on it.
 *
 * A rule for every kind is one function in one of the sets imported below. A kind's own rules are in its folder.
 */

import { RaftctlError } from '../base/errors.js';
import { MAX_LAG_DEFAULT } from '../base/limits.js';
import { memberName } from '../base/member-id.js';
import type { Advice, Finding, Observation } from '../model/observation.js';
import { certificateRules } from './certificate-rules.js';
import { clusterRules } from './cluster-rules.js';
import { type Facts, type Rules, runRules } from './facts.js';
import { memberRules } from './member-rules.js';
import { answers, membersOf } from './members.js';
import { recentRules } from './recent-rules.js';
import { speedRules } from './speed-rules.js';
import { toStatusData } from './status-data.js';

const severities = ['acts-now', 'warning', 'note'] as const;

/** The facts about a cluster, and what the rules found in them. */
export interface Assessment extends Facts {
  /** The most severe first. */
  readonly findings: readonly Finding[];
  /** The findings that no other finding explains. People are shown only these. */
  readonly causes: readonly Finding[];
  /** `unavailable` means that no quorum is proven. */
  readonly health: 'healthy' | 'degraded' | 'unavailable';
}

/** `now` is the time of this machine. */
export type AssessOptions = Partial<Pick<Facts, 'now' | 'maxLag' | 'requireTolerance'>>;

/** Runs the general rules on an observation, and ranks their findings together with those of the kind. */
export function assess(seen: Observation, advice: Advice, options: AssessOptions = {}): Assessment {
  const { now: localNow = new Date(), maxLag = MAX_LAG_DEFAULT, requireTolerance } = options;
  const now = new Date(localNow.getTime() + (seen.clockAheadMs ?? 0));
  const data = toStatusData(seen, now);
  const facts = { seen, advice, data, members: membersOf(seen), now, localNow, maxLag, requireTolerance };
  const general = (...sets: Rules[]) =>
    runRules(sets, facts)
      .filter((finding) => !seen.findings.some((own) => covers(own, own.replaces, finding)))
      .flatMap((finding) => (advice.refine ? (advice.refine(finding, seen) ?? []) : finding));
  // Causes come before effects, and a missing member before a disk.
  const { storage = [], other = [] } = Object.groupBy(seen.findings, ({ checks }) =>
    checks?.storage ? 'storage' : 'other',
  );
  const found = [
    ...general(clusterRules, speedRules),
    ...other,
    ...general(memberRules),
    ...storage,
    ...general(certificateRules, recentRules),
  ];
  const findings = severities.flatMap((severity) => found.filter((finding) => finding.severity === severity));
  const causes = findings.filter((effect) => !findings.some((cause) => covers(cause, cause.explains, effect)));
  return { ...facts, findings, causes, health: healthOf(findings, facts) };
}

function covers(cause: Finding, codes: Finding['explains'], effect: Finding): boolean {
  const { code, nodes = [] } = effect;
  return cause !== effect && codes?.includes(code) === true && nodes.some((id) => cause.nodes?.includes(id));
}

function healthOf(findings: readonly Finding[], { data: { quorum } }: Facts): Assessment['health'] {
  if (quorum.state !== 'proven') return 'unavailable';
  const lacksMargin = quorum.tolerates < quorum.toleratesNominal || quorum.unknown.length > 0;
  return lacksMargin || findings.some(degrades) ? 'degraded' : 'healthy';
}

/**
 * Whether a finding means that some member does not replicate the log, or that an election could fail.
 * `cluster health` is stricter, but `wait healthy` must also succeed under load and in the middle of an upgrade.
 */
export function degrades({ id, checks = {} }: Finding): boolean {
  if (id === 'alarm') return true;
  return id !== 'lag' && (checks.leader ?? checks.quorum ?? checks.members ?? checks.replication) !== undefined;
}

/** The error of `status` and `cluster health` if no quorum is proven, or the kind gives a reason to fail. */
export function outageOf({ seen, data, findings }: Assessment): RaftctlError | undefined {
  const { absence, leader, quorum } = seen;
  const outage = findings.find(({ code }) => code === 'W_NO_LEADER');
  // A leader that has lost its majority takes an election timeout to step down.
  if (absence && (quorum === 'proven' || leader === undefined || absence.code === 'E_NO_QUORUM')) return absence;
  if (quorum === 'proven') return undefined;
  const details = { facts: outage?.evidence ?? [], retryable: true, hint: 'raftctl doctor' };
  const code = leader === undefined && data.quorum.available ? 'E_NO_LEADER' : 'E_NO_QUORUM';
  return new RaftctlError(code, outage?.what ?? 'no quorum is proven', details);
}

/** `data` of `doctor`. */
export type DoctorData = ReturnType<typeof diagnose>;

/** Ranks the findings that are causes. */
export function diagnose({ seen, members, causes }: Assessment) {
  const unread = [...members, { id: null, name: 'this machine' }].map(({ id: node, name }) => {
    return { node, name, aheadMs: null, uncertainMs: null };
  });
  return {
    looked: {
      nodes: seen.members.length,
      reachable: seen.members.filter(answers).length,
      leader: seen.leader?.id ?? null,
      leaderName: seen.leader ? memberName(seen.leader.id, seen.members) : null,
    },
    findings: causes
      .filter(({ severity, isBackground }) => severity !== 'note' || isBackground)
      .map(({ id, severity, what, evidence = [], next = [], nodes = [] }, at) => {
        return { rank: at + 1, id, severity, what, evidence, next, nodes };
      }),
    ...(seen.clocks ?? { reference: null, clocks: unread }),
    notChecked: seen.notChecked,
    ...(members.some(({ vitals }) => vitals) && { vitals: vitalsData(seen) }),
  };
}

/** The measured figures of each member, for `doctor --json` and `top --json`. */
export function vitalsData({ members }: Observation) {
  return members.flatMap(({ id, name, vitals }) => (vitals ? { node: id, name, ...vitals } : []));
}

/** The error to exit with, if a finding is critical. */
export function doctorError({ findings }: DoctorData): RaftctlError | undefined {
  const facts = findings.filter(({ severity }) => severity === 'acts-now').map(({ what }) => what);
  if (facts.length === 0) return undefined;
  return new RaftctlError('E_UNHEALTHY', `${facts.length} of ${findings.length} findings are critical`, { facts });
}
