import { RaftctlError } from '../../base/errors.js';
import type { Client, ClusterView, GetStateHashResponse } from '../../client/index.js';
import { hashPhaseNames } from '../command/wire-names.js';
import { assess } from '../findings/assess.js';
import { renderTable, type TableOptions } from '../terminal/table.js';
import { formatBytes, orUnknown } from '../terminal/units.js';

/** `data` of `cluster verify`. `ok` and the SHA-256 `hash` are null for a node that was not compared. */
export type VerifyData = ReturnType<typeof toVerifyData>;

type HashAnswer = GetStateHashResponse | RaftctlError;

/** Waits for the hash of each member. A node that is fenced or has lost entries would never reach the index. */
export async function collectHashes(client: Client, view: ClusterView, index: number, waitMs: number) {
  const deadlineMs = performance.now() + waitMs;
  const halted = assess(view).findings.filter(({ code }) => code === 'W_FENCED' || code === 'W_LOST_ENTRIES');
  const ask = async (id: number) => {
    const finding = halted.find(({ nodes }) => nodes?.includes(id));
    if (finding !== undefined) return new RaftctlError('E_UNHEALTHY', finding.what);
    const answer = client.awaitStateHash(id, index, deadlineMs);
    return answer.catch((thrown) => (thrown instanceof RaftctlError ? thrown : Promise.reject(thrown)));
  };
  const members = view.nodes.filter(({ member }) => member !== undefined);
  return new Map(await Promise.all(members.map(async ({ id }) => [id, await ask(id)] as const)));
}

/** Compares the state hashes at an index. The most common hash counts as correct, and the leader breaks a tie. */
export function toVerifyData(index: number, leader: number | undefined, answers: ReadonlyMap<number, HashAnswer>) {
  const nodes = [...answers].map(([id, answer]) =>
    answer instanceof RaftctlError || hashPhaseNames[answer.phase] !== 'done'
      ? { id, hash: null, skippedReason: whySkipped(index, answer), records: null, bytes: null }
      : { id, hash: answer.hash, skippedReason: null, records: answer.records, bytes: answer.bytes },
  );
  const count = (hash: string | null) => nodes.filter((node) => hash !== null && node.hash === hash).length;
  const [best] = nodes.toSorted(
    (a, b) => count(b.hash) - count(a.hash) || Number(b.id === leader) - Number(a.id === leader),
  );
  return { index, nodes: nodes.map((node) => ({ ...node, ok: node.hash === null ? null : node.hash === best?.hash })) };
}

function whySkipped(index: number, answer: HashAnswer): string {
  if (answer instanceof RaftctlError) return answer.message;
  const phase = hashPhaseNames[answer.phase];
  if (phase === 'waiting') return `has applied up to ${answer.appliedIndex}, not to ${index} yet`;
  if (phase === 'running') return `is still hashing: ${formatBytes(answer.bytes)} so far`;
  return answer.reason || 'has no hash for that index';
}

/** The error to exit with, unless all nodes have the same state. */
export function verifyError({ index, nodes }: VerifyData): RaftctlError | undefined {
  const idsWith = (ok: boolean | null) => nodes.filter((node) => node.ok === ok).map(({ id }) => id);
  const [same, different, skipped] = [idsWith(true), idsWith(false), idsWith(null)];
  const facts = nodes.map(({ id, hash, skippedReason }) => `node ${id}  ${hash ?? skippedReason}`);
  if (different.length > 0) {
    const message = `the state of node ${different} differs from that of node ${same} at index ${index}`;
    const hint =
      'keep a copy of the data directories; save a snapshot of both (raftctl snapshot save FILE --from ID) and compare them: raftctl snapshot diff FILE FILE';
    return new RaftctlError('E_DIVERGED', message, { facts, hint });
  }
  if (skipped.length === 0) return undefined;
  return new RaftctlError('E_PARTIAL', `${skipped.length} of ${nodes.length} nodes were not compared`, { facts });
}

/** The comparison as a table. */
export async function verifyText({ index, nodes }: VerifyData, options: TableOptions): Promise<string> {
  const rows = nodes.map(({ id, ok, records, bytes, hash, skippedReason }) => {
    const state = ok === null ? 'skipped' : ok ? 'same' : 'DIFFERS';
    return [String(id), state, orUnknown(records), orUnknown(bytes, formatBytes), hash ?? skippedReason];
  });
  const title = `index ${index}   ${nodes.filter(({ ok }) => ok).length} of ${nodes.length} nodes have the same state`;
  return `${title}\n\n${await renderTable(['ID', 'STATE', 'KEYS', 'SIZE', 'SHA256'], rows, options)}`;
}
