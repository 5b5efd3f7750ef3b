import { RaftctlError } from '../../base/errors.js';
import { orUnknown } from '../../base/units.js';
import { formatBytes } from '../../base/words.js';
import type { ClusterView, NodeView } from '../../client/index.js';
import { hashPhaseNames } from '../../client/wire-names.js';
import type { Adapter, StateHash } from '../../clusters/adapter.js';
import { assessNodes } from '../../clusters/raftctl/diagnosis/advice.js';
import { renderTable, type TableOptions } from '../terminal/table.js';

/** `data` of `cluster verify`. `ok` and `hash` are null for a node that was not compared. */
export type VerifyData = ReturnType<typeof toVerifyData>;

type HashAnswer = StateHash | RaftctlError;

/** A member with one of these findings would never reach the index. */
const haltedCodes = ['W_FENCED', 'W_LOST_ENTRIES', 'W_WIPED', 'W_FORMAT'];

/** Waits for the hash of each member. @throws RaftctlError E_PERMISSION if all fail, and one denies access */
export async function collectHashes(
  client: Pick<Adapter, 'awaitStateHash'>,
  view: ClusterView,
  index: number,
  waitMs: number,
) {
  const deadlineMs = performance.now() + waitMs;
  const halted = assessNodes(view).findings.filter(({ code }) => haltedCodes.includes(code));
  const ask = async ({ id, isRunning, error }: NodeView) => {
    if (!isRunning && error) return error;
    const finding = halted.find(({ nodes }) => nodes?.includes(id));
    if (finding !== undefined) return new RaftctlError('E_UNHEALTHY', finding.what);
    const answer = client.awaitStateHash(id, index, deadlineMs);
    return answer.catch((thrown) => (thrown instanceof RaftctlError ? thrown : Promise.reject(thrown)));
  };
  const members = view.nodes.filter(({ member }) => member !== undefined);
  const answers = await Promise.all(members.map(async (node) => [node.id, await ask(node)] as const));
  const errors = answers.flatMap(([, answer]) => (answer instanceof RaftctlError ? answer : []));
  const denial = errors.find(({ code }) => code === 'E_PERMISSION');
  if (denial !== undefined && errors.length === answers.length) throw denial;
  return new Map(answers);
}

/** Compares the state hashes at an index. The most common hash counts as correct, and the leader breaks a tie. */
export function toVerifyData(
  index: number,
  leader: number | undefined,
  answers: ReadonlyMap<number, HashAnswer>,
  unit = 'index',
) {
  const starts = [...answers.values()].flatMap((answer) => ('compactedTo' in answer ? answer.compactedTo : []));
  const sharing = (start: number) => starts.filter((other) => other === start).length;
  const [usualStart] = starts.toSorted((a, b) => sharing(b) - sharing(a));
  const nodes = [...answers].map(([id, answer]) => {
    const skipped = (skippedReason: string) => ({ id, hash: null, skippedReason, records: null, bytes: null });
    if (answer instanceof RaftctlError) return skipped(answer.message);
    if (hashPhaseNames[answer.phase] !== 'done') return skipped(whySkipped(index, answer));
    const { hash, records = null, bytes = null, compactedTo = usualStart } = answer;
    if (compactedTo !== usualStart) return skipped('was compacted to another revision; try again');
    return { id, hash, skippedReason: null, records, bytes };
  });
  const count = (hash: string | null) => nodes.filter((node) => hash !== null && node.hash === hash).length;
  const [best] = nodes.toSorted(
    (a, b) => count(b.hash) - count(a.hash) || Number(b.id === leader) - Number(a.id === leader),
  );
  return {
    index,
    unit,
    nodes: nodes.map((node) => ({ ...node, ok: node.hash === null ? null : node.hash === best?.hash })),
  };
}

function whySkipped(index: number, answer: StateHash): string {
  const phase = hashPhaseNames[answer.phase];
  if (phase === 'waiting') return `has applied up to ${answer.appliedIndex}, not to ${index} yet`;
  if (phase === 'running') return `is still hashing: ${orUnknown(answer.bytes, formatBytes)} so far`;
  return answer.reason || 'has no hash for that index';
}

/** Whether the states consist of records that `snapshot diff` can compare. */
const hasRecords = (nodes: VerifyData['nodes']) => nodes.some(({ records }) => records !== null);

/** The error to exit with, unless all nodes have the same state. */
export function verifyError({ index, unit, nodes }: VerifyData): RaftctlError | undefined {
  const idsWith = (ok: boolean | null) => nodes.filter((node) => node.ok === ok).map(({ id }) => id);
  const [same, different, skipped] = [idsWith(true), idsWith(false), idsWith(null)];
  const facts = nodes.map(({ id, hash, skippedReason }) => `node ${id}  ${hash ?? skippedReason}`);
  if (different.length > 0) {
    const message = `the state of node ${different} differs from that of node ${same} at ${unit} ${index}`;
    const next = hasRecords(nodes)
      ? 'save a snapshot of both (raftctl snapshot save FILE --from ID) and compare them: raftctl snapshot diff FILE FILE'
      : 'if a majority agrees, replace the others (raftctl member replace --help), and verify again';
    const hint = `keep a copy of the data directories; ${next}`;
    return new RaftctlError('E_DIVERGED', message, { facts, hint });
  }
  if (skipped.length === 0) return undefined;
  return new RaftctlError('E_PARTIAL', `${skipped.length} of ${nodes.length} nodes were not compared`, { facts });
}

/** The comparison as a table. It shows only the start of a SHA-256. */
export async function verifyText({ index, unit, nodes }: VerifyData, options: TableOptions): Promise<string> {
  const rows = nodes.map(({ id, ok, records, bytes, hash, skippedReason }) => {
    const state = ok === null ? 'skipped' : ok ? 'same' : 'DIFFERS';
    const sizes = hasRecords(nodes) ? [orUnknown(records), orUnknown(bytes, formatBytes)] : [];
    return [String(id), state, ...sizes, hash === null ? skippedReason : hasRecords(nodes) ? hash.slice(0, 16) : hash];
  });
  const title = `${unit} ${index}   ${nodes.filter(({ ok }) => ok).length} of ${nodes.length} nodes have the same state`;
  const heads = hasRecords(nodes) ? ['RECORDS', 'SIZE', 'SHA256'] : ['HASH'];
  return `${title}\n\n${await renderTable(['ID', 'STATE', ...heads], rows, options)}`;
}
