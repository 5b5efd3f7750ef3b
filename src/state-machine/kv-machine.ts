import { jsonProblem, keyProblem } from '../base/kv-limits.js';
import {
  KvAnswer,
  KvCommand,
  type KvCompareAndSet,
  type KvExpectation,
  type KvPair,
  KvRecord,
  KvResult,
} from '../gen/raftctl/v1/kv.js';
import type { AppliedCommand, StateMachine, StateTxn, StateView } from '../node/ports.js';
import { decode, encode, stateMemory, tryDecode } from '../wire/index.js';
import { describeBytes, jsonLine, quoted } from './describe-bytes.js';
import { answerQuery, keyBytes, readPair, withoutValue } from './kv-queries.js';
import { sameJson } from './same-json.js';

const NO_RESULT = new Uint8Array();

/**
 * A replicated map from string keys to JSON texts, which are stored byte for byte. A key's version is the store's
 * revision at its last write, or 0 if it does not exist. Conditions are evaluated when the command is applied.
 *
 * Commands are `KvCommand`, results `KvResult`, queries `KvQuery`, answers `KvAnswer`. Raw proposals have no effect.
 */
export class KvMachine implements StateMachine {
  readonly name = 'kv';

  apply(txn: StateTxn, command: AppliedCommand): Uint8Array {
    if (command.kind === 'raw') return NO_RESULT;
    return encode(KvResult, run(txn, tryDecode(KvCommand, command.payload), command));
  }

  shorten(result: Uint8Array): Uint8Array {
    const { prev, ...outcome } = decode(KvResult, result);
    return encode(KvResult, { ...outcome, prev: prev && withoutValue(prev) });
  }

  read(view: StateView, query: Uint8Array): Uint8Array {
    return encode(KvAnswer, answerQuery(view, query));
  }

  describe(kind: 'machine' | 'raw', payload: Uint8Array): string {
    if (kind === 'raw') return `raw ${describeBytes(payload)}`;
    const op = tryDecode(KvCommand, payload)?.op;
    switch (op?.$case) {
      case 'put':
        return `put ${quoted(op.value.key)} = ${jsonLine(op.value.value)}`;
      case 'delete':
        return `delete ${quoted(op.value.key)}`;
      case 'compareAndSet':
        return `cas ${quoted(op.value.key)} ${describeExpectation(op.value.expect)} -> ${jsonLine(op.value.value)}`;
      case undefined:
        return `unknown kv command, ${describeBytes(payload)}`;
    }
  }
}

const refused: KvResult = { applied: false, version: 0 };

function run(txn: StateTxn, command: KvCommand | undefined, applied: AppliedCommand): KvResult {
  const op = command?.op;
  if (op === undefined || keyProblem(op.value.key) !== undefined) return refused;
  switch (op.$case) {
    case 'put': {
      const { key, value, omitPrev } = op.value;
      if (omitPrev) return write(txn, key, value, applied);
      const prev = readPair(txn, key, applied.resultBytesMax);
      return { prev, ...write(txn, key, value, applied) };
    }
    case 'delete':
      return remove(txn, op.value.key, applied.resultBytesMax);
    case 'compareAndSet':
      return compareAndSet(txn, op.value, applied);
  }
}

function write(txn: StateTxn, key: string, value: string, { revision: version, index }: AppliedCommand): KvResult {
  if (jsonProblem(value) !== undefined) return { applied: false, version: versionOf(readPair(txn, key)) };
  txn.put(keyBytes(key), encode(KvRecord, { value, version, modifiedIndex: index }, stateMemory));
  return { applied: true, version };
}

function remove(txn: StateTxn, key: string, prevBytesMax: number): KvResult {
  const prev = readPair(txn, key, prevBytesMax);
  if (prev === undefined) return refused;
  txn.delete(keyBytes(key));
  return { applied: true, prev, version: 0 };
}

function compareAndSet(txn: StateTxn, { key, expect, value }: KvCompareAndSet, applied: AppliedCommand): KvResult {
  const prev = readPair(txn, key, applied.resultBytesMax);
  const version = versionOf(prev);
  const mustCompare = prev?.valueOmitted === true && expect?.condition?.$case === 'value';
  const isExpected = matches(expect, mustCompare ? readPair(txn, key) : prev);
  return { prev, ...(isExpected ? write(txn, key, value, applied) : { applied: false, version }) };
}

function versionOf(pair: KvPair | undefined): number {
  return pair?.version ?? 0;
}

function matches(expect: KvExpectation | undefined, pair: KvPair | undefined): boolean {
  const condition = expect?.condition;
  switch (condition?.$case) {
    case 'absent':
      return condition.value === (pair === undefined);
    case 'version':
      return condition.value === versionOf(pair);
    case 'value':
      return pair !== undefined && jsonProblem(condition.value) === undefined && sameJson(pair.value, condition.value);
    case undefined:
      return false;
  }
}

function describeExpectation(expect: KvExpectation | undefined): string {
  const condition = expect?.condition;
  switch (condition?.$case) {
    case 'absent':
      return condition.value ? 'if absent' : 'if present';
    case 'version':
      return `if version ${condition.value}`;
    case 'value':
      return `if ${jsonLine(condition.value)}`;
    case undefined:
      return 'on a condition that never holds';
  }
}
