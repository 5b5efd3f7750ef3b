import { RaftctlError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import { orUnknown } from '../../base/units.js';
import { formatBytes } from '../../base/words.js';
import type { ClusterView, NodeView } from '../../client/index.js';
import type { Adapter, Databases } from '../../clusters/adapter.js';
import { escapeControl } from '../terminal/style.js';
import { fitMessage, renderTable, type TableOptions } from '../terminal/table.js';

/** A member has room if the largest request fits. By default that has 1.5 MiB. */
const roomBytesMin = 2 * 1024 * 1024;

/** A step of `cluster maintain`. Each is safe to repeat, and to stop after. */
type Step =
  | { readonly action: 'compact'; readonly revision: number }
  | { readonly action: 'defragment'; readonly id: number; readonly name: string; readonly handsOver: boolean }
  | { readonly action: 'clear-alarm' };

interface MaintenancePlan {
  readonly steps: readonly Step[];
  readonly warnings: readonly string[];
  /** Why the plan needs `--force`. */
  readonly refusal: RaftctlError | undefined;
}

/** Plans the steps, with the leader last. @param revision compact up to this one, unless it is the first or less */
export function planMaintenance(view: ClusterView, revision: number, isFull: boolean): MaintenancePlan {
  const { voters } = view.confState;
  const serving = view.nodes.filter((node) => whySkipped(view, node) === undefined);
  const outgoing = serving.length > 1 ? view.ledBy?.id : undefined;
  const rewrites = serving
    .map(({ id, name }) => ({ action: 'defragment', id, name, handsOver: id === outgoing }) as const)
    .sort((a, b) => Number(a.handsOver) - Number(b.handsOver));
  const steps: Step[] = [
    ...(revision > 1 ? [{ action: 'compact', revision } as const] : []),
    ...rewrites,
    ...(isFull ? [{ action: 'clear-alarm' } as const] : []),
  ];
  const warnings = view.nodes
    .filter((node) => !serving.includes(node))
    .map((node) => `${node.name} is skipped: ${whySkipped(view, node)}`);
  if (serving.length > majority(voters.length)) return { steps, warnings, refusal: undefined };
  warnings.push('the quorum needs every voter that answers, so requests may wait while one is defragmented');
  // A full cluster takes no writes anyway, and one of one or two voters will never have a better moment.
  if (isFull || serving.length === voters.length) return { steps, warnings, refusal: undefined };
  const refusal = new RaftctlError('E_REFUSED', `only ${serving.length} of ${voters.length} voters are available`, {
    hint: 'add --force, or repair the cluster first: raftctl doctor',
  });
  return { steps, warnings, refusal };
}

function whySkipped({ confState }: ClusterView, { id, status, error }: NodeView): string | undefined {
  if (status === undefined) return error?.code === 'E_PERMISSION' ? error.message : 'it does not answer';
  if (status.leader === 0) return 'it has no leader';
  if (status.applyStalled) return 'it serves no linearizable reads';
  return confState.voters.includes(id) ? undefined : 'a learner cannot be defragmented';
}

/** The inputs of a run. `timeoutMs` applies to each call. */
interface Run {
  readonly cluster: Pick<Adapter, 'view' | 'transferLeader'>;
  readonly databases: Databases;
  readonly timeoutMs: number;
  readonly progress: (line: string) => void;
}

/** Runs the steps. All members of the plan must serve reads before and after each. @throws RaftctlError */
export async function runMaintenance(steps: readonly Step[], run: Run): Promise<void> {
  const ids = steps.flatMap((step) => (step.action === 'defragment' ? step.id : []));
  const allServe = async () => {
    for (const id of ids) await run.databases.awaitServing(id, run.timeoutMs);
  };
  await allServe();
  for (const [at, step] of steps.entries()) {
    run.progress(`step ${at + 1} of ${steps.length}: ${escapeControl(stepText(step))}`);
    try {
      await runStep(step, ids, run);
      await allServe();
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
      const facts = [...thrown.facts, `stopped at step ${at + 1} of ${steps.length}; it is safe to run this again`];
      throw thrown.with({ facts, changed: at > 0 ? 'yes' : 'unknown' });
    }
  }
}

async function runStep(step: Step, ids: readonly number[], { cluster, databases, timeoutMs }: Run): Promise<void> {
  if (step.action === 'compact') {
    for (const id of ids) await databases.compact(id, step.revision, timeoutMs);
    return;
  }
  const view = await cluster.view();
  if (step.action === 'clear-alarm') {
    requireRoom(view);
    return databases.clearSpaceAlarms();
  }
  // The leader may have changed since the plan. The member that was done first need not hand over again.
  const successor = ids.find((id) => id !== step.id);
  if (view.ledBy?.id === step.id && successor !== undefined) await cluster.transferLeader(successor);
  await databases.defragment(step.id, timeoutMs);
}

/** One full member would raise the alarm again. A member without an address has never started, and has no data. */
function requireRoom({ nodes, confState }: ClusterView): void {
  const stays = (reason: string, hint: string) => new RaftctlError('E_NO_SPACE', `NOSPACE stays: ${reason}`, { hint });
  for (const { id, name, database, isRunning } of nodes.filter(({ address }) => address !== '')) {
    if (database === undefined) {
      const hint = isRunning
        ? 'it runs: add a URL that reaches it to the endpoints'
        : `start it, or remove it: raftctl member remove ${name}`;
      throw stays(`${name} does not answer, and may be full`, hint);
    }
    const { bytes, quotaBytes } = database;
    if (!quotaBytes || bytes + Math.min(roomBytesMin, quotaBytes / 2) <= quotaBytes) continue;
    throw stays(
      `${name} still uses ${formatBytes(bytes)} of ${formatBytes(quotaBytes)}`,
      confState.voters.includes(id)
        ? 'delete keys, keep fewer revisions, or restart each member with a larger --quota-backend-bytes'
        : `only a voter can be defragmented: raftctl member promote ${name}`,
    );
  }
}

function stepText(step: Step): string {
  if (step.action === 'compact') return `compact: delete the history before revision ${step.revision}`;
  if (step.action === 'clear-alarm') return 'clear NOSPACE, if every member has room';
  return `defragment ${step.name}${step.handsOver ? ', the leader, after it has handed over' : ''}`;
}

/** The steps and the warnings. */
export function maintenanceText({ steps, warnings }: MaintenancePlan): string {
  const lines = steps.map((step, at) => `  ${at + 1}  ${escapeControl(stepText(step))}`);
  return [...lines, ...warnings.map((warning) => fitMessage(`warning: ${escapeControl(warning)}`, 9))].join('\n');
}

/** The database sizes before and after a run. Null if unknown. */
export function toSizes(before: ClusterView, after?: ClusterView) {
  return before.nodes.map(({ id, name, database }) => ({
    id,
    name,
    beforeBytes: database?.bytes ?? null,
    afterBytes: after?.nodes.find((node) => node.id === id)?.database?.bytes ?? null,
    quotaBytes: database?.quotaBytes ?? null,
  }));
}

/** The sizes as a table. */
export function sizesText(sizes: ReturnType<typeof toSizes>, options: TableOptions): Promise<string> {
  const rows = sizes.map(({ name, beforeBytes, afterBytes, quotaBytes }) => [
    name,
    ...[beforeBytes, afterBytes, quotaBytes].map((bytes) => orUnknown(bytes, formatBytes)),
  ]);
  return renderTable(['NAME', 'BEFORE', 'AFTER', 'QUOTA'], rows, options);
}
