import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { retry } from '../../src/base/poll.js';
import { StatusResponse, TxnRequest } from '../../src/gen/etcdserverpb/etcd.js';
import {
  readOptions,
  runCommand,
  text,
  UsageError,
  wholeNumber,
  wholeNumbers,
} from '../../test/command-line/options.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { median } from '../figures/median.js';
import { memoryOf } from '../figures/process-usage.js';
import { writeResults } from '../figures/write-results.js';
import { UnaryChannel } from '../generator/unary-channel.js';
import { type EtcdPrograms, findEtcd, thisBuild } from '../wide/programs.js';

const USAGE = `npm run bench -- files [OPTIONS]

Fills one etcd, and saves two snapshots at each size. Then times raftctl's
commands on them in turns with etcdutl snapshot status. Needs Linux.

  --sizes MB,...   sizes of the snapshots, ascending [default: 100,1000]
  --value-size N   bytes of each value [default: 256]
  --rounds N       runs of each command [default: 3]
  --etcd PATH      this etcd, and the etcdctl and etcdutl beside it [default:
                   build the latest release from its Go module]
  --dir DIR        parent of the files [default: the temporary folder]
  --port BASE      the first of 2 ports on 127.0.0.1 [default: 7900]
  --out FILE       save all samples as JSON
`;

const MB = 1_000_000;
const MIB = 1024 ** 2;
/** No child outlives the benchmark. */
const exited = new AbortController();
process.once('exit', () => exited.abort());
const run = (program: string, args: string[]) => promisify(execFile)(program, args, { signal: exited.signal });

/** Two snapshots of one etcd. The later one has other values for `changed` keys. */
interface Files {
  readonly before: string;
  readonly after: string;
  readonly keys: number;
  readonly changed: number;
}

interface Sample {
  readonly seconds: number;
  readonly ownMiB: number;
  readonly residentMiB: number;
}

await runCommand(async () => {
  const options = { sizes: text, 'value-size': text, rounds: text, etcd: text, dir: text, port: text, out: text };
  const values = readOptions(USAGE, options);
  const sizes = wholeNumbers('sizes', values.sizes ?? '100,1000', 1);
  const valueBytes = wholeNumber('value-size', values['value-size'] ?? '256', 1, MB);
  const rounds = wholeNumber('rounds', values.rounds ?? '3', 1);
  const port = wholeNumber('port', values.port ?? '7900', 1024, 65_000);
  const etcd = findEtcd(values.etcd);
  const etcdutl = etcd.etcd.includes('/') ? resolve(dirname(etcd.etcd), 'etcdutl') : 'etcdutl';
  await run(etcdutl, ['version']).catch((cause) => {
    throw new UsageError(`--etcd needs "${etcdutl}" too`, { cause });
  });
  // Exported variables belong to another cluster.
  for (const name of Object.keys(process.env)) if (/^(ETCD|ETCDCTL)_/.test(name)) delete process.env[name];
  const folder = mkdtempSync(join(resolve(values.dir ?? tmpdir()), 'files-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));

  const [rows, measured]: [string[][], object[]] = [[], []];
  for (const files of await makeFiles(etcd, { folder, port, sizes, valueBytes })) {
    const commands = commandsFor(files, etcdutl).map((command) => ({ ...command, samples: [] as Sample[] }));
    for (let round = 1; round <= rounds; round++) {
      for (const { samples, line, isRight } of commands) samples.push(await measure(line, isRight));
      process.stderr.write(`${files.keys} keys, round ${round} of ${rounds}\n`);
    }
    const { size } = statSync(files.before);
    for (const { name, samples } of commands) {
      const times = samples.map(({ seconds }, round) => seconds / commands[0]!.samples[round]!.seconds);
      const middle = (field: keyof Sample) => median(samples.map((sample) => sample[field]));
      const figures = [middle('seconds'), median(times), middle('ownMiB'), middle('residentMiB')];
      rows.push([name, short(size / MB), short(files.keys), ...figures.map(short)]);
      measured.push({ name, bytes: size, keys: files.keys, samples });
    }
  }
  const titles = ['', 'MB', 'keys', 'seconds', `times etcdutl ${etcd.version}`, 'own MiB', 'resident MiB'];
  process.stdout.write(markdownTable(titles, rows));
  writeResults(values.out, { etcd: etcd.version, valueBytes, measured });
});

/** The fields that the commands print, as far as they are checked. */
interface Printed {
  readonly totalKey?: number;
  readonly data?: { readonly keys?: number; readonly changed?: number; readonly files?: { readonly keys: number }[] };
}

/** The first one is the yardstick. */
function commandsFor({ before, after, keys, changed }: Files, etcdutl: string) {
  const ours = (isRight: (printed: Printed) => boolean, verb: string, ...paths: string[]) => {
    const line = [process.execPath, join(thisBuild, 'bin/raftctl.js'), 'snapshot', verb, ...paths, '--json'];
    return { name: `\`snapshot ${verb}\``, line, isRight };
  };
  return [
    {
      name: '`etcdutl snapshot status`',
      line: [etcdutl, 'snapshot', 'status', before, '--write-out=json'],
      // Before 3.6, it counts the records of all buckets.
      isRight: ({ totalKey = 0 }: Printed) => totalKey >= keys,
    },
    ours(({ data }) => data?.files?.[0]?.keys === keys, 'verify', before),
    ours(({ data }) => data?.keys === keys, 'inspect', before),
    ours(({ data }) => data?.changed === changed, 'diff', before, after),
  ];
}

async function measure([program = '', ...args]: string[], isRight: (printed: Printed) => boolean): Promise<Sample> {
  const startMs = performance.now();
  const running = run(program, args);
  const peak = { ownMiB: 0, residentMiB: 0 };
  const timer = setInterval(() => {
    const { ownBytes, residentBytes } = memoryOf(running.child.pid!);
    peak.ownMiB = Math.max(peak.ownMiB, ownBytes / MIB);
    peak.residentMiB = Math.max(peak.residentMiB, residentBytes / MIB);
  }, 10);
  running.child.once('exit', () => clearInterval(timer));
  const { stdout } = await running;
  if (!isRight(JSON.parse(stdout))) throw new Error(`${args.join(' ')} has printed a wrong result: ${stdout}`);
  return { seconds: (performance.now() - startMs) / 1000, ...peak };
}

interface Filling {
  readonly folder: string;
  readonly port: number;
  readonly sizes: readonly number[];
  readonly valueBytes: number;
}

/** etcd has ended when this resolves, so it takes no processor from the commands. */
async function makeFiles({ etcd, etcdctl }: EtcdPrograms, { folder, port, sizes, valueBytes }: Filling) {
  const [client, peer] = [port, port + 1].map((number) => `http://127.0.0.1:${number}`);
  const putsPerTxn = Math.min(1000, Math.ceil(MB / 2 / valueBytes));
  const flags = [
    ...[`--data-dir=${join(folder, 'etcd')}`, `--quota-backend-bytes=${8 * 1024 * MIB}`, '--unsafe-no-fsync'],
    ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--max-txn-ops=${putsPerTxn}`],
    ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`, `--initial-cluster=default=${peer}`],
  ];
  const server = spawn(etcd, flags, { stdio: 'ignore' });
  process.once('exit', () => server.kill('SIGKILL'));
  const ended = once(server, 'exit');
  const channel = new UnaryChannel(`127.0.0.1:${port}`);
  const databaseBytes = async () =>
    StatusResponse.decode(await channel.call('/etcdserverpb.Maintenance/Status', new Uint8Array())).dbSize;
  const put = (first: number) => channel.call('/etcdserverpb.KV/Txn', putsFrom(first, putsPerTxn, valueBytes));
  const save = async (name: string) => {
    await run(etcdctl, [`--endpoints=${client}`, 'snapshot', 'save', join(folder, name)]);
    return join(folder, name);
  };
  try {
    await retry(databaseBytes, { intervalMs: 100, timeoutMs: 30_000 });
    const all: Files[] = [];
    let keys = 0;
    for (const [at, size] of sizes.entries()) {
      process.stderr.write(`filling etcd to ${size} MB\n`);
      for (; keys === 0 || (await databaseBytes()) < size * MB; keys += 2 * putsPerTxn) {
        await Promise.all([put(keys), put(keys + putsPerTxn)]);
      }
      const before = await save(`${at}-before.db`);
      await put(0);
      all.push({ before, after: await save(`${at}-after.db`), keys, changed: putsPerTxn });
    }
    return all;
  } finally {
    channel.close();
    server.kill('SIGKILL');
    await ended;
  }
}

/** A transaction of puts. As in a real store, the order of the keys is not that of their revisions. */
function putsFrom(first: number, count: number, valueBytes: number): Uint8Array {
  const values = randomBytes(count * valueBytes);
  const success = Array.from({ length: count }, (_, at) => {
    const scattered = Math.imul(first + at, 0x9e3779b1) >>> 0;
    const key = Buffer.from(`/registry/kind-${scattered % 20}/name-${scattered.toString(16)}`);
    const value = values.subarray(at * valueBytes, (at + 1) * valueBytes);
    return { request: { $case: 'requestPut', value: { key, value } } } as const;
  });
  return TxnRequest.encode(TxnRequest.create({ success })).finish();
}
