import { messageOf } from '../../src/base/errors.js';
import type { Contender } from './contender.js';
import type { Profiles } from './profiles.js';
import type { Row } from './rows.js';
import type { RowResult, Side } from './table.js';

interface Match {
  readonly ours: Contender;
  readonly theirs: Contender;
  readonly rounds: number;
  readonly profiles: Profiles | undefined;
}

/** Measures the rows of one section. Both clusters load their keys at the same time, and then warm up in turn. */
export async function* measureSection(rows: readonly Row[], match: Match): AsyncGenerator<RowResult> {
  const contenders = rows.some((row) => hasCounterpart(row, match)) ? [match.ours, match.theirs] : [match.ours];
  // After a failure here, the first turn tries again, and reports it.
  await Promise.all(contenders.map((contender) => contender.start().catch(() => contender.stop())));
  for (const contender of contenders) await warmUp(contender).catch(() => contender.stop());
  for (const row of rows) yield await measureRow(row, match);
}

function hasCounterpart(row: Row, { theirs }: Match): boolean {
  return !row.oursOnly || theirs.options.build !== undefined;
}

async function warmUp(contender: Contender): Promise<void> {
  await contender.settle();
  await contender.ask({ job: 'warm up' });
}

async function measureRow(row: Row, match: Match): Promise<RowResult> {
  const ours: Side = { samples: [] };
  const theirs: Side | undefined = hasCounterpart(row, match) ? { samples: [] } : undefined;
  const turns = [
    { side: ours, contender: match.ours, profiles: match.profiles },
    { side: theirs, contender: match.theirs, profiles: undefined },
  ];
  for (let round = 1; round <= match.rounds; round++, turns.reverse()) {
    for (const { side, contender, profiles } of turns) {
      if (side === undefined || side.failure !== undefined) continue;
      try {
        if (!contender.isRunning) await contender.start().then(() => warmUp(contender));
        const turn = () => row.measure(contender);
        if (row.warmsUp && round === 1) await turn();
        const { figure, failedCalls } = await (profiles?.during(contender, `${row.name} round ${round}`, turn) ??
          turn());
        side.samples.push({ figure, failedCalls });
      } catch (thrown) {
        side.failure = messageOf(thrown).trim();
        // Calls may still be running, and nodes may be down. The next turn restarts the cluster.
        await contender.stop();
      }
    }
  }
  return { name: row.name, unit: row.unit, inMean: row.inMean, ours, theirs };
}
