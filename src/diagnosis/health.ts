import { RaftctlError } from '../base/errors.js';
import { isoTime } from '../base/units.js';
import { counted } from '../base/words.js';
import type { Assessment } from './assess.js';
import { nameOf, statusesOf } from './cluster-data.js';
import { phaseText } from './configuration.js';
import { diskFreeBytesWanted, usableBytesOf } from './disk-rules.js';
import type { CheckId, Facts } from './finding.js';

export type HealthData = ReturnType<typeof toHealthData>;

/** `data` of `cluster health`. The cluster is healthy only if every check is ok. */
export function toHealthData(assessment: Assessment) {
  const checks = [...measurements(assessment)].map((measurement) => toCheck(measurement, assessment));
  const hasProblem = assessment.health === 'healthy' && checks.some(({ status }) => status !== 'ok');
  return {
    verdict: hasProblem ? 'degraded' : assessment.health,
    tolerates: assessment.data.quorum.tolerates,
    checks,
  } as const;
}

/** The figures that a check shows. Whether it passes is up to the findings. */
interface Measurement {
  readonly id: CheckId;
  /** The message if there is no finding. */
  readonly ok: string;
  /** Why the check cannot be judged, if so. */
  readonly unknown?: string | false;
  readonly value: number | string | null;
  readonly threshold?: number | string;
  readonly nodes?: readonly number[];
  readonly forMs?: number | null;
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

function* measurements(assessment: Assessment): Iterable<Measurement> {
  const { view, members, findings, requireTolerance } = assessment;
  const { leader, quorum, config, change, changeState } = assessment.data;
  const leads = leader ? `${nameOf(leader.id, view)} leads in term ${leader.term}` : '';
  const forMs = leader?.forMs ?? null;
  // An operator has chosen these states, so the check names them and still passes.
  const declining = findings.filter(({ code }) => code === 'W_DRAINED' || code === 'W_ELECTIONS_PAUSED');
  const ok = [leads, ...declining.map(({ what }) => what)].join('; ');
  yield { id: 'leader', ok, value: leader?.id ?? null, nodes: leader ? [leader.id] : [], forMs };

  const margin = quorum.available ? quorum.tolerates : null;
  const sets = quorum.sets.map((set) => `${set.name}: ${set.live} of ${set.size} live, ${set.needed} needed`);
  yield { id: 'quorum', ok: sets.join('; '), value: margin, threshold: Math.min(1, quorum.toleratesNominal) };

  const answering = members.length - findings.filter(({ checks }) => checks?.members).length;
  yield { id: 'members', ok: `all ${members.length} answer`, value: answering, threshold: members.length };
  yield replication(assessment);
  // etcd does not test new connections. Its broken links count against `quorum`.
  if (!view.etcd) yield network(assessment);
  yield {
    id: 'configuration',
    ok: `${phaseText(config)}${change === null ? '' : `; change ${change} waits: ${changeState?.text}`}`,
    unknown: leader === null && `${phaseText(config)}, as far as the reachable nodes know`,
    value: config.phase,
    threshold: 'stable',
    forMs: changeState?.runsMs ?? null,
  };

  const disks = statusesOf(view).filter(({ id }) => members.some((member) => member.id === id));
  const [free = null] = disks.flatMap((status) => usableBytesOf(status) ?? []).sort((a, b) => a - b);
  const wanted = diskFreeBytesWanted(disks.find((status) => usableBytesOf(status) === free));
  const noDisks = free === null && 'no node reports its disk';
  yield view.etcd
    ? { id: 'storage', ok: 'there is no alarm', value: null }
    : { id: 'storage', ok: 'every disk has space', unknown: noDisks, value: free, threshold: wanted };

  const versions = [...new Set(members.flatMap(({ version }) => version ?? []))];
  const noVersions = versions.length === 0 && 'no node reports its version';
  yield { id: 'versions', ok: versions.join(), unknown: noVersions, value: versions.length || null, threshold: 1 };

  if (requireTolerance === undefined) return;
  const tolerates = `tolerates ${counted(quorum.tolerates, 'failure')}, ${requireTolerance} required`;
  yield { id: 'tolerance', ok: tolerates, value: margin, threshold: requireTolerance };
}

function replication({ view, members, maxLag }: Facts): Measurement {
  const check = { id: 'replication', ok: `no member lags more than ${maxLag} entries`, threshold: maxLag } as const;
  if (view.leader === undefined) return { ...check, unknown: 'only the leader knows the lag', value: null };
  const unheard = members.filter(({ progress }) => progress?.lag === null);
  const names = unheard.map(({ name }) => name).join(', ');
  return {
    ...check,
    unknown:
      unheard.length > 0 &&
      (view.etcd ? `no index is known of ${names}` : `the leader has not heard from ${names} yet`),
    value: Math.max(0, ...members.map(({ progress }) => progress?.lag ?? 0)),
    nodes: unheard.map(({ id }) => id),
  };
}

function network({ members }: Facts): Measurement {
  const hidden = members.filter(({ reachable }) => !reachable);
  const unknown = hidden.length > 0 && `the links of ${hidden.map(({ name }) => name).join(', ')} are not known`;
  return { id: 'network', ok: 'no broken link was found', unknown, value: null, nodes: hidden.map(({ id }) => id) };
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
