import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/base/errors.js';
import { retry } from '../../src/base/poll.js';
import { closedLoop } from '../../src/operations/load/index.js';
import { carryOutOrders } from '../order-process.js';
import { post } from './gateway.js';
import { libraryOf } from './library.js';
import './profiler.js';
import type { Sample } from './table.js';

// The load process: closed loops from Node, with the keys, values and times of the Go driver.

/** A voter, as the driver describes it. */
export interface Voter {
  readonly id: number;
  readonly address: string;
  readonly dataDir: string;
  readonly leads: boolean;
  /** Absent while the load process runs this node. */
  readonly processId?: number;
}

/** One turn. */
export interface LoadOrder {
  /** `embedded` runs the voter in this process, so the driver must have stopped it. */
  readonly through: 'client' | 'embedded' | 'gateway';
  readonly call: 'put' | 'get';
  readonly inFlight: number;
  readonly voter: Voter;
  readonly build: string;
  readonly certs: string | undefined;
  readonly keys: number;
  readonly turnMs: number;
}

interface Store {
  /** Resolves to the revision of the write. */
  put(key: string, value: string): Promise<number>;
  get(key: string): Promise<string | Uint8Array | undefined>;
}

const openers: Record<LoadOrder['through'], (order: LoadOrder) => Store | Promise<Store>> = {
  client({ build, certs, voter }) {
    const read = (name: string) => readFileSync(join(certs ?? '', `${name}.pem`));
    const tls = certs === undefined ? undefined : { ca: read('ca'), cert: read('bench'), key: read('bench-key') };
    const { kv } = libraryOf(build, 'client').createClient({ endpoints: [voter.address], ...(tls && { tls }) });
    return {
      put: async (key, value) => (await kv.put(key, value)).version,
      get: async (key) => (await kv.get(key))?.value,
    };
  },

  async embedded({ build, voter: { id, dataDir, address } }) {
    const node = await libraryOf(build, 'node').startNode({ id, dataDir, listen: address });
    const admin = libraryOf(build, 'client').createClient({ endpoints: [address] });
    const lead = async () => (await admin.leader()).id === id || admin.transferLeader(id);
    await retry(lead, { intervalMs: 100, timeoutMs: 60_000 }).finally(() => admin.close());
    return {
      put: async (key, value) => (await node.propose({ op: 'put', key, value })).version,
      get: async (key) => (await node.query({ op: 'get', key })).pairs[0]?.value,
    };
  },

  gateway({ voter: { address } }) {
    type Answer = { header: { revision: string }; kvs?: { value?: string }[] };
    return {
      put: async (key, value) =>
        Number((await post<Answer>(address, 'kv/put', { key: btoa(key), value: btoa(value) })).header.revision),
      get: async (key) => (await post<Answer>(address, 'kv/range', { key: btoa(key) })).kvs?.[0]?.value,
    };
  },
};

/** Connections stay open between turns, as the driver's do. */
const stores = new Map<string, Store | Promise<Store>>();

// A running node would keep this process alive without its parent.
process.on('disconnect', () => process.exit());

carryOutOrders(async (order: LoadOrder): Promise<Sample> => {
  const { through, voter, inFlight, keys, turnMs } = order;
  const store = await stores.getOrInsertComputed(`${through} ${voter.address}`, () => openers[through](order));
  const value = randomBytes(128).toString('hex');
  const anyKey = () => `data/${String(Math.floor(Math.random() * keys)).padStart(8, '0')}`;
  let finished = 0;
  let wrong: string | undefined;
  const calls = {
    async put() {
      const earlier = finished;
      const revision = await store.put(anyKey(), value);
      if (!(revision > earlier)) wrong = 'a put is ordered before one that had finished';
      finished = Math.max(finished, revision);
    },
    async get() {
      if (!(await store.get(anyKey()))?.length) wrong = 'a get lacks its value';
    },
  };
  let failedCalls = 0;
  let failure: unknown = 'no call was answered in time';
  const call = () =>
    calls[order.call]().catch((thrown: unknown) => {
      failedCalls++;
      failure = thrown;
      throw thrown;
    });
  const { perSecond } = await closedLoop(call, { inFlight, warmUpMs: turnMs / 4, measureMs: (turnMs * 3) / 4 });
  if (wrong !== undefined) throw new Error(`wrong result: ${wrong}`);
  if (perSecond === 0) throw new Error(messageOf(failure));
  return { figure: perSecond, failedCalls };
});
