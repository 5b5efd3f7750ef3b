import { execFileSync } from 'node:child_process';
import { writtenBytes } from '../figures/process-usage.js';
import { addMember } from './add-member.js';
import type { Contender } from './contender.js';
import type { LoadOrder } from './load.js';
import type { RowTitle, Sample } from './table.js';

export interface Row extends RowTitle {
  measure(contender: Contender): Promise<Sample>;
  /** etcd has nothing like it. */
  readonly oursOnly?: boolean;
  /** The row runs code that the warm-up does not reach, so each side first has a turn that is not counted. */
  readonly warmsUp?: boolean;
}

/** Rows that follow each other on a loaded and warm cluster. */
export interface Section {
  readonly rows: readonly Row[];
  /** The section has its own clusters, with mutual TLS. */
  readonly tls?: boolean;
}

/** All rows, in the order in which they run. The driver's own come first, so that no other row changes their figures. */
export function allSections(driver: string, seed: number): Section[] {
  const titles: RowTitle[] = JSON.parse(execFileSync(driver, ['-list', `-seed=${seed}`], { encoding: 'utf8' }));
  // The short commands mostly measure the start of Node, so the mean leaves them out.
  const ofDriver = titles.map((title) => ({
    ...inGo(title.name, title.unit, title.name),
    inMean: !title.name.startsWith('command'),
  }));
  return [
    { rows: ofDriver },
    {
      rows: [
        inGo('size: a later page of 500', 'ms', 'later page'),
        inGo('size: processor time of a put', 'µs', 'put cost', 64),
        inGo('size: processor time of a get', 'µs', 'get cost', 64),
        inGo('upkeep: compare the members', 'ms', 'verify'),
        inGo('upkeep: from a backup to the first read', 'ms', 'restore'),
        inGo('upkeep: pause during a backup', 'ms', 'backup pause'),
        inGo('upkeep: pause during a leader transfer', 'ms', 'transfer pause'),
        ...putsAndGets('client', [1, 256], throughClient),
        { name: 'client: bytes to the disk for a put', unit: 'B', measure: diskBytesOfPut },
        ...putsAndGets('gateway', [1, 64], (contender, calls) => contender.load({ through: 'gateway', ...calls })),
        { name: 'member: a new node votes', unit: 'ms', measure: (contender) => addMember(contender, 'votes') },
        { name: 'member: a new node serves', unit: 'ms', measure: (contender) => addMember(contender, 'serves') },
      ],
    },
    { rows: putsAndGets('embedded', [1, 256], throughEmbeddedNode).map((row) => ({ ...row, oursOnly: true })) },
    { rows: [inGo('size: peak memory while all keys are deleted', 'MiB', 'delete all')] },
    {
      tls: true,
      rows: [...putsAndGets('TLS', [1, 256], throughGoClient), ...putsAndGets('TLS, client', [256], throughClient)],
    },
  ];
}

function inGo(name: string, unit: string, job: string, inFlight = 0): Row {
  return { name, unit, measure: (contender) => contender.ask({ job, inFlight }) };
}

type Calls = Pick<LoadOrder, 'call' | 'inFlight'>;

function putsAndGets(group: string, levels: number[], turn: (contender: Contender, calls: Calls) => Promise<Sample>) {
  return (['put', 'get'] as const).flatMap((call) =>
    levels.map(
      (inFlight): Row => ({
        name: `${group}: ${call}, ${inFlight} in flight`,
        unit: '/s',
        warmsUp: true,
        measure: (contender) => turn(contender, { call, inFlight }),
      }),
    ),
  );
}

function throughGoClient(contender: Contender, { call, inFlight }: Calls): Promise<Sample> {
  return contender.ask({ job: call, inFlight });
}

/** Each system is driven by its own client. */
function throughClient(contender: Contender, calls: Calls): Promise<Sample> {
  if (contender.options.build === undefined) return throughGoClient(contender, calls);
  return contender.load({ through: 'client', ...calls });
}

/** On each node, at 256 puts in flight. */
async function diskBytesOfPut(contender: Contender): Promise<Sample> {
  const nodes = (await contender.voters()).flatMap(({ processId }) => processId ?? []);
  const written = () => nodes.reduce((sum, processId) => sum + writtenBytes(processId), 0);
  await contender.settle();
  const before = written();
  const { figure: rate, ...rest } = await throughClient(contender, { call: 'put', inFlight: 256 });
  await contender.settle();
  return { ...rest, figure: (written() - before) / nodes.length / ((rate * contender.options.turnMs) / 1000) };
}

/** In the first turn, the load process takes over the data and the address of the first voter, and leads. */
async function throughEmbeddedNode(contender: Contender, calls: Calls): Promise<Sample> {
  const [first] = await contender.voters();
  const turn = () => contender.load({ through: 'embedded', ...calls }, first);
  if (first?.processId !== undefined) {
    await contender.ask({ job: 'stop node', node: 0 });
    await turn();
    await contender.settle();
  }
  return turn();
}
