import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../src/client/index.js';
import { findLeader } from '../../src/client/leadership.js';
import { triggerSnapshot } from '../../src/client/snapshot.js';
import { readOptions, runCommand, text, wholeNumber, wholeNumbers } from '../../test/command-line/options.js';
import { fillKeys } from '../clusters/fill.js';
import type { MeasuredNode } from '../clusters/measured-cluster.js';
import { type RaftctlCluster, startCluster } from '../clusters/raftctl-cluster.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { median } from '../figures/median.js';
import { MemoryWatch } from '../figures/memory-watch.js';
import { memoryOf, processorMs } from '../figures/process-usage.js';
import { writeResults } from '../figures/write-results.js';
import { SteadyWriters } from '../generator/steady-writers.js';
import { carryOut } from '../membership/changes.js';

const USAGE = `npm run bench -- snapshot [--sizes 64,256,1024] [--value-size 16] [--writers 4,16] [--rounds 5]
                             [--dir DIR] [--port BASE] [--out FILE]

A member that has worked, and stood still, comes back to a cluster whose log has been compacted: it must take the whole state (--sizes, in MiB; values of
--value-size KiB) as a snapshot, while clients write. Measured from when it goes on until it has applied all that the leader had then: the rate, what
both sides spent on it in memory and processor time, and the writes beside it against those just before; medians of the rounds, and the longest gap of
all. Who has just become a member waits first until a snapshot that names it is taken: that takes as long as the column "taken" says.
`;

const KIB = 1024;
const MIB = 1024 ** 2;
const learner = 4;
const joining = { name: 'a fourth node joins', voters: [1, 2, 3], learners: [learner], killed: [] };
const undisturbedMs = 5000;
const lookMs = 100;
/** The writes that the member misses while it is paused. */
const missedMiB = 64;

/** One installation. */
interface Figures {
  /** The time that the leader took to write the snapshot. */
  readonly takenMs: number;
  readonly installMs: number;
  readonly sender: Side;
  readonly receiver: Side;
  readonly writesBefore: number;
  readonly writesMeanwhile: number;
  readonly longestGapMs: number;
}

interface Side {
  /** The peak growth of private memory. */
  readonly moreMiB: number;
  /** CPU time per MiB of state, including concurrent writes. */
  readonly msPerMiB: number;
}

interface Measured {
  readonly stateMiB: number;
  readonly writers: number;
  readonly rounds: readonly Figures[];
}

await runCommand(async () => {
  const options = { sizes: text, 'value-size': text, writers: text, rounds: text, dir: text, port: text, out: text };
  const values = readOptions(USAGE, options);
  const sizes = wholeNumbers('sizes', values.sizes ?? '64,256,1024', 1);
  const valueBytes = wholeNumber('value-size', values['value-size'] ?? '16', 1, 1000) * KIB;
  const writers = wholeNumbers('writers', values.writers ?? '4,16', 1);
  const rounds = wholeNumber('rounds', values.rounds ?? '5', 1);
  const portBase = wholeNumber('port', values.port ?? '7900', 1024, 65_000);
  const measured: Measured[] = [];
  for (const stateMiB of sizes) {
    const cluster = await startCluster({ nodes: 4, voters: 3, portBase, dir: values.dir });
    try {
      const installation = await prepare(cluster, stateMiB, valueBytes);
      const all = writers.map((count) => ({ stateMiB, writers: count, rounds: [] as Figures[] }));
      for (let round = 1; round <= rounds; round++) {
        for (const one of all) one.rounds.push(await installation(one.writers));
        process.stderr.write(`${stateMiB} MiB, round ${round} of ${rounds}\n`);
      }
      measured.push(...all);
    } finally {
      await cluster.stop();
    }
  }
  const titles = [
    ...['state, MiB', 'writers', 'taken s', 'installed s', 'MiB/s', 'sender +MiB', 'receiver +MiB', 'ms a MiB'],
    ...['writes/s', 'before', 'share', 'gap ms'],
  ];
  process.stdout.write(markdownTable(titles, measured.map(rowOf)));
  writeResults(values.out, { valueBytes, measured });
});

function rowOf({ stateMiB, writers, rounds }: Measured): readonly string[] {
  const middle = (pick: (figures: Figures) => number) => median(rounds.map(pick));
  return [
    ...[short(stateMiB), String(writers)],
    ...[middle(({ takenMs }) => takenMs / 1000), middle(({ installMs }) => installMs / 1000)].map(short),
    short(middle(({ installMs }) => (stateMiB * 1000) / installMs)),
    ...[middle(({ sender }) => sender.moreMiB), middle(({ receiver }) => receiver.moreMiB)].map(short),
    `${short(middle(({ sender }) => sender.msPerMiB))}/${short(middle(({ receiver }) => receiver.msPerMiB))}`,
    ...[middle(({ writesMeanwhile }) => writesMeanwhile), middle(({ writesBefore }) => writesBefore)].map(short),
    middle(({ writesMeanwhile, writesBefore }) => writesMeanwhile / writesBefore).toFixed(2),
    short(Math.max(...rounds.map(({ longestGapMs }) => longestGapMs))),
  ];
}

/** Fills a cluster. @returns a function that makes the learner lag and then install a snapshot under write load */
async function prepare(
  cluster: RaftctlCluster,
  stateMiB: number,
  valueBytes: number,
): Promise<(writers: number) => Promise<Figures>> {
  const { adapter } = cluster;
  const fill = (mib: number) => fillKeys(adapter, Math.ceil((mib * MIB) / valueBytes), valueBytes);
  await carryOut(adapter, cluster, joining);
  const away = nodeAt(cluster, cluster.addressOf(learner));
  await fill(stateMiB);

  return async (count) => {
    await cluster.untilCaughtUp(learner);
    const { leader, status } = await findLeader(adapter.context);
    process.kill(away.processId, 'SIGSTOP');
    await fill(Math.min(stateMiB, missedMiB));
    await untilMissed(adapter);
    const beganTakingMs = performance.now();
    const { logFirst } = await triggerSnapshot(adapter.context, leader.id, 0);
    const takenMs = performance.now() - beganTakingMs;
    if (logFirst <= (status.log?.last ?? 0) + 1) throw new Error('the log still has what the learner needs');
    const writers = new SteadyWriters(cluster.endpoints.slice(0, 3), count);
    await writers.acknowledge(500);
    const before = await writers.during(() => pause(undisturbedMs));

    const sender = nodeAt(cluster, await cluster.leader());
    const senderSpending = spending(sender);
    const receiverSpending = spending(away);
    const memory = new MemoryWatch([sender, away]);
    const beganMs = performance.now();
    process.kill(away.processId, 'SIGCONT');
    const meanwhile = await writers.during(() => cluster.untilCaughtUp(learner));
    const installMs = performance.now() - beganMs;
    memory.stop();
    const figures = {
      ...{ takenMs, installMs },
      ...{ sender: senderSpending(memory, stateMiB), receiver: receiverSpending(memory, stateMiB) },
      ...{ writesBefore: before.perSecond, writesMeanwhile: meanwhile.perSecond },
      longestGapMs: meanwhile.longestGapMs,
    };
    await writers.stop();
    return figures;
  };
}

/** The leader does not compact entries that a connected node needs. */
async function untilMissed(adapter: Client): Promise<void> {
  const isConnected = async () => {
    const { status } = await findLeader(adapter.context);
    return status.links.some(({ id, connected }) => id === learner && connected);
  };
  while (await isConnected()) await pause(lookMs);
}

function nodeAt(cluster: RaftctlCluster, address: string): MeasuredNode {
  const node = cluster.nodes().find((one) => one.address === address);
  if (node === undefined) throw new Error(`no node runs at ${address}`);
  return node;
}

/** Starts measuring a node's resource use. @returns a function that stops and reports it */
function spending({ address, processId }: MeasuredNode): (memory: MemoryWatch, stateMiB: number) => Side {
  const { ownBytes } = memoryOf(processId);
  const spentMs = processorMs(processId);
  return (memory, stateMiB) => ({
    moreMiB: (memory.mostOf(address).ownBytes - ownBytes) / MIB,
    msPerMiB: (processorMs(processId) - spentMs) / stateMiB,
  });
}
