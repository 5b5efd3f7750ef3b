import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { MESSAGE_PROPOSALS_MAX } from '../../../src/base/limits.js';
import { Command, CommandKind, ProposeStreamRequest } from '../../../src/gen/raftctl/v1/proposal.js';
import { decodeProposalBatch } from '../../../src/server/raftctl/proposal-batch.js';

const session = fc.record({
  clientId: fc.string({ minLength: 1, maxLength: 16 }),
  sequence: fc.integer({ min: 5, max: Number.MAX_SAFE_INTEGER }),
  lowestPending: fc.integer({ min: 0, max: 5 }),
});
const proposal = fc.record({
  kind: fc.constantFrom(CommandKind.RAW, CommandKind.MACHINE),
  payload: fc.uint8Array({ maxLength: 300 }),
  session: fc.option(session, { nil: undefined }),
});

/** A message with one command of these bytes. */
function only(bytes: readonly number[]) {
  const [command] = decodeProposalBatch(Buffer.from([0x12, bytes.length, ...bytes])).commands;
  return command;
}

describe('proposals of a stream', () => {
  it('decode to what the client encoded', async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.array(proposal, { maxLength: 5 }), (firstTag, commands) => {
        const batch = decodeProposalBatch(ProposeStreamRequest.encode({ firstTag, commands }).finish());
        expect(batch.firstTag).toBe(firstTag);
        expect(batch.commands).toEqual(commands);
      }),
    );
  });

  it('match the generated decoder after another command of the same client', async () => {
    const first = Command.encode({
      kind: CommandKind.RAW,
      payload: Buffer.of(1),
      session: { clientId: 'client', sequence: 7, lowestPending: 3 },
    }).finish();
    const mutated = fc.record({
      at: fc.nat({ max: first.length - 1 }),
      byte: fc.nat({ max: 255 }),
      cut: fc.nat({ max: 3 }),
    });
    await fc.assert(
      fc.property(mutated, ({ at, byte, cut }) => {
        const second = first.slice(0, first.length - cut);
        second[at] = byte;
        const message = [first, second].flatMap((command) => [0x12, command.length, ...command]);
        const [, read] = decodeProposalBatch(Buffer.from(message)).commands;
        if (read === undefined || read instanceof RaftctlError) return;
        expect({ ...read, payload: [...read.payload] }).toEqual({
          ...Command.decode(second),
          payload: [...Command.decode(second).payload],
        });
      }),
      { numRuns: 3000 },
    );
  });

  it('may have their fields in any order', () => {
    const reversed = [0x1a, 1, 9, 0x08, 1];
    expect(only(reversed)).toEqual({ kind: CommandKind.RAW, payload: Buffer.of(9) });
  });

  it.each([
    ['the cluster’s own', [0x08, 3]],
    ['the cluster’s own in the end', [0x08, 1, 0x1a, 0, 0x08, 3]],
    ['the cluster’s own, written long', [0x08, 0x83, 0]],
    ['no kind', [0x1a, 1, 9]],
    ['a client id that is no text', [0x08, 1, 0x12, 5, 0x0a, 1, 0xff, 0x10, 1]],
    ['cut short', [0x08, 1, 0x1a, 9, 1]],
    ['nothing', []],
  ])('are refused one by one: %s', (_, bytes) => {
    const refusal = only(bytes);
    expect(refusal).toBeInstanceOf(RaftctlError);
    expect(refusal).toMatchObject({ code: 'E_USAGE' });
  });

  it('are refused together if a message has too many', () => {
    const message = (count: number, ...command: number[]) =>
      Buffer.from(Array.from({ length: count }, () => [0x12, command.length, ...command]).flat());
    const raw = [0x08, CommandKind.RAW];
    expect(decodeProposalBatch(message(MESSAGE_PROPOSALS_MAX, ...raw)).commands).toHaveLength(MESSAGE_PROPOSALS_MAX);
    expect(() => decodeProposalBatch(message(MESSAGE_PROPOSALS_MAX + 1, ...raw))).toThrow(
      'more than 1024 commands in one',
    );
    expect(decodeProposalBatch(message(64)).commands).toHaveLength(64);
    expect(() => decodeProposalBatch(message(65))).toThrow(
      'more than 64 commands that cannot be taken, the last as kind: must be RAW or MACHINE',
    );
  });

  it('match the generated decoder for any bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        const command = only([...bytes]);
        if (command === undefined || command instanceof RaftctlError) return;
        expect([CommandKind.RAW, CommandKind.MACHINE]).toContain(command.kind);
        expect(command).toEqual(Command.decode(Buffer.from(bytes)));
      }),
    );
  });
});
