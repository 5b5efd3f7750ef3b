import { ExitCode } from '../../base/error-codes.js';
import { RaftctlError, usageError } from '../../base/errors.js';
import { memberName } from '../../base/member-id.js';
import { shellWord } from '../../base/shell-word.js';
import type { WarningCode } from '../../base/warning-codes.js';
import { counted } from '../../base/words.js';
import type { ConnectionFlags, Context } from '../../clusters/access/choice.js';
import { Connector } from '../../clusters/choosing/connector.js';
import { configFiles, listContexts } from '../../clusters/choosing/contexts.js';
import { type Assessment, assess, diagnose, doctorError, outageOf } from '../../diagnosis/assess.js';
import { isUncertain } from '../../diagnosis/cluster-rules.js';
import { answers } from '../../diagnosis/members.js';
import { measure, withVitals } from '../../operations/measuring/measure.js';
import type { Warning } from '../../output/result.js';
import { escapeControl } from '../../output/style.js';
import { renderTable, type TableOptions, usualWidth } from '../../output/table.js';
import { originOf, toEnvelope } from '../command/documents.js';
import { toRaftctlError } from '../command/errors.js';
import { withConnection } from '../command/hints.js';
import { statusData } from '../status/screen.js';

/** The part of a command that runs for each cluster. */
interface Question {
  /** The kind of its document for one cluster. */
  readonly kind: string;
  readonly isThorough: boolean;
  /** @param suggest adds the context to the commands in a piece of advice */
  judge(cluster: Assessment, suggest: (advice: string) => string): Verdict;
}

interface Verdict {
  /** One word. */
  readonly verdict: string;
  /** The most important problem, or else the leader. */
  readonly summary: string;
  readonly data: unknown;
  readonly error: RaftctlError | undefined;
  readonly warnings?: readonly Warning[];
}

const questions = {
  status: {
    kind: 'ClusterStatus',
    isThorough: false,
    judge: (cluster) => ({
      verdict: isUncertain(cluster.seen) ? 'unknown' : cluster.health,
      summary: summaryOf(cluster),
      ...statusData(cluster),
      error: outageOf(cluster),
    }),
  },
  doctor: {
    kind: 'Doctor',
    isThorough: true,
    judge(cluster, suggest) {
      const data = diagnose(cluster);
      const error = doctorError(data);
      const findings = data.findings.map((finding) => ({ ...finding, next: finding.next.map(suggest) }));
      const verdict = error ? 'critical' : findings.some(({ severity }) => severity !== 'note') ? 'warning' : 'ok';
      return { verdict, summary: summaryOf(cluster), data: { ...data, findings, bundle: null }, error };
    },
  },
} satisfies Record<string, Question>;

/** The worst first: a known outage, then a cluster that cannot be asked. Any other failure comes last. */
const exitOrder: readonly number[] = [
  ExitCode.noQuorum,
  ExitCode.notOk,
  ExitCode.unreachable,
  ExitCode.auth,
  ExitCode.usage,
];

/** The verdict on a cluster that could not be observed, by exit code. */
const failures: Readonly<Record<number, string>> = {
  [ExitCode.noQuorum]: 'unavailable',
  [ExitCode.unreachable]: 'unreachable',
  [ExitCode.auth]: 'denied',
};

/** The work of this process for the other clusters counts against the timeout of each. */
const clustersAtOnceMax = 24;

type Timing = Pick<ConnectionFlags, 'timeout' | 'dial-timeout' | 'no-discover'> & { readonly window?: number };
type Answer = Awaited<ReturnType<typeof ask>>;

/**
 * Asks the clusters, some dozens at a time. A failure of one is a part of the result.
 * @returns the output, and the error of the worst cluster
 * @throws RaftctlError E_USAGE if there is no context, or a configuration file is invalid
 */
export async function askFleet(
  command: keyof typeof questions,
  timing: Timing,
  options: TableOptions & { readonly wide: boolean },
) {
  const { contexts } = await listContexts(configFiles(process.env, undefined));
  if (contexts.length === 0) throw usageError('there is no context', 'to save one: raftctl context add --help');
  const all = new Array<Answer>(contexts.length);
  const waiting = contexts.entries();
  const work = async () => {
    for (const [at, context] of waiting) all[at] = await ask(context, questions[command], timing);
  };
  await Promise.all(Array.from({ length: clustersAtOnceMax }, work));
  return {
    data: { contexts: all.map(({ line, document }) => ({ ...line, result: document })) },
    text: () => tableOf(all, options),
    names: contexts.map(({ name }) => `context/${name}`),
    error: worstOf(all),
  };
}

async function ask(context: Context, question: Question, timing: Timing) {
  const suggest = (advice: string) =>
    withConnection(advice, [{ type: 'flag', flag: 'context', input: context.name }], context);
  const warnings: Warning[] = [];
  const connector = connectorOf(context, timing, (code, message) => warnings.push({ code, message }));
  let { kind } = context;
  let cluster: Assessment | undefined;
  let outcome: Verdict;
  try {
    const { kind: found, absence } = await connector.detect();
    if (absence !== undefined) throw absence;
    kind = found.name;
    const opened = await connector.open(found, {});
    const seen = await opened.observe({ isThorough: question.isThorough });
    const measured = timing.window ? await measure(opened.meter, seen, timing.window) : undefined;
    cluster = assess(measured ? withVitals(seen, measured) : seen, opened.advice);
    outcome = question.judge(cluster, suggest);
  } catch (thrown) {
    const error = toRaftctlError(thrown, { id: '', flags: {}, baseFlags: {} });
    outcome = { verdict: failures[error.exitCode] ?? 'error', summary: reasonOf(error, context), data: null, error };
  } finally {
    connector.close();
  }
  const { verdict, summary, data } = outcome;
  const error = outcome.error?.with({ hint: outcome.error.hint && suggest(outcome.error.hint) });
  const origin = cluster && originOf(cluster.seen);
  warnings.push(...(outcome.warnings ?? []));
  return {
    line: { context: context.name, kind: kind ?? null, verdict, summary },
    members: cluster?.seen.members,
    error,
    document: toEnvelope({ kind: question.kind, data, error, warnings, ...origin }, new Date()),
  };
}

/** A connector that no variable affects. */
export function connectorOf(
  context: Context,
  timing: Timing,
  warn: (code: WarningCode, message: string) => void,
): Connector {
  const { timeout, 'dial-timeout': dialTimeout, 'no-discover': noDiscover } = timing;
  return new Connector({
    only: context,
    flags: () => ({ timeout, 'dial-timeout': dialTimeout, 'no-discover': noDiscover, insecure: false }),
    isTyped: () => true,
    warn,
    withhold: (message) => warn('W_SECRET_WITHHELD', message),
  });
}

function summaryOf({ seen: { leader, members }, causes }: Assessment): string {
  const [first, ...more] = causes.filter(({ severity }) => severity !== 'note');
  if (first !== undefined) return more.length === 0 ? first.what : `1 of ${more.length + 1}: ${first.what}`;
  return leader === undefined ? 'no leader' : `${memberName(leader.id, members)} leads`;
}

/** A context may work with `--context` only because of a variable. */
function reasonOf({ code, message }: RaftctlError, { tls, tokenFile, user }: Context): string {
  const isAnonymous = code === 'E_PERMISSION' && (tls.cert ?? tokenFile ?? user) === undefined;
  return isAnonymous ? `the context has no credentials: ${message}` : message;
}

function worstOf(all: readonly Answer[]): RaftctlError | undefined {
  const failed = all.flatMap(({ line, error }) => (error === undefined ? [] : { ...line, error }));
  const worst = exitOrder.flatMap((code) => failed.filter(({ error }) => error.exitCode === code))[0] ?? failed[0];
  if (worst === undefined) return undefined;
  const { context, summary, error } = worst;
  const count = `${failed.length} of ${counted(all.length, 'context')} failed`;
  return new RaftctlError(error.code, `${count}; the worst is ${context}`, {
    facts: [summary],
    hint: `raftctl doctor --context ${shellWord(context)}`,
  });
}

const summaryCharsMin = 16;

/** Cuts the summaries to the width of the terminal, so that each cluster takes one line. */
function tableOf(all: readonly Answer[], { wide, ...options }: TableOptions & { readonly wide: boolean }) {
  const heads = ['CONTEXT', 'KIND', 'VERDICT', 'UP'];
  const rows = all.map(({ line: { context, kind, verdict }, members }) => {
    const up = members?.length ? `${members.filter(answers).length}/${members.length}` : '-';
    return [context, kind ?? '?', verdict, up];
  });
  const used = heads.map((head, at) => Math.max(head.length, ...rows.map((row) => row[at]?.length ?? 0)) + 2);
  const room = Math.max(summaryCharsMin, (options.width ?? usualWidth) - used.reduce((sum, one) => sum + one));
  const cut = (text: string) => (wide || text.length <= room ? text : `${text.slice(0, room - 1)}…`);
  const whole = all.map(({ line }, at) => [...(rows[at] ?? []), cut(escapeControl(line.summary))]);
  return renderTable([...heads, 'SUMMARY'], whole, options);
}
