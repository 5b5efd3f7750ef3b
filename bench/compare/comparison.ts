import { markdownTable, short } from '../figures/markdown-table.js';
import { median, medianError } from '../figures/median.js';
import type { LoadOrder } from '../generator/orders.js';
import type { LoadFigures } from './measure-load.js';

/** One load that is put on both systems. */
export type Load = Pick<LoadOrder, 'kind' | 'valueBytes' | 'inFlight'>;

/** This build and its opponent: etcd or another build. */
export type Contender = 'raftctl' | 'etcd' | 'other';

/** The result of one system under one load in one round. */
export interface Run {
  readonly contender: Contender;
  readonly round: number;
  readonly load: Load;
  readonly figures: LoadFigures;
}

/** The ratio between the two systems over all rounds. */
export interface Ratio {
  readonly median: number;
  /** The standard error of the median; undefined after a single round. */
  readonly error: number | undefined;
  readonly lowest: number;
  readonly highest: number;
}

/** The ratios of the rounds that measured both systems; undefined without such rounds. */
export function ratioOf(runs: readonly Run[], pick: (figures: LoadFigures) => number): Ratio | undefined {
  const ratios = runs
    .filter(({ contender }) => contender === 'raftctl')
    .flatMap((ours) => {
      const theirs = runs.find(({ contender, round }) => contender !== 'raftctl' && round === ours.round);
      return theirs === undefined || pick(theirs.figures) === 0 ? [] : [pick(ours.figures) / pick(theirs.figures)];
    });
  if (ratios.length === 0) return undefined;
  return {
    ...{ median: median(ratios), error: medianError(ratios) },
    ...{ lowest: Math.min(...ratios), highest: Math.max(...ratios) },
  };
}

const titlesBeside = (opponent: Contender) => [
  ...['load', 'in flight', 'bytes', 'raftctl/s', `${opponent}/s`, 'ratio', 'spread'],
  ...['p50 ms', `${opponent} p50`, 'p99 ms', `${opponent} p99`, 'p99 ratio'],
  ...['leader µs', 'followers µs', 'generator µs'],
];

/** The medians of all rounds, one line per load. CPU times per call are shown as raftctl / opponent. */
export function comparisonTable(loads: readonly Load[], runs: readonly Run[]): string {
  const opponent = runs.find(({ contender }) => contender !== 'raftctl')?.contender ?? 'etcd';
  const rows = loads.map((load) => {
    const here = runs.filter((run) => run.load === load);
    const medianOf = (wanted: Contender, pick: (figures: LoadFigures) => number) => {
      const figures = here.filter(({ contender }) => contender === wanted).map((run) => pick(run.figures));
      return figures.length === 0 ? '-' : short(median(figures));
    };
    const pair = (pick: (figures: LoadFigures) => number) => [medianOf('raftctl', pick), medianOf(opponent, pick)];
    const rate = ratioOf(here, ({ perSecond }) => perSecond);
    const slowest = ratioOf(here, ({ latenciesMs }) => latenciesMs.p99);
    return [
      load.kind,
      load.kind === 'stream' ? '-' : String(load.inFlight),
      String(load.valueBytes),
      ...pair(({ perSecond }) => perSecond),
      rate === undefined ? '-' : withError(rate),
      rate === undefined ? '-' : `${rate.lowest.toFixed(2)}-${rate.highest.toFixed(2)}`,
      ...pair(({ latenciesMs }) => latenciesMs.p50),
      ...pair(({ latenciesMs }) => latenciesMs.p99),
      slowest === undefined ? '-' : slowest.median.toFixed(2),
      pair(({ leaderMicros }) => leaderMicros).join('/'),
      pair(({ followersMicros }) => followersMicros).join('/'),
      pair(({ generatorMicros }) => generatorMicros).join('/'),
    ];
  });
  return markdownTable(titlesBeside(opponent), rows);
}

function withError({ median: ratio, error }: Ratio): string {
  return error === undefined ? ratio.toFixed(2) : `${ratio.toFixed(2)} ±${error.toFixed(2)}`;
}

/** One line per kind of error in each run. */
export function errorLines(runs: readonly Run[]): string {
  return runs
    .flatMap(({ contender, round, load, figures }) =>
      Object.entries(figures.errors).map(
        ([kind, count]) =>
          `${contender}, round ${round}, ${load.kind}, ${load.inFlight} in flight, ${load.valueBytes} bytes: ${count} ${kind}\n`,
      ),
    )
    .join('');
}
