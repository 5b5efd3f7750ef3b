import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { KV_COMMAND_KEYS_BASIC_MAX, KV_COMMAND_KEYS_MAX } from '../../src/base/kv-limits.js';
import { silentLogger } from '../../src/base/logger.js';
import { DATA_FORMAT } from '../../src/base/peer-facts.js';
import { ConfChangeTransition, ConfChangeType, ConfChangeV2, Entry, EntryType } from '../../src/gen/raft/v1/raft.js';
import { ControlCommand } from '../../src/gen/raftctl/v1/control.js';
import { EventType } from '../../src/gen/raftctl/v1/history.js';
import { KvCommand, type KvExpectation } from '../../src/gen/raftctl/v1/kv.js';
import { ChangePhase, ChangeResult, MembershipContext, PromoteWhen } from '../../src/gen/raftctl/v1/member.js';
import { Command, CommandBatch, CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { RegisterCommand } from '../../src/gen/raftctl/v1/register.js';
import { KvMachine } from '../../src/kv/machine/index.js';
import { applyWholeLog } from '../../src/node/loop/applier.js';
import type { StateMachine } from '../../src/node/ports.js';
import { memberRecords, TOMBSTONES_MAX } from '../../src/node/state/member-records.js';
import { SESSIONS_MAX } from '../../src/node/state/sessions.js';
import { CustomMachine, RegisterMachine } from '../../src/state-machine/index.js';
import * as etcd from '../kv/machine/kv-requests.js';
import { bytes, clusterSpec, openTestStore, temporaryFolder } from '../storage/store-fixture.js';

/**
 * The results of the logs, by data format. Never edit a recorded value or its log: nodes of one format would then
 * differ in their state. Raise DATA_FORMAT and add a row (CONTRIBUTING.md). A new kind of entry gets a new log.
 */
const golden: Record<number, object> = {
  4: {
    kv: 'e2d878bbdeb67767',
    register: '756e4e61d3c49150',
    sessions: 'a1b1424757ba2bcf',
    members: 'f3c8b273618bb703',
    trimming: '12c2dd00389e1deb',
    limits: [100_000, 4096],
  },
  5: {
    kv: 'da23759f2dd4134c',
    store: 'ba8958b3c36203e5',
    register: '756e4e61d3c49150',
    sessions: '4ced5a906269344b',
    members: 'f3c8b273618bb703',
    trimming: '12c2dd00389e1deb',
    stamps: 'e0ce7d8a16a71437',
    limits: [100_000, 4096, 100_000, 1_000_000],
  },
};

test('the golden logs have the effect that is recorded for this data format', async () => {
  const effects = {
    kv: await digestOf(kvLog()),
    store: await digestOf(storeLog()),
    register: await digestOf(registerLog(), new RegisterMachine()),
    sessions: await digestOf(sessionLog()),
    members: await digestOf(memberLog()),
    trimming: await digestOf(trimmingLog()),
    stamps: await digestOf(stampLog(), stampMachine),
    // A log that reaches these would take too long.
    limits: [SESSIONS_MAX, TOMBSTONES_MAX, KV_COMMAND_KEYS_BASIC_MAX, KV_COMMAND_KEYS_MAX],
  };
  expect(effects, 'entries are applied differently: undo that, or raise DATA_FORMAT').toEqual(golden[DATA_FORMAT]);
});

/** Each step is one entry or several. */
type Log = readonly (Partial<Entry> | Partial<Entry>[])[];

/** Hashes the bytes of the entries, and the state after each step. Sessions keep the results in the state. */
async function digestOf(log: Log, machine: StateMachine = new KvMachine()): Promise<string> {
  const store = await openTestStore(temporaryFolder(), { stateMachine: machine.name });
  await store.bootstrap(clusterSpec, memberRecords(clusterSpec.members, clusterSpec.voters));
  const hash = createHash('sha256');
  for (const step of log) {
    const entries = [step]
      .flat()
      .map((one, at) => ({ ...Entry.create(), ...one, term: 1, index: store.lastIndex() + 1 + at }));
    for (const entry of entries) hash.update(Entry.encode(entry).finish());
    await store.write({ entries });
    await applyWholeLog(store, machine, silentLogger);
    for (const { key, value } of store.view().range({ start: new Uint8Array() })) hash.update(key).update(value);
  }
  return hash.digest('hex').slice(0, 16);
}

const { MACHINE, RAW, BATCH, CONTROL, UNSPECIFIED } = CommandKind;
const garbage = Uint8Array.of(0xff, 0xff);
const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));
const kv = (op: KvCommand['op']) => KvCommand.encode({ op }).finish();
const put = (key: string, value: string, omitPrev?: true) => kv({ $case: 'put', value: { key, value, omitPrev } });
const batch = (payloads: Uint8Array[]) => CommandBatch.encode({ kind: MACHINE, payloads }).finish();

function command(kind: CommandKind, payload: Uint8Array, sequence = 0, lowestPending = 1, clientId = 'ann') {
  const session = sequence === 0 ? undefined : { clientId, sequence, lowestPending };
  return { data: Command.encode({ kind, payload, session }).finish() };
}

type Control = NonNullable<ControlCommand['command']>;

function control($case: Control['$case'], value: object) {
  return command(CONTROL, ControlCommand.encode(ControlCommand.create({ command: { $case, value } })).finish());
}

function kvLog(): Log {
  const swap = (condition: KvExpectation['condition']) =>
    times(2, () => kv({ $case: 'compareAndSet', value: { key: 'a', expect: { condition }, value: '2' } }));
  const payloads = [
    put('a', '1'),
    ...swap({ $case: 'version', value: 2 }),
    put('a', '{"x": 1.0, "y": [2]}', true),
    ...swap({ $case: 'value', value: '{"x": 1.0, "y": [2]}' }),
    ...times(2, () => kv({ $case: 'delete', value: { key: 'a' } })),
    ...swap({ $case: 'absent', value: true }),
    ...swap(undefined),
    put('a', 'not JSON'),
    put('', '1'),
    put('k'.repeat(5000), '1'),
    put('grün', '"ü"'),
    garbage,
  ];
  const odd = [
    {},
    { data: garbage },
    command(RAW, bytes('raw')),
    command(UNSPECIFIED, garbage),
    command(BATCH, garbage),
  ];
  return [payloads.map((payload, at) => command(MACHINE, payload, at + 1)), odd, command(BATCH, batch(payloads))];
}

function storeLog(): Log {
  const lease = { id: '-7', ttlSeconds: 5, serial: 0 };
  const many = etcd.txnCommand({ success: times(30, (at) => etcd.put(`\xff${at}`, 'x', { lease: lease.id })) });
  const steps: KvCommand['op'][][] = [
    [many, { $case: 'grant', value: lease }, ...times(40, () => many)],
    [etcd.txnCommand({ success: [etcd.put('\xff0'), etcd.nested({ success: [etcd.remove('\xff2', '\0')] })] })],
    [{ $case: 'revoke', value: lease }],
    times(2, () => ({ $case: 'compact', value: 43 })),
    [{ $case: 'sweep', value: 43 }],
    [{ $case: 'sweep', value: 43 }],
  ];
  let sequence = 0;
  return steps.map((step) => step.map((op) => command(MACHINE, kv(op), ++sequence)));
}

function registerLog(): Log {
  const conditions = [{ $case: 'version', value: 0 }, { $case: 'value', value: bytes('0') }, undefined] as const;
  const writes = [...conditions, ...conditions].map((condition, at) => {
    const payload = RegisterCommand.encode({ value: bytes(`${at}`), expect: condition && { condition } }).finish();
    return command(MACHINE, payload, at + 1);
  });
  return [writes, [command(RAW, bytes('raw'), 7), command(MACHINE, garbage, 8)]];
}

function sessionLog(): Log {
  const write = (value: number, sequence: number, lowest = 1) =>
    command(MACHINE, put('a', `${value}`), sequence, lowest);
  const large = put('large', `"${'x'.repeat(300_000)}"`);
  return [
    // A retry, a reused sequence, a gap, and an expired sequence.
    [write(1, 1), write(1, 1), write(2, 1), write(3, 3)],
    [write(4, 4, 4), write(2, 2)],
    // A batch, its retry, and a batch that overlaps it.
    [5, 5, 6].map((sequence) => command(BATCH, batch(times(3, () => put('b', '1'))), sequence, 4)),
    [command(BATCH, batch(times(6, () => large)), 1, 1, 'bob'), command(MACHINE, large, 7, 1, 'bob')],
    command(MACHINE, put('c', '1'), 9, 9, 'unknown'),
    times(1100, (at) => write(at, 10 + at, 4)),
  ];
}

const stampMachine = new CustomMachine({
  name: 'stamps',
  codec: 'json',
  apply(txn, { payload, revision, timeMs }) {
    if (typeof payload === 'string' || typeof payload === 'number') txn.table('seen').put(payload, [revision, timeMs]);
  },
  read: () => undefined,
});

function stampLog(): Log {
  const payload = batch(['true', '"a"', '7'].map(bytes));
  const stamped = (timeMs?: number) => ({ data: Command.encode({ kind: BATCH, payload, timeMs }).finish() });
  return [stamped(), stamped(2000), stamped(1000), command(RAW, garbage), command(RAW, bytes('8'))];
}

function memberLog(): Log {
  const { ADD_LEARNER_NODE, ADD_NODE, REMOVE_NODE } = ConfChangeType;
  const { AUTO, EXPLICIT, ROLLBACK } = ConfChangeTransition;
  const member = { id: 2, name: 'n2', address: 'localhost:2', zone: 'b' };
  const step = { id: 'grow', by: 'ann', reason: 'growth', text: 'text', atMs: 1000 };
  const configure = (transition: ConfChangeTransition, changeType?: ConfChangeType) => {
    const context = MembershipContext.create({ members: [member], changeId: 'grow', reason: 'growth', atMs: 2000 });
    const changes = changeType === undefined ? [] : [{ changeType, nodeId: 2 }];
    const data = ConfChangeV2.encode({
      transition,
      changes,
      context: MembershipContext.encode(context).finish(),
    }).finish();
    return { entryType: EntryType.CONF_CHANGE_V2, data };
  };
  const request = { by: 'ann', promotion: { when: PromoteWhen.MANUAL } };
  const record = { id: 'grow', fromIndex: 1, from: { voters: [1] }, to: { voters: [1, 2] }, request };
  return [
    [{ ...record, fromIndex: 9 }, record, { ...record, id: 'other' }].map((one) =>
      control('beginChange', { record: one }),
    ),
    configure(AUTO, ADD_LEARNER_NODE),
    ['a', 'b'].map((digit) => control('recordInstance', { id: 2, instance: digit.repeat(32) })),
    control('advanceChange', { ...step, phase: ChangePhase.READY }),
    control('requestPromotion', step),
    configure(EXPLICIT, ADD_NODE),
    control('requestAbort', step),
    // The second entry is invalid, because the configuration is no longer joint.
    [configure(ROLLBACK), configure(AUTO)],
    control('endChange', { ...step, result: ChangeResult.ABORTED }),
    [configure(EXPLICIT, ADD_NODE), configure(AUTO), configure(AUTO, ADD_LEARNER_NODE)],
    control('setMember', { ...step, member: { ...member, name: 'db2', zone: 'c', priority: 3 } }),
    [false, true].map((takesAddress) =>
      control('setMember', { member: { ...member, address: 'localhost:1' }, takesAddress }),
    ),
    [configure(AUTO, REMOVE_NODE), control('hashState', {})],
    configure(AUTO, ADD_LEARNER_NODE),
  ];
}

function trimmingLog(): Log {
  const audit = (at: number, requestId = '') => {
    const event = {
      type: EventType.AUDIT,
      node: 1 + (at % 2),
      cause: 'drain',
      audit: { identity: `user${at % 3}`, requestId },
    };
    return control('recordEvent', { event });
  };
  const ended = (at: number) => [
    control('beginChange', { record: { id: `change-${at}`, fromIndex: 1 } }),
    control('endChange', { id: `change-${at}`, result: at % 9 === 0 ? ChangeResult.DONE : ChangeResult.FAILED }),
  ];
  return [times(2, () => audit(0, 'repeated')), times(150, ended).flat(), times(1850, audit)];
}
