/** Runs three PostgreSQL servers under Patroni, which uses the JSON gateway. Kills raftctl's leader, then the primary. */

import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type RaftctlCluster, startCluster } from '../../../../bench/clusters/raftctl-cluster.js';
import { poll } from '../../../../src/base/poll.js';
import { UsageError } from '../../../command-line/options.js';
import { freePorts } from '../../../harness/ports.js';
import { base64, JsonClient } from '../json-client.js';

const kills = 10;
const waitMsMax = 180_000;
/** In seconds. Patroni's defaults are 30, 10 and 10. The short loop makes it call during the elections. */
const timing = { ttl: 21, loop_wait: 1, retry_timeout: 10 };

const print = (line: string) => process.stdout.write(`${line}\n`);

function outputOf(program: string, ...args: string[]): string {
  const { status, stdout } = spawnSync(program, args, { encoding: 'utf8' });
  if (status !== 0) throw new UsageError(`${program} does not run (Debian: patroni, python3-etcd, postgresql)`);
  return stdout.trim();
}

const binDir = outputOf('pg_config', '--bindir');
const versions = `${outputOf('patroni', '--version')}, ${outputOf(join(binDir, 'postgres'), '--version')}`;
/** PostgreSQL refuses to run as root. */
const idOf = (flag: string) => Number(outputOf('id', flag, ...(process.getuid?.() === 0 ? ['postgres'] : [])));
const user = { uid: idOf('-u'), gid: idOf('-g') };
const dir = mkdtempSync(join(tmpdir(), 'raftctl-patroni-'));
chownSync(dir, user.uid, user.gid);

/** A Patroni with its PostgreSQL. Patroni's API has the port after PostgreSQL's. */
class Member {
  readonly api: string;
  readonly #patroni: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(
    readonly name: string,
    private readonly port: number,
    hosts: readonly string[],
  ) {
    this.api = `127.0.0.1:${port + 1}`;
    const at = (address: string) => ({ listen: address, connect_address: address });
    const settings = {
      name,
      scope: 'proof',
      etcd3: { hosts },
      restapi: at(this.api),
      watchdog: { mode: 'off' },
      bootstrap: { dcs: timing, initdb: ['no-sync'] },
      postgresql: {
        ...at(`127.0.0.1:${port}`),
        bin_dir: binDir,
        data_dir: join(dir, name),
        pgpass: join(dir, `${name}.pgpass`),
        authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
        parameters: { unix_socket_directories: dir },
        basebackup: { checkpoint: 'fast' },
      },
    };
    writeFileSync(join(dir, `${name}.yml`), JSON.stringify(settings));
    const log = openSync(join(dir, `${name}.log`), 'w');
    const env = { PATH: process.env['PATH'], HOME: dir };
    this.#patroni = spawn('patroni', [`${name}.yml`], { ...user, cwd: dir, env, stdio: ['ignore', log, log] });
    this.#exited = once(this.#patroni, 'exit');
  }

  async sql(command: string): Promise<string> {
    const flags = `-h 127.0.0.1 -p ${this.port} -U postgres -XAtc`.split(' ');
    return (await promisify(execFile)(join(binDir, 'psql'), [...flags, command])).stdout.trim();
  }

  ask(path: string) {
    return new JsonClient(this.api).call(path);
  }

  kill(): void {
    this.#patroni.kill('SIGKILL');
    process.kill(Number.parseInt(readFileSync(join(dir, this.name, 'postmaster.pid'), 'utf8'), 10), 'SIGKILL');
  }

  stop(): Promise<unknown> {
    this.#patroni.kill();
    return this.#exited;
  }
}

/** Waits until a check holds for `count` of the members, and returns the first of them. */
async function until(members: Member[], count: number, what: string, check: (member: Member) => Promise<boolean>) {
  const ask = async () => {
    const results = await Promise.all(members.map((member) => check(member).catch(() => false)));
    const found = members.filter((_, at) => results[at]);
    return found.length === count ? found[0] : undefined;
  };
  return (await poll(ask, { intervalMs: 500, timeoutMs: waitMsMax })) ?? assert.fail(`timeout: ${what}`);
}

/** Patroni reports a primary as soon as it has the lock, before the promotion is complete. */
const primaryOf = (members: Member[]) =>
  until(
    members,
    1,
    'one primary',
    async (member) =>
      (await member.ask('/primary')).status === 200 && (await member.sql('select pg_is_in_recovery()')) === 'f',
  );

async function addRow(primary: Member, members: Member[], row: number): Promise<void> {
  await primary.sql(`insert into rounds values (${row})`);
  const hasAll = async (member: Member) => Number(await member.sql('select count(*) from rounds')) === row + 1;
  await until(members, members.length, `row ${row} is replicated`, hasAll);
}

async function exercise(cluster: RaftctlCluster, members: Member[]): Promise<void> {
  const primary = await primaryOf(members);
  await primary.sql('create table rounds (round int)');
  await addRow(primary, members, 0);
  print(`ok  ${primary.name} is the primary, and two replicas follow it`);

  // A demotion restarts PostgreSQL. A lost lease changes the revisions of the lock.
  const lock = { key: base64('/service/proof/leader') };
  const tenure = async () => ({
    lock: (await new JsonClient(await cluster.leader()).call('/v3/kv/range', lock)).body.kvs[0],
    server: await primary.sql('select pg_postmaster_start_time(), pg_is_in_recovery()'),
  });
  const first = await tenure();
  for (let round = 1; round <= kills; round++) {
    const id = cluster.endpoints.indexOf(await cluster.leader()) + 1;
    await cluster.kill(id);
    // Patroni writes a setting during the election. It does not repeat that write if its own node has died.
    const patch = () => new JsonClient(primary.api, { method: 'PATCH' }).call('/config', { round });
    await until([primary], 1, 'the setting is written', async () => (await patch()).status === 200);
    // The other members learn of it through their watches.
    await until(
      members,
      3,
      'the setting arrives',
      async (member) => (await member.ask('/config')).body.round === round,
    );
    await addRow(primary, members, round);
    await cluster.start([id]);
    await cluster.untilCaughtUp(id);
    assert.deepEqual(await tenure(), first);
    print(`ok  ${round}: node ${id}, the leader, is killed; ${primary.name} stays the primary`);
  }
  // Each new leader has renewed the lease. Now Patroni must keep it alive alone.
  await pause((timing.ttl + 2) * 1000);
  assert.deepEqual(await tenure(), first);
  assert.doesNotMatch(readFileSync(join(dir, `${primary.name}.log`), 'utf8'), /demot/i);
  print('ok  no demotion: the lock, its lease and the server are still the first ones');

  primary.kill();
  const killedMs = performance.now();
  const others = members.filter((member) => member !== primary);
  const successor = await primaryOf(others);
  const seconds = Math.round((performance.now() - killedMs) / 1000);
  await addRow(successor, others, kills + 1);
  print(`ok  ${primary.name} is killed; ${successor.name} takes over after ${seconds} s, with all rows`);
}

print(`${versions}\na failure leaves logs in ${dir}`);
const [portBase = 0] = await freePorts(10);
const cluster = await startCluster({ nodes: 3, portBase });
const members = [1, 2, 3].map((id) => new Member(`pg${id}`, portBase + 2 + 2 * id, cluster.endpoints));
try {
  await exercise(cluster, members);
} finally {
  await Promise.all(members.map((member) => member.stop()));
  await cluster.stop();
}
rmSync(dir, { recursive: true });
