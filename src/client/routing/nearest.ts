import { RaftctlError } from '../../base/errors.js';
import { Role } from '../../gen/raftctl/v1/cluster.js';
import type { ClientContext } from './context.js';
import type { Directory, NearestNode } from './directory.js';
import { silenceMs } from './lookout.js';
import { isUnavailable } from './no-leader.js';
import { type Answer, answersOf, electionPollMs, newestFirst, type Probe, sharedSurvey, survey } from './survey.js';

/** While reads go on, the choice of the node is reviewed in the background at this interval. */
const reviewMs = 5000;
/** An older choice is not used, because the node may have left the cluster long ago. */
const expiryMs = 30_000;
/** Another node is nearer only if it saves half of the round trip and this much. A move can show older data. */
const gainMinMs = 2;
/** How long the slowest download is remembered. */
const downloadMemoryMs = 30_000;
/** 1 Mbit/s. A read that is slower than this has waited for something else, such as a pause of the client. */
const downloadBytesPerMsMin = 125;

/** A read that any node can serve. */
interface LocalRead<Result> {
  readonly deadlineMs: number;
  /** Throws if the endpoints belong to two clusters. */
  readonly check: () => Promise<void>;
  readonly send: (address: string) => Promise<Result>;
  /** The error if no node answers. */
  readonly explain: (probes: readonly Probe[]) => RaftctlError;
}

/**
 * Reads from the nearest node: the first member that answered a survey. If that node fails or is silent, the next
 * nearest one gets the read too. The node that serves the read first is remembered.
 */
export async function readNearest<Result>(context: ClientContext, read: LocalRead<Result>): Promise<Result> {
  const { directory } = context;
  let node = remembered(context) ?? (await choose(context, read));
  await read.check();
  // The cluster may have been recovered without this node.
  if (node.incarnation < directory.incarnation) node = await choose(context, read, node);
  const first = readFrom(context, read, node);
  let answer = first;
  if (!(await succeeds(first, node, patienceMsOf(directory, read)))) {
    const second = find(context, read, node.address).then((next) => readFrom(context, read, next));
    answer = Promise.any([first, second]).catch(() => first);
    const winner = await answer.catch(() => undefined);
    if (directory.nearest === node) directory.nearest = winner?.by;
  }
  const { result, downloadMs } = await answer;
  if (downloadMs > recentDownloadMs(directory)) directory.slowestRead = { downloadMs, endedMs: performance.now() };
  return result;
}

/** Finds a node and remembers it, unless a concurrent read has chosen one. */
async function choose(context: ClientContext, read: LocalRead<unknown>, outdated?: NearestNode): Promise<NearestNode> {
  const { directory } = context;
  if (directory.nearest === outdated) directory.nearest = undefined;
  const found = await find(context, read);
  directory.nearest ??= found;
  return directory.nearest;
}

/** `downloadMs` is the time of the read, but at most the time that the received bytes need at the lowest rate. */
async function readFrom<Result>(context: ClientContext, read: LocalRead<Result>, by: NearestNode) {
  const connection = context.connect(by.address);
  const [startMs, bytesBefore] = [performance.now(), connection.receivedBytes];
  const result = await read.send(by.address);
  by.answeredMs = performance.now();
  const explainedMs = (connection.receivedBytes - bytesBefore) / downloadBytesPerMsMin;
  return { result, by, downloadMs: Math.min(by.answeredMs - startMs, explainedMs) };
}

/**
 * How long a node may be silent. A large response on a slow line looks like silence, and a second copy would slow the
 * line further. So a node gets twice the time of a recent download, but at most half of the call's remaining time.
 */
function patienceMsOf(directory: Directory, { deadlineMs }: LocalRead<unknown>): number {
  return Math.max(silenceMs, Math.min(2 * recentDownloadMs(directory), (deadlineMs - performance.now()) / 2));
}

function recentDownloadMs({ slowestRead }: Directory): number {
  return performance.now() - slowestRead.endedMs < downloadMemoryMs ? slowestRead.downloadMs : 0;
}

/** Resolves to false if the node is unavailable or silent. Rejects if another node would refuse the read too. */
function succeeds(read: Promise<unknown>, node: NearestNode, patienceMs: number): Promise<boolean> {
  let timer: NodeJS.Timeout;
  return new Promise<boolean>((resolve, reject) => {
    const check = () => {
      const leftMs = node.answeredMs + patienceMs - performance.now();
      if (leftMs > 0) timer = setTimeout(check, leftMs);
      else resolve(false);
    };
    timer = setTimeout(check, patienceMs);
    read.then(
      () => resolve(true),
      (thrown) => (thrown instanceof RaftctlError && isNodeFault(thrown) ? resolve(false) : reject(thrown)),
    );
  }).finally(() => clearTimeout(timer));
}

/** The remembered node may have been stopped or wiped since. */
function isNodeFault(error: RaftctlError): boolean {
  return isUnavailable(error) || error.code === 'E_STOPPED' || error.code === 'E_NOT_BOOTSTRAPPED';
}

function remembered({ directory, root }: ClientContext): NearestNode | undefined {
  const node = directory.nearest;
  if (node === undefined) return undefined;
  const ageMs = performance.now() - node.reviewedMs;
  if (ageMs > expiryMs) directory.nearest = undefined;
  else if (ageMs > reviewMs) void review(root, node);
  return directory.nearest;
}

async function find(context: ClientContext, read: LocalRead<unknown>, avoided?: string): Promise<NearestNode> {
  const isOther = ({ address }: Answer) => address !== avoided;
  const usableIn = (probes: readonly Probe[]) => answersOf(probes).filter(isOther).filter(isInService);
  // A local read must also work without any leader, so most of its time is kept for the read itself.
  const nowMs = performance.now();
  const impatientMs = nowMs + Math.min(silenceMs, (read.deadlineMs - nowMs) / 2 - 2 * electionPollMs);
  const isEnough = (probes: readonly Probe[]) =>
    usableIn(probes).some((answer) => hasLeader(answer) || performance.now() > impatientMs);
  const probes = await sharedSurvey(context, read.deadlineMs, `nearest except ${avoided}`, isEnough);
  const found = usableIn(probes).find(hasLeader) ?? usableIn(probes)[0] ?? newestFirst(probes).find(isOther);
  if (found === undefined) throw read.explain(probes);
  return chosen(found);
}

/** Moves to a much nearer node. Also leaves a node that is out of service, or is not current while others are. */
async function review(context: ClientContext, node: NearestNode): Promise<void> {
  node.reviewedMs = performance.now();
  const answers = answersOf(await survey(context, context.dialDeadline()));
  const members = answers.filter(isInService);
  const current = members.filter((member) => hasLeader(member) && !isFarBehind(member, answers));
  const candidates = (current.length > 0 ? current : members).sort((a, b) => a.rttMs - b.rttMs);
  const [best] = candidates;
  if (best === undefined || context.directory.nearest !== node) return;
  const rttMs = candidates.find(({ address }) => address === node.address)?.rttMs ?? Infinity;
  if (best.rttMs < rttMs / 2 - gainMinMs) context.directory.nearest = chosen(best);
}

/** A joining node has no data yet. A removed or fenced one gets no more, and a drained one is about to stop. */
function isInService({ status }: Answer): boolean {
  return status.clusterId !== '' && status.role !== Role.NONE && status.lost === undefined && !status.drained;
}

/** A node without a leader may be cut off, or may have been removed while it was down. */
function hasLeader({ status }: Answer): boolean {
  return status.leader !== 0;
}

/** A node may hear heartbeats, and still get or apply no entries. A new leader knows no `match` yet. */
function isFarBehind({ status }: Answer, answers: readonly Answer[]): boolean {
  const trackers = answers.flatMap((answer) => answer.status.progress).filter(({ id }) => id === status.id);
  return status.applyStalled === true || trackers.some(({ farBehind, match }) => farBehind && match !== undefined);
}

function chosen(answer: Answer): NearestNode {
  const { id, incarnation } = answer.status;
  const nowMs = performance.now();
  return {
    id,
    address: answer.address,
    incarnation,
    hadLeader: hasLeader(answer),
    reviewedMs: nowMs,
    answeredMs: nowMs,
  };
}
