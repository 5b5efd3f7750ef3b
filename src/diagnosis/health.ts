import { RaftctlError } from '../base/errors.js';
import { isoTime } from '../base/units.js';
import { phaseText } from '../model/configuration.js';
import type { Measurement } from '../model/observation.js';
import type { Assessment } from './assess.js';
import { toleranceText } from './cluster-rules.js';
import type { Facts } from './facts.js';
import { answers, leaderOf, namesOf, termText } from './members.js';

export type HealthData = ReturnType<typeof toHealthData>;

/** A check that lacks its figures changes no verdict, if the product does not give them to every client. */
type Check = Measurement & { readonly isOptional?: boolean };

/** `data` of `cluster health`. */
export function toHealthData(assessment: Assessment) {
  const measured = [...measurements(assessment)];
  const checks = measured.map((measurement) => toCheck(measurement, assessment));
  const passes = checks.every(
    ({ status }, at) => status === 'ok' || (status === 'unknown' && measured[at]?.isOptional),
  );
  return {
    verdict: assessment.health === 'healthy' && !passes ? 'degraded' : assessment.health,
    tolerates: assessment.data.quorum.tolerates,
    checks,
    notChecked: assessment.seen.notChecked,
  } as const;
}

function toCheck(measurement: Measurement, { findings, now }: Assessment) {
  const { id, ok, unknown, value, threshold = null } = measurement;
  const found = findings.filter(({ checks }) => checks?.[id]);
  const worst = found.find(({ checks }) => checks?.[id] === 'fail') ?? found[0];
  const sources = worst ? found : [measurement];
  const durations = sources.flatMap(({ forMs }) => forMs ?? []);
  return {
    id,
    status: worst?.checks?.[id] ?? (unknown ? 'unknown' : 'ok'),
    message: found.map(({ what }) => what).join('; ') || unknown || ok,
    nodes: [...new Set(sources.flatMap(({ nodes }) => nodes ?? []))],
    value,
    threshold,
    since: durations.length === 0 ? null : isoTime(now.getTime() - Math.max(...durations)),
    code: worst?.code ?? null,
  };
}

function* measurements(assessment: Assessment): Iterable<Check> {
  const { seen, members, findings, requireTolerance } = assessment;
  const { leader, quorum, config, change, changeState } = assessment.data;
  const leads = leader ? `${namesOf([leader], seen)} leads${termText(leader.term, ' in ')}` : '';
  const forMs = leader?.forMs ?? null;
  // An operator has chosen these states, so the check names them and still passes.
  const declining = findings.filter(({ code }) => code === 'W_DRAINED' || code === 'W_ELECTIONS_PAUSED');
  const ok = [leads, ...declining.map(({ what }) => what)].join('; ');
  yield { id: 'leader', ok, value: leader?.id ?? null, nodes: leader ? [leader.id] : [], forMs };

  const margin = quorum.available ? quorum.tolerates : null;
  const atLeast = quorum.unknown.length > 0 ? 'at least ' : '';
  const sets = quorum.sets.map((set) => `${set.name}: ${atLeast}${set.live} of ${set.size} live, ${set.needed} needed`);
  yield { id: 'quorum', ok: sets.join('; '), value: margin, threshold: Math.min(1, quorum.toleratesNominal) };

  const faulty = findings.flatMap(({ checks, nodes = [] }) => (checks?.members ? nodes : []));
  const sound = members.filter(({ id, liveness }) => liveness === 'live' && !faulty.includes(id)).length;
  const all = `all ${members.length} ${members.every(answers) ? 'answer' : 'run'}`;
  const isWhole = sound === members.length;
  yield {
    id: 'members',
    ok: isWhole ? all : `${sound} of ${members.length} run`,
    value: sound,
    threshold: members.length,
  };
  yield replication(assessment);
  yield* ofKind('network', assessment);
  yield {
    id: 'configuration',
    ok: `${phaseText(config)}${change === null ? '' : `; change ${change} waits: ${changeState?.text}`}`,
    unknown: leader === null && `${phaseText(config)}, as far as the reachable nodes know`,
    value: config.phase,
    threshold: 'stable',
    forMs: changeState?.runsMs ?? null,
  };
  yield* ofKind('storage', assessment);

  const versions = [...new Set(members.flatMap(({ version }) => version ?? []))];
  const unknown = versions.length === 0 && 'no node reports its version';
  yield {
    id: 'versions',
    ok: versions.join(),
    unknown,
    isOptional: true,
    value: versions.length || null,
    threshold: 1,
  };

  if (requireTolerance === undefined) return;
  const tolerates = `${toleranceText(quorum, 'failure')}, ${requireTolerance} required`;
  yield { id: 'tolerance', ok: tolerates, value: margin, threshold: requireTolerance };
}

/** A check that only some kinds make. Without the kind's figures, it appears only if a finding fails it. */
function ofKind(id: 'network' | 'storage', { seen, findings }: Assessment): Check[] {
  const own = seen.measurements?.find((measurement) => measurement.id === id);
  if (own !== undefined) return [own];
  return findings.some(({ checks }) => checks?.[id]) ? [{ id, ok: '', value: null }] : [];
}

function replication({ seen, members, maxLag }: Facts): Check {
  const check = { id: 'replication', ok: `no member lags more than ${maxLag} entries`, threshold: maxLag } as const;
  const leader = leaderOf(seen);
  const isTracked = members.some(({ figures }) => figures?.progress !== undefined);
  if (leader === undefined || (isTracked && !answers(leader))) {
    return { ...check, unknown: 'only the leader knows the lag', value: null };
  }
  const unknown = members.filter(({ id, lag, figures }) =>
    isTracked ? figures?.progress?.lag === null : lag === undefined && id !== leader.id,
  );
  const names = namesOf(unknown, seen);
  const reason = isTracked ? `the leader has not heard from ${names} yet` : `no index is known of ${names}`;
  return {
    ...check,
    unknown: unknown.length > 0 && reason,
    isOptional: !isTracked,
    value: Math.max(0, ...members.map(({ lag = 0 }) => lag)),
    nodes: unknown.map(({ id }) => id),
  };
}

/** The error to exit with, unless the cluster is healthy. @param outage from `outageOf` */
export function healthError(
  { verdict, checks }: HealthData,
  outage: RaftctlError | undefined,
  findings: Assessment['findings'],
) {
  if (verdict === 'healthy') return undefined;
  if (outage !== undefined) return outage;
  const facts = checks.filter(({ status }) => status !== 'ok').map(({ id, message }) => `${id}: ${message}`);
  const hint = findings.find(({ code }) => code === 'W_LOST_ENTRIES')?.next?.join('; then ') ?? 'raftctl status';
  return new RaftctlError('E_UNHEALTHY', 'the cluster is not healthy', { facts, hint });
}
