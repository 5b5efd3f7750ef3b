import { expect, test } from 'vitest';
import { AuditRecord, EventType, HistoryEvent } from '../../src/gen/raftctl/v1/history.js';
import { eventsAfter, recordEvent, visibleEvents } from '../../src/node/state/history-records.js';
import { MemoryKeyspace } from '../state-machine/memory-keyspace.js';

const record = (node: number, requestId: string, result = 'ok') =>
  HistoryEvent.create({
    type: EventType.AUDIT,
    node,
    cause: 'node drain',
    audit: AuditRecord.create({ requestId, result }),
  });

test('a record that is sent twice is stored once; the same record from another node is stored too', () => {
  const state = new MemoryKeyspace();
  recordEvent(state, 5, record(1, 'a'));
  recordEvent(state, 6, record(1, 'b'));
  recordEvent(state, 7, record(1, 'a'));
  recordEvent(state, 8, record(2, 'a'));
  expect([...eventsAfter(state, 0, [EventType.AUDIT])].map(({ seq }) => seq)).toEqual([5, 6, 8]);
});

test('audit records are listed only on request', () => {
  const state = new MemoryKeyspace();
  recordEvent(state, 5, record(1, 'a'));
  recordEvent(state, 6, HistoryEvent.create({ type: EventType.LEADER, node: 1 }));
  expect([...eventsAfter(state, 0, [])].map(({ seq }) => seq)).toEqual([6]);
  expect([...eventsAfter(state, 0, [EventType.AUDIT, EventType.LEADER])].map(({ seq }) => seq)).toEqual([5, 6]);
});

test('an unknown outcome is hidden if the next leader records the outcome, in either order', () => {
  const state = new MemoryKeyspace();
  const told = () => {
    const events = [...eventsAfter(state, 0, [EventType.AUDIT])];
    return events.filter(visibleEvents(state)).map(({ seq }) => seq);
  };
  recordEvent(state, 5, record(1, 'a', 'E_OUTCOME_UNKNOWN'));
  recordEvent(state, 6, record(2, 'b'));
  expect(told()).toEqual([5, 6]);
  recordEvent(state, 7, record(2, 'a'));
  recordEvent(state, 8, record(1, 'b', 'E_OUTCOME_UNKNOWN'));
  expect(told()).toEqual([6, 7]);
});

test('an outcome stays unknown if the retry was refused, or another caller used the same id', () => {
  const state = new MemoryKeyspace();
  const another = { ...record(2, 'a'), by: 'mallory' };
  const attempts = [record(1, 'a', 'E_OUTCOME_UNKNOWN'), record(2, 'a', 'E_OVERLOADED'), another];
  attempts.forEach((attempt, at) => {
    recordEvent(state, 5 + at, attempt);
  });
  expect(attempts.filter(visibleEvents(state))).toEqual(attempts);
});
