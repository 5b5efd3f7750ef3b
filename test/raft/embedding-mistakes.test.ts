import { describe, expect, test } from 'vitest';
import { Group } from '../../src/library/storage-tests/group.js';
import {
  decodeConfChange,
  EMPTY,
  type Entry,
  encodeConfChange,
  isConfChangeEntry,
  MemStorage,
  Message,
  MessageType,
  parseConfChange,
  RawNode,
} from '../../src/raft/index.js';
import { bytes, entry, message, text } from './network.js';

const inMemory = { create: () => new MemStorage(), reopen: (same: MemStorage) => same };

/** A program with default settings. It ignores the result of `advance`, as programs for etcd/raft do. */
class Program {
  state = '';
  readonly node: RawNode;
  onChange = (change: Entry) => this.storage.setConfState(this.node.applyConfChange(decodeConfChange(change)));

  constructor(
    readonly storage = MemStorage.withConfState({ voters: [1] }),
    applied?: number,
  ) {
    this.node = new RawNode({ id: 1, applied }, storage);
  }

  work(): this {
    while (this.node.hasReady()) {
      const ready = this.node.ready();
      this.storage.write(ready);
      if (ready.snapshot !== undefined) this.state = text(ready.snapshot.data);
      for (const committed of ready.committedEntries) {
        if (isConfChangeEntry(committed)) this.onChange(committed);
        else this.state += text(committed.data);
      }
      this.node.advance(ready);
    }
    return this;
  }

  /** Becomes the leader, and commits each letter. */
  lead(letters = ''): this {
    this.work().node.campaign();
    for (const letter of letters) this.work().node.propose(EMPTY, bytes(letter));
    return this.work();
  }

  addLearners(...learners: number[]): this {
    this.node.proposeMembershipChange({ voters: [1], learners });
    return this.work();
  }
}

describe('settings', () => {
  test('an id is enough', () => {
    expect(new Program().node.raft.config).toMatchObject({ preVote: true, checkQuorum: true });
  });

  test.each([
    ['{"id":1,"electionTicks":5}', 'there is no setting electionTicks'],
    ['{"id":"1"}', 'not the string "1"'],
    ['{}', 'id must be a whole number'],
  ])('%s is refused', (options, cause) => {
    expect(() => new RawNode(JSON.parse(options), new MemStorage())).toThrow(cause);
  });

  test('a restarted node does not repeat its read tokens for new contexts', () => {
    const token = (context: string) => new Program().node.raft.forwardedReads.add(bytes(context));
    expect(token('read 1')).not.toEqual(token('read 2'));
  });
});

describe('the loop', () => {
  test('loses no entry if it ignores each LightReady', () => expect(new Program().lead('abc').state).toBe('abc'));

  test('gets no entry twice if it reads a LightReady late', () => {
    const program = new Program().lead();
    program.node.propose(EMPTY, bytes('a'));
    const ready = program.node.ready();
    program.storage.write(ready);
    const light = program.node.advance(ready);
    expect([program.work().state, light.committedEntries]).toEqual(['a', []]);
  });

  test('is told if it does not write a Ready', () => {
    const { node } = new Program().lead();
    node.propose(EMPTY, bytes('a'));
    expect(() => node.advance(node.ready())).toThrow('before its snapshot and entries were in storage');
  });

  test('is told if it compacts entries that it has not applied', () => {
    const { node, storage } = new Program().lead();
    node.propose(EMPTY, bytes('a'));
    const ready = node.ready();
    storage.write(ready);
    storage.compact(storage.lastIndex());
    expect(() => node.advance(ready)).toThrow('compacted up to 2, but entry 2 is not applied');
  });
});

describe('bytes', () => {
  test('a string is refused', () => {
    const program = new Program().lead();
    expect(() => program.node.propose(EMPTY, JSON.parse('"a"'))).toThrow('data must be a Uint8Array, not string');
    expect(program.lead('b').state).toBe('b');
  });

  test('a Buffer stays a Buffer, and changes to it or to a committed entry do not reach the log', () => {
    const { node, storage } = new Program().lead();
    const buffer = Buffer.from('a');
    node.propose(buffer, buffer);
    node.readIndex(buffer);
    buffer.fill(0);
    const ready = node.ready();
    storage.write(ready);
    const [committed] = node.advance(ready).committedEntries;
    expect(`${committed?.data}${committed?.context}${ready.readStates[0]?.requestContext}`).toBe('aaa');
    committed?.data.fill(0);
    expect(new Program(storage).lead().state).toBe('a');
  });

  test('without guardEntries they are shared', () => {
    const storage = MemStorage.withConfState({ voters: [1] });
    const node = new RawNode({ id: 1, guardEntries: false }, storage);
    Object.assign(new Program(storage), { node }).lead();
    const data = bytes('a');
    node.propose(EMPTY, data);
    expect(node.ready().entries[0]?.data).toBe(data);
  });

  test('a transport may clone, repeat and overwrite messages, but is told not to use JSON', async () => {
    const group = await Group.ofThree(inMemory);
    group.delivers = (message) => {
      const { node } = group.member(message.to);
      expect(() => node.step(JSON.parse(JSON.stringify(message)))).toThrow('not as JSON');
      const received = Message.encode(message).finish();
      node.step(Message.decode(received));
      node.step(structuredClone(message));
      received.fill(0);
      for (const { data } of message.entries) data.fill(0);
      return false;
    };
    await group.propose('a');
    await group.expectAgreement('a');
  });
});

describe('a restart', () => {
  /** Entries 2 to 5 are `abcd`. The snapshot is at 4, and the log begins at 4. */
  function compacted(): MemStorage {
    const { storage } = new Program().lead('abcd');
    storage.createSnapshot(4, storage.confState, bytes('abc'));
    storage.compact(3);
    return storage;
  }

  test.each([
    [undefined, 'abcd'],
    [2, 'abcd'],
    [3, 'cd'],
    [5, ''],
  ])('with applied %s hands out "%s"', (applied, state) => {
    expect(new Program(compacted(), applied).lead().state).toBe(state);
  });

  test('names an applied index that the log cannot continue', () => {
    const storage = compacted();
    expect(() => new Program(storage, 6)).toThrow('applied is 6, but the log ends at 5');
    storage.compact(5);
    expect(() => new Program(storage, 2)).toThrow('the state is at entry 4, but the log is compacted up to 5');
  });

  test('completes a hard state that is older than the log, and names one that is newer', () => {
    const storage = compacted();
    storage.write({ entries: [entry(6, 7)], hs: { term: 1, vote: 1, commit: 1 } });
    expect(new Program(storage, 3).node.raft.hardState).toEqual({ term: 7, vote: 0, commit: 3 });
    storage.setHardState({ term: 7, vote: 0, commit: 9 });
    expect(() => new Program(storage)).toThrow('the hard state was written before');
  });

  test('knows that all changes but the last are committed', () => {
    const { storage } = new Program().lead().addLearners(2).addLearners(2, 3);
    storage.setHardState({ term: 1, vote: 1, commit: 0 });
    expect(new Program(storage).node.raft.raftLog.committed).toBe(2);
  });

  test('completes a bootstrap whose hard state was not written', () => {
    const { node, storage } = new Program(new MemStorage());
    node.bootstrap([{ id: 1, context: EMPTY }]);
    storage.append(node.ready().entries);
    expect(new Program(storage).lead('a').state).toBe('a');
  });

  test('finds members that were never stored, also after a snapshot', () => {
    const program = new Program().lead();
    const { node, storage } = program;
    program.onChange = (change) => void node.applyConfChange(decodeConfChange(change));
    const last = program.addLearners(2, 3).storage.lastIndex();
    const learners = () => new Program(storage, last).node.raft.tracker.toConfState().learners;
    expect(learners()).toEqual([2, 3]);
    expect(storage.createSnapshot(last, storage.confState, EMPTY).metadata?.confState?.learners).toEqual([2, 3]);
    storage.compact(last);
    expect(learners()).toEqual([2, 3]);
  });

  test('finds them also if the log had a later change at the time of the snapshot', () => {
    const program = new Program().lead();
    const { node, storage } = program;
    program.onChange = (change) => void node.applyConfChange(decodeConfChange(change));
    const applied = program.addLearners(2).storage.lastIndex();
    program.addLearners(2, 3);
    storage.createSnapshot(applied, storage.confState, EMPTY);
    storage.compact(applied);
    expect(new Program(storage, applied).node.raft.tracker.toConfState().learners).toEqual([2]);
  });
});

describe('a change of the members', () => {
  test('may be applied late and twice, and the next one waits for it', () => {
    const program = new Program().lead();
    const { onChange } = program;
    const queue: Entry[] = [];
    program.onChange = (change) => void queue.push(change, change);
    program.addLearners(2, 3);
    expect(() => program.addLearners(4)).toThrow('unapplied conf change at index 2');
    program.onChange = onChange;
    queue.forEach(onChange);
    expect(program.work().addLearners(4).storage.confState).toMatchObject({ learners: [4], votersOutgoing: [] });
  });

  test('that is never applied is named', () => {
    const program = new Program().lead();
    program.onChange = () => {};
    program.addLearners(2);
    expect(() => Array.from({ length: 200 }, () => program.node.tick())).toThrow('entry 2 changes the members');
  });

  test('that no node could apply is refused', () => {
    const program = new Program().lead();
    const change = { transition: 0, changes: parseConfChange('r1'), context: EMPTY };
    expect(program.node.confChangeRefusal(change)).toBe('removed all voters');
    program.node.proposeConfChange(EMPTY, change);
    expect(program.lead('a').state).toBe('a');
  });

  test('from a peer must fit its base', () => {
    const { node, storage } = new Program();
    const change = { transition: 0, changes: parseConfChange('r1'), context: EMPTY, base: storage.confState };
    const entries = [{ ...entry(1, 1), ...encodeConfChange(change) }];
    expect(() => node.step(message(MessageType.APPEND, { from: 2, term: 1, entries }))).toThrow(
      'does not fit its base',
    );
  });

  test.each([true, false])('reaches a node that already lists itself; from a snapshot: %s', async (compacts) => {
    const group = await Group.ofThree(inMemory);
    await group.propose('a');
    if (compacts) await group.member(1).snapshotAndCompact();
    await group.start(4, [1, 2, 3, 4]);
    group.member(1).node.proposeMembershipChange({ voters: [1, 2, 3, 4] });
    await group.expectAgreement('a', [1, 2, 3, 4]);
  });
});
