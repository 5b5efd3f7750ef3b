import { keyProblem } from '../base/kv-limits.js';
import { KvCommand, type KvExpectation, type KvRecord, KvResult } from '../gen/raftctl/v1/kv.js';
import { RegisterValue } from '../gen/raftctl/v1/register.js';
import { KvMachine } from '../kv/machine/index.js';
import { NO_BYTES } from '../kv/machine/records.js';
import type { AppliedCommand, StateTxn } from '../node/ports.js';
import { RegisterMachine } from '../state-machine/index.js';
import { encode, tryDecode } from '../wire/index.js';
import { isJson, sameJson } from './old-json.js';
import { OldKeys } from './old-keys.js';

/** The key-value store, with the rules for old entries. Their results keep values as JSON. */
export class UpgradedKvMachine extends KvMachine {
  applyOld(txn: StateTxn, command: AppliedCommand, oldFormat: number): Uint8Array {
    if (command.kind === 'raw') return NO_BYTES;
    const keys = new OldKeys(txn);
    const result = run(keys, command, oldFormat);
    if (result.applied && oldFormat > 1) keys.advancePast(command.revision);
    return encode(KvResult, result);
  }
}

/** The register, with the rules for old entries. */
export class UpgradedRegisterMachine extends RegisterMachine {
  applyOld(txn: StateTxn, command: AppliedCommand, oldFormat: number): Uint8Array {
    const revision = oldFormat > 1 ? command.revision : RegisterValue.decode(this.read(txn, NO_BYTES)).version + 1;
    return this.apply(txn, { ...command, revision });
  }
}

const refused: KvResult = { applied: false, version: 0 };

function run(keys: OldKeys, { payload, revision, index, resultBytesMax }: AppliedCommand, oldFormat: number): KvResult {
  const op = tryDecode(KvCommand, payload)?.op;
  if (op?.$case !== 'put' && op?.$case !== 'delete' && op?.$case !== 'compareAndSet') return refused;
  if (keyProblem(op.value.key) !== undefined) return refused;
  const key = Buffer.from(op.value.key);
  const before = keys.get(key);
  const omitted = (before?.value.length ?? 0) > resultBytesMax && { value: '', valueOmitted: true };
  const prev =
    op.$case === 'put' && op.value.omitPrev ? undefined : before && { key: op.value.key, ...before, ...omitted };
  if (op.$case === 'delete') {
    keys.delete(key);
    return { applied: before !== undefined, prev, version: 0 };
  }
  const { value } = op.value;
  const versionBefore = before?.version ?? 0;
  const isExpected = op.$case === 'put' || matches(op.value.expect, before);
  if (!isExpected || !isJson(value)) return { applied: false, prev, version: versionBefore };
  const version = oldFormat > 1 ? revision : versionBefore + 1;
  keys.delete(key);
  keys.add(key, { value, version, modifiedIndex: index });
  return { applied: true, prev, version };
}

function matches(expect: KvExpectation | undefined, record: KvRecord | undefined): boolean {
  const condition = expect?.condition;
  switch (condition?.$case) {
    case 'absent':
      return condition.value === (record === undefined);
    case 'version':
      return condition.value === (record?.version ?? 0);
    case 'value':
      return record !== undefined && isJson(condition.value) && sameJson(record.value, condition.value);
    case undefined:
      return false;
  }
}
