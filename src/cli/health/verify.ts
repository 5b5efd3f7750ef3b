import { RaftctlError } from '../../base/errors.js';
import { orUnknown } from '../../base/units.js';
import { formatBytes } from '../../base/words.js';
import { exactNumber, type Hashing } from '../../clusters/upkeep.js';
import { membersOf } from '../../diagnosis/members.js';
import type { Member, MemberId, Observation } from '../../model/observation.js';
import { renderTable, type TableOptions } from '../../output/table.js';

/** `data` of `cluster verify`. `ok` and `hash` are null for a node that was not compared. */
export type VerifyData = ReturnType<typeof toVerifyData>;

type HashAnswer = Awaited<ReturnType<Hashing['hashOf']>> | RaftctlError;

/** A member with one of these findings would never reach the index. */
const haltedCodes = ['W_FENCED', 'W_LOST_ENTRIES', 'W_WIPED', 'W_FORMAT'];

/** Waits for the hash of each member. @throws RaftctlError E_PERMISSION if all fail, and one denies access */
export async function collectHashes(hashing: Pick<Hashing, 'hashOf'>, seen: Observation, waitMs: number) {
  const deadlineMs = performance.now() + waitMs;
  const halted = seen.findings.filter(({ code }) => haltedCodes.includes(code));
  const ask = async ({ id, liveness, error }: Member): Promise<HashAnswer> => {
    const finding = halted.find(({ nodes }) => nodes?.includes(id));
    if (liveness !== 'live' && error) return error;
    if (finding !== undefined) return new RaftctlError('E_UNHEALTHY', finding.what);
    const answer = hashing.hashOf(id, deadlineMs);
    return answer.catch((thrown) => (thrown instanceof RaftctlError ? thrown : Promise.reject(thrown)));
  };
  const answers = await Promise.all(membersOf(seen).map(async (member) => [member.id, await ask(member)] as const));
  const errors = answers.flatMap(([, answer]) => (answer instanceof RaftctlError ? answer : []));
  const denial = errors.find(({ code }) => code === 'E_PERMISSION');
  if (denial !== undefined && errors.length === answers.length) throw denial;
  return new Map(answers);
}

/**
 * Compares the state hashes. The most common hash counts as correct. In a tie the leader's does, unless it lacks writes.
 */
export function toVerifyData(
  { point, unit }: Pick<Hashing, 'point' | 'unit'>,
  leader: MemberId | undefined,
  answers: ReadonlyMap<MemberId, HashAnswer>,
) {
  const starts = [...answers.values()].flatMap((answer) => ('compactedTo' in answer ? answer.compactedTo : []));
  const sharing = (start: bigint | undefined) => starts.filter((other) => other === start).length;
  const [usualStart] = starts.toSorted((a, b) => sharing(b) - sharing(a));
  const nodes = [...answers].map(([id, answer]) => {
    const skipped = (skippedReason: string) => ({ id, hash: null, skippedReason, records: null, bytes: null });
    if (answer instanceof RaftctlError) return skipped(answer.message);
    if ('skipped' in answer) return skipped(answer.skipped);
    const { hash, records = null, bytes = null, compactedTo = usualStart } = answer;
    if (compactedTo !== usualStart) return skipped('was compacted to another revision; try again');
    return { id, hash, skippedReason: null, records, bytes };
  });
  const count = (hash: string | null) => nodes.filter((node) => hash !== null && node.hash === hash).length;
  const short = [...answers].flatMap(([id, answer]) => ('lacksWrites' in answer ? id : []));
  const trust = (id: MemberId) => (short.includes(id) ? -1 : Number(id === leader));
  const [best] = nodes.toSorted((a, b) => count(b.hash) - count(a.hash) || trust(b.id) - trust(a.id));
  return {
    index: exactNumber(point),
    unit,
    nodes: nodes.map((node) => ({ ...node, ok: node.hash === null ? null : node.hash === best?.hash })),
  };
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
