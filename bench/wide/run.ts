import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { messageOf } from '../../src/base/errors.js';
import {
  flag,
  positiveNumber,
  readOptions,
  runCommand,
  text,
  UsageError,
  wholeNumber,
} from '../../test/command-line/options.js';
import { short } from '../figures/markdown-table.js';
import { writeResults } from '../figures/write-results.js';
import { Contender, portsOfContender } from './contender.js';
import { Profiles } from './profiles.js';
import { buildDriver, findEtcd, thisBuild } from './programs.js';
import { allSections, type Section } from './rows.js';
import { type RowResult, report, type Side } from './table.js';
import { measureSection } from './turns.js';

const USAGE = `npm run bench -- wide [OPTIONS]

Times raftctl and etcd in turns, with three nodes each. A ratio above 1 means
that raftctl is better. Exits with 1 if a row fails. Needs Linux and Go.

  --keys N        keys in the store, 1000 to 2000000 [default: 100000]
  --only REGEXP   run only the rows whose names match, such as 'count|^client'
  --list          print the names of the rows, and exit
  --rounds N      turns of each system in each row [default: 3]
  --seconds N     length of a turn [default: 2]
  --warm-up N     seconds of load before each group of rows [default: 10]
  --seed N        unless it is 0, varies the sizes and the concurrency
  --etcd PATH     this etcd, with etcdctl and etcdutl beside it [default: build
                  the latest release from its Go module]
  --against DIR   compare with the build of raftctl in DIR instead of etcd
  --profile DIR   write a CPU profile of each of our processes for each turn
  --dir DIR       parent of the data directories [default: the temporary folder]
  --port BASE     the first of ${2 * portsOfContender} ports on 127.0.0.1 [default: 7900]
  --out FILE      save all samples as JSON
`;

/** The TLS rows show the cost of a call, so they need no large store. */
const tlsKeysMax = 100_000;

await runCommand(async () => {
  const values = readOptions(USAGE, {
    ...{ keys: text, only: text, list: flag, rounds: text, seconds: text, 'warm-up': text, seed: text },
    ...{ etcd: text, against: text, profile: text, dir: text, port: text, out: text },
  });
  const keys = wholeNumber('keys', values.keys ?? '100000', 1000, 2_000_000);
  const rounds = wholeNumber('rounds', values.rounds ?? '3', 1);
  const turnMs = positiveNumber('seconds', values.seconds ?? '2') * 1000;
  const warmUpMs = positiveNumber('warm-up', values['warm-up'] ?? '10') * 1000;
  const seed = wholeNumber('seed', values.seed ?? '0');
  const port = wholeNumber('port', values.port ?? '7900', 1024, 65_000);
  const against = values.against === undefined ? undefined : otherBuild(values.against, values.etcd);
  const givenEtcd = values.etcd === undefined ? undefined : findEtcd(values.etcd);
  const driver = buildDriver();
  const sections = chooseRows(allSections(driver, seed), values.only ?? '');
  if (values.list) {
    for (const { name } of sections.flatMap(({ rows }) => rows)) process.stdout.write(`${name}\n`);
    return;
  }
  const etcd = against === undefined ? (givenEtcd ?? findEtcd()) : undefined;
  const opponent = etcd === undefined ? 'other build' : `etcd ${etcd.version}`;
  const profiles = values.profile === undefined ? undefined : new Profiles(values.profile);

  // Exported variables belong to another cluster.
  for (const name of Object.keys(process.env)) if (/^(RAFTCTL|ETCD|ETCDCTL)_/.test(name)) delete process.env[name];
  const folder = mkdtempSync(join(resolve(values.dir ?? tmpdir()), 'wide-'));
  const pairOf = (certs: string | undefined) => {
    const common = { driver, certs, turnMs, keys: certs === undefined ? keys : Math.min(keys, tlsKeysMax) };
    const contender = (build: string | undefined, first: number, ...flags: string[]) => {
      const driverFlags = [`-dir=${mkdtempSync(join(folder, 'data-'))}`, `-warm=${warmUpMs}ms`, `-seed=${seed}`];
      return new Contender({ ...common, build, port: first, driverFlags: [...driverFlags, ...flags] });
    };
    const etcdFlags = etcd === undefined ? [] : [`-etcd=${etcd.etcd}`, `-etcdctl=${etcd.etcdctl}`];
    return {
      ours: contender(thisBuild, port, `-node-options=${profiles?.nodeOptions ?? ''}`),
      theirs: contender(against, port + portsOfContender, ...etcdFlags),
    };
  };
  let pair = pairOf(undefined);
  const cleanUp = async () => {
    await Promise.all([pair.ours.close(), pair.theirs.close()]);
    rmSync(folder, { recursive: true, force: true });
  };
  let interrupted: Promise<never> | undefined;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      interrupted ??= cleanUp().then(() => process.exit(128 + constants.signals[signal]));
    });
  }

  const results: RowResult[] = [];
  try {
    for (const { rows, tls } of sections) {
      if (tls) {
        await Promise.all([pair.ours.close(), pair.theirs.close()]);
        await interrupted;
        pair = pairOf(createCertificates(folder));
      }
      process.stderr.write('preparing the clusters\n');
      for await (const result of measureSection(rows, { ...pair, rounds, profiles })) {
        await interrupted;
        results.push(result);
        process.stderr.write(`${result.name}: ${progressOf(result.ours)} | ${progressOf(result.theirs)}\n`);
      }
    }
  } finally {
    await cleanUp();
  }
  process.stdout.write(report(results, opponent));
  writeResults(values.out, { opponent, keys, rounds, turnMs, warmUpMs, seed, rows: results });
  if (results.some(({ ours, theirs }) => (ours.failure ?? theirs?.failure) !== undefined)) process.exitCode = 1;
});

function otherBuild(folder: string, etcd: string | undefined): string {
  if (etcd !== undefined) throw new UsageError('give either --etcd or --against');
  if (existsSync(join(folder, 'dist/bundle'))) return resolve(folder);
  throw new UsageError(`--against: there is no build of raftctl in ${folder}: npm ci && npm run build`);
}

function chooseRows(sections: readonly Section[], only: string): Section[] {
  let pattern: RegExp;
  try {
    pattern = new RegExp(only);
  } catch (thrown) {
    throw new UsageError(`--only: ${messageOf(thrown)}`, { cause: thrown });
  }
  const chosen = sections
    .map((section) => ({ ...section, rows: section.rows.filter(({ name }) => pattern.test(name)) }))
    .filter(({ rows }) => rows.length > 0);
  if (chosen.length === 0) throw new UsageError('--only matches no row; --list prints their names');
  return chosen;
}

/** Both systems use the same certificates. */
function createCertificates(parent: string): string {
  const folder = join(parent, 'certs');
  const nodes = [1, 2, 3].flatMap((id) => ['--node', `${id}=127.0.0.1`]);
  const args = ['certs', 'create', '--dir', folder, ...nodes, '--client', 'admin:bench'];
  execFileSync(process.execPath, [join(thisBuild, 'bin/raftctl.js'), ...args], { stdio: 'pipe' });
  return folder;
}

function progressOf(side: Side | undefined): string {
  return side?.failure ?? side?.samples.map(({ figure }) => short(figure)).join(' ') ?? '-';
}
