import { describe, expect, it } from 'vitest';
import { Message } from '../../src/gen/raft/v1/raft.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { Inbox } from '../../src/node/loop/inbox.js';

const proposal = (bytes: number) => ({
  kind: CommandKind.RAW,
  payload: new Uint8Array(bytes),
  onOutcome: () => {},
  position: 0,
  startedMs: 0,
});
const messages = (count: number) => Array.from({ length: count }, () => Message.create({}));

describe('the inbox', () => {
  it('returns each item once', () => {
    const inbox = new Inbox({ inboxItemsMax: 10, inboxBytesMax: 100 });
    inbox.offerMessages(messages(2));
    inbox.tick();
    inbox.offerProposal(proposal(5));

    const batch = inbox.drain(1);
    expect([batch.messages.length, batch.ticks, batch.proposals.length]).toEqual([2, 1, 1]);
    const empty = inbox.drain(1);
    expect([empty.messages.length, empty.ticks, empty.proposals.length]).toEqual([0, 0, 0]);
  });

  it('refuses proposals while it is full, by count or by bytes', () => {
    const byNumber = new Inbox({ inboxItemsMax: 2, inboxBytesMax: 1000 });
    expect([1, 2, 3].map(() => byNumber.offerProposal(proposal(1)))).toEqual([true, true, false]);
    byNumber.drain(1);
    expect(byNumber.offerProposal(proposal(1))).toBe(true);

    const byBytes = new Inbox({ inboxItemsMax: 10, inboxBytesMax: 100 });
    expect(byBytes.offerProposal(proposal(60))).toBe(true);
    expect(byBytes.offerProposal(proposal(60))).toBe(false);
  });

  it('accepts a proposal of any size when it is empty', () => {
    const inbox = new Inbox({ inboxItemsMax: 10, inboxBytesMax: 10 });
    expect(inbox.offerProposal(proposal(1000))).toBe(true);
  });

  it('drops the messages that do not fit and says how many', () => {
    const inbox = new Inbox({ inboxItemsMax: 3, inboxBytesMax: 100 });
    expect(inbox.offerMessages(messages(2))).toBe(0);
    expect(inbox.offerMessages(messages(4))).toBe(3);
    expect(inbox.drain(1).messages).toHaveLength(3);
  });

  it('applies the byte limit to entries, but not to heartbeats and votes', () => {
    const inbox = new Inbox({ inboxItemsMax: 10, inboxBytesMax: 100 });
    const append = (bytes: number) => Message.fromPartial({ entries: [{ data: new Uint8Array(bytes) }] });
    expect(inbox.offerMessages([append(500)])).toBe(0);
    expect(inbox.offerMessages([append(1), Message.create({}), append(2), Message.create({})])).toBe(2);
    expect(inbox.drain(1).messages.map(({ entries }) => entries.length)).toEqual([1, 0, 0]);
    expect(inbox.offerMessages([append(60), append(60)])).toBe(1);
  });

  it('holds proposals back while the disk is busy, and passes messages and ticks', () => {
    const inbox = new Inbox({ inboxItemsMax: 10, inboxBytesMax: 100 });
    inbox.offerProposal(proposal(1));
    inbox.offerMessages(messages(1));
    inbox.tick();
    const busy = inbox.drain(0);
    expect([busy.messages.length, busy.ticks, busy.proposals.length]).toEqual([1, 1, 0]);
    expect(inbox.drain(1).proposals).toHaveLength(1);
  });

  it('gives out a share of the proposals in order, and frees only their bytes', () => {
    const inbox = new Inbox({ inboxItemsMax: 10, inboxBytesMax: 100 });
    for (const bytes of [10, 15, 20, 25, 30]) inbox.offerProposal(proposal(bytes));
    const quarter = () => inbox.drain(1 / 4).proposals.map(({ payload }) => payload.length);
    expect(quarter()).toEqual([10, 15]);
    expect(inbox.offerProposal(proposal(26))).toBe(false);
    expect(inbox.offerProposal(proposal(24))).toBe(true);
    expect([quarter(), quarter(), quarter(), quarter(), quarter()]).toEqual([[20], [25], [30], [24], []]);
  });

  it('makes up for only a few ticks after a long pause', () => {
    const inbox = new Inbox({ inboxItemsMax: 10, inboxBytesMax: 100 });
    for (let i = 0; i < 100; i++) inbox.tick();
    expect(inbox.drain(1).ticks).toBe(3);
  });
});
