/**
 * Records a cluster of an old release for upgrade.test.ts:
 *
 *     node dist/test/offline/upgrade/run.js OLD/bin/raftctl.js MACHINE test/testdata/upgrade/FORMAT-MACHINE.tar.br
 *
 * Formats 1 to 5 come from the commits 13c83b5, fdf2ebf, c4e5df6, 78edb30 and 2dda77a. Learner 2 is killed early.
 * Voter 1 saves a snapshot later, and is killed right after some more writes.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { constants, createBrotliCompress } from 'node:zlib';
import { credentials } from '@grpc/grpc-js';
import { packTar } from 'modern-tar/fs';
import { EventType, HistoryServiceClient, RecordAuditRequest } from '../../../src/gen/raftctl/v1/history.js';
import { KvCommand, KvQuery } from '../../../src/gen/raftctl/v1/kv.js';
import * as proposal from '../../../src/gen/raftctl/v1/proposal.js';
import { RegisterCommand } from '../../../src/gen/raftctl/v1/register.js';
import { freePorts } from '../../harness/ports.js';
import * as etcd from '../../kv/machine/kv-requests.js';
import { JsonClient } from '../../server/etcd/json-client.js';

/** The answers of the old release, in base64. */
export interface Told {
  /** The proposals of the client `old`, from sequence 1 on. The results are those of a retry. */
  readonly proposals: { payload: string; result: string }[];
  readonly query: string;
  readonly atSnapshot: string;
  readonly atEnd: string;
  /** From format 5 on: reads of the history and of the leases through the JSON gateway. */
  readonly reads?: Record<'atSnapshot' | 'atEnd', Read[]> | undefined;
}

type Read = { path: string; request: object; answer: object };

const [binary = '', machine = '', output = ''] = process.argv.slice(2);
const folder = mkdtempSync(join(tmpdir(), 'raftctl-record-'));
const [first = '', second = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
const raftctl = (line: string) => execFileSync(binary, [...line.split(' '), '-e', first], { cwd: folder });
const client = new proposal.ProposalServiceClient(first, credentials.createInsecure());
const propose = promisify<proposal.ProposeRequest, proposal.ProposeResponse>(client.propose.bind(client));
const ask = promisify<proposal.QueryRequest, proposal.QueryResponse>(client.query.bind(client));
const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString('base64');
const kind = proposal.CommandKind.MACHINE;
const list = KvQuery.encode(KvQuery.create({ op: { $case: 'list', value: {} } })).finish();
const query = machine === 'kv' ? list : new Uint8Array();
const read = async () => base64((await ask(proposal.QueryRequest.create({ query }))).result);
const proposals: Told['proposals'] = [];

async function start(id: number, address: string) {
  const source = machine === 'counter' ? resolve('test/testdata/upgrade/counter.mjs') : machine;
  const args = `node start --id ${id} --data-dir n${id} --listen ${address} --keep-entries 9999 --state-machine`;
  const child = spawn(binary, [...args.split(' '), source], { cwd: folder, stdio: ['ignore', 'pipe', 'ignore'] });
  process.on('exit', () => child.kill());
  await once(child.stdout, 'data');
  return () => child.kill('SIGKILL') && once(child, 'exit');
}

/** Each key gets a value in one round, and the next round compares it with the second text. */
const values = [
  ['"green"', '"gr\\u0065en"'],
  ['"1"', '1'],
  ['1', '"1"'],
  ['1.0', '1'],
  ['{"a": 1, "b": 2}', '{"b":2,"a":1}'],
  [' "caf\\u00e9\\n" ', '"café\\n"'],
  ['""', 'null'],
  ['"\\ud800"', '"\\ud800"'],
  [`"${'\\"'.repeat(600)}"`, 'not JSON'],
  ['not JSON', 'not JSON'],
] as const;

function kvCommands(round: number): KvCommand['op'][] {
  const put = (key: string, value: string) => ({ $case: 'put', value: { key, value } }) as const;
  const swap = <Condition>(key: string, condition: Condition) =>
    ({ $case: 'compareAndSet', value: { key, value: '"swapped"', expect: { condition } } }) as const;
  return [
    ...values.flatMap(([value, wanted], at) => [
      put(`${round}/${at}`, value),
      swap(`${round - 1}/${at}`, { $case: 'value', value: wanted } as const),
    ]),
    swap(`${round - 1}/6`, { $case: 'version', value: 1 } as const),
    // These two keys have the same CRC-32.
    put('plumless', '1'),
    put('buckeroo', '2'),
    put(`gone/${round}`, 'true'),
    { $case: 'delete', value: { key: `gone/${round - 1}` } },
  ];
}

/** Each round grants two leases, and ends one of the last round. It also deletes a range with leased keys. */
function storeCommands(round: number): KvCommand['op'][] {
  const [kept, ended] = [String(round), String(-round)];
  const puts = (name: string, lease: string) =>
    [0, 1, 2].map((at) => etcd.put(`lease/${name}/${round}/${at}`, `\xff${at}`, { lease }));
  return [
    ...[kept, ended].map((id) => ({ $case: 'grant', value: { id, ttlSeconds: 9000 } }) as const),
    etcd.txnCommand({ success: [...puts('kept', kept), ...puts('ended', ended), ...puts('deleted', kept)] }),
    { $case: 'put', value: { key: `ttl/${round}`, value: 'x', ttlSeconds: 9000 } },
    { $case: 'revoke', value: { id: String(1 - round), serial: 0 } },
    etcd.txnCommand({ success: [etcd.remove('lease/deleted/', `lease/deleted/${round}`)] }),
    ...(round === 3 ? [{ $case: 'compact', value: 10 } as const] : []),
  ];
}

/** Reads every tenth revision, of which the first is compacted, and the keys of the leases. */
function readStore(): Promise<Read[]> {
  const ranges = Array.from({ length: 8 }, (_, at) => ({ key: 'AA==', range_end: 'AA==', revision: 9 + 10 * at }));
  const call = async (path: string, request: object) => {
    const { header: _, TTL: __, ...answer } = (await new JsonClient(first).call(path, request)).body;
    return { path, request, answer };
  };
  return Promise.all([
    ...ranges.map((range) => call('/v3/kv/range', range)),
    ...[1, 2, 3, 4, -3].map((ID) => call('/v3/lease/timetolive', { ID, keys: true })),
  ]);
}

function payloadsOf(round: number): Uint8Array[] {
  const commands = [...kvCommands(round), ...(hasStore ? storeCommands(round) : [])];
  if (machine === 'kv') return commands.map((op) => KvCommand.encode({ op }).finish());
  const expect = { condition: { $case: 'version', value: 2 * round - 1 } } as const;
  const value = Buffer.from(`round ${round}`);
  return [{ value }, { value, expect }].map((command) => RegisterCommand.encode(command).finish());
}

/** Sends a round as a batch or one by one, and then retries each proposal. */
async function write(round: number): Promise<void> {
  const commands = payloadsOf(round).map((payload, at) => {
    return { kind, payload, session: { clientId: 'old', sequence: proposals.length + 1 + at, lowestPending: 1 } };
  });
  if (round % 2 === 0) await client.proposeStream().end({ firstTag: 1, commands }).toArray();
  else for (const command of commands) await propose(command);
  for (const command of commands) {
    proposals.push({ payload: base64(command.payload), result: base64((await propose(command)).result) });
  }
}

/** Overflows the history. Some records repeat a request id at another time. */
async function fillHistory(): Promise<void> {
  const history = new HistoryServiceClient(first, credentials.createInsecure());
  const record = promisify<RecordAuditRequest, unknown>(history.recordAudit.bind(history));
  const add = (atMs: number, requestId = '') =>
    record(RecordAuditRequest.create({ event: { type: EventType.AUDIT, node: 1, atMs, audit: { requestId } } }));
  for (let round = 0; round < 67; round++) await Promise.all(Array.from({ length: 30 }, () => add(1)));
  for (const atMs of [2, 3]) await add(atMs, 'same');
  history.close();
}

const [killFirst, killSecond] = await Promise.all([start(1, first), start(2, second)]);
raftctl(`cluster bootstrap --node 1=${first} --learner 2=${second}`);
raftctl('wait leader');
const { formatVersion } = JSON.parse(readFileSync(join(folder, 'n1/identity.json'), 'utf8'));
const hasStore = machine === 'kv' && formatVersion >= 5;
await write(1);
await write(2);
raftctl('snapshot trigger 2');
await killSecond();
await write(3);
await write(4);
if (machine === 'kv' && formatVersion === 1) await fillHistory();
const [third = 0] = await freePorts(1);
const killThird = await start(3, `127.0.0.1:${third}`);
raftctl(`member add 127.0.0.1:${third} --yes`);
raftctl('member remove 3 --yes');
await killThird();
const early = hasStore ? await readStore() : undefined;
raftctl('snapshot save saved.snap');
const atSnapshot = await read();
await write(5);
// The last round changes none of these answers. Reads after it would give the database time to get its writes.
const reads = early && { atSnapshot: early, atEnd: await readStore() };
await write(6);
const told: Told = { proposals, query: base64(query), atSnapshot, atEnd: await read(), reads };
await killFirst();
client.close();
writeFileSync(join(folder, 'told.json'), JSON.stringify(told));
const files = packTar(folder, { filter: (path) => !/(LOCK[^/]*|lock\.mdb|\/n3)$/.test(path) });
const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
await pipeline(files, createBrotliCompress({ params }), createWriteStream(output));
rmSync(folder, { recursive: true });
