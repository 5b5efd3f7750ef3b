import { DATA_FORMAT } from '../../src/base/peer-facts.js';
import { type EntryType, Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import {
  ConnectRequest,
  PeerFrame,
  PeerHello,
  PeerLane,
  SendSnapshotRequest,
} from '../../src/gen/raftctl/v1/transport.js';
import type { Chance } from './chance.js';

/** The node that the fuzzer impersonates, and the node under test. */
const [sender, receiver] = [2, 1];

const types = [
  MessageType.APPEND,
  MessageType.APPEND,
  MessageType.APPEND_RESPONSE,
  MessageType.REQUEST_VOTE,
  MessageType.REQUEST_VOTE_RESPONSE,
  MessageType.REQUEST_PRE_VOTE,
  MessageType.REQUEST_PRE_VOTE_RESPONSE,
  MessageType.HEARTBEAT,
  MessageType.HEARTBEAT_RESPONSE,
  MessageType.TRANSFER_LEADER,
  MessageType.TIMEOUT_NOW,
  MessageType.READ_INDEX,
  MessageType.READ_INDEX_RESP,
  MessageType.HUP,
  MessageType.SNAPSHOT,
] as const;

/** A valid hello from a cluster member. */
function validHello(clusterId: string): PeerHello {
  return PeerHello.fromPartial({
    abilities: { dataFormat: DATA_FORMAT },
    lane: PeerLane.CONTROL,
    clusterId,
    incarnation: 1,
    from: sender,
    to: receiver,
    address: '127.0.0.1:1',
    version: 'fuzz',
    stateMachine: 'kv',
    configIndex: 1_000_000,
    instance: '2'.repeat(32),
  });
}

/** A well-formed message with random terms and indexes. */
function possibleMessage(chance: Chance, msgType: MessageType = chance.pick(types)): Message {
  const index = chance.int(0, 30);
  const term = chance.int(1, 6);
  const entries = chance
    .list(chance.int(0, 4), () => 0)
    .map((_, at) => ({
      entryType: (chance.oneIn(10) ? chance.int(0, 4) : 0) as EntryType,
      index: index + 1 + at,
      term,
      // Only no-ops: the node would rightly apply any command from a leader.
      data: new Uint8Array(),
      context: new Uint8Array(),
    }));
  return Message.fromPartial({
    ...{ msgType, from: sender, to: receiver, term, index, entries },
    logTerm: index === 0 ? 0 : chance.int(1, term + 1),
    commit: chance.int(0, 40),
    reject: chance.oneIn(4),
    rejectHint: chance.int(0, 40),
    context: chance.bytes(chance.pick([0, 0, 8, 16])),
  });
}

function encoded(frame: PeerFrame['frame']): Buffer {
  return Buffer.from(ConnectRequest.encode({ frame: PeerFrame.fromPartial({ frame }) }).finish());
}

/** The frames of a peer stream: a hello, then batches and pings. */
export function peerFrames(clusterId: string, chance: Chance): Buffer[] {
  const others = chance.list(chance.int(0, 5), () =>
    chance.oneIn(4)
      ? encoded({ $case: 'ping', value: { nonce: chance.int(0, 1000), elsewhere: [], echo: chance.oneIn(2) } })
      : encoded({ $case: 'batch', value: { messages: chance.list(chance.int(0, 4), () => possibleMessage(chance)) } }),
  );
  return [encoded({ $case: 'hello', value: validHello(clusterId) }), ...others];
}

/** The parts of a snapshot stream: the header, then the chunks of the file. */
export function snapshotParts(clusterId: string, file: Buffer, chance: Chance): Buffer[] {
  const confState = { voters: [receiver, sender] };
  const snapshot = { metadata: { index: chance.int(0, 100), term: chance.int(0, 6), confState } };
  const message = Message.fromPartial({ ...possibleMessage(chance, MessageType.SNAPSHOT), snapshot });
  const header = { hello: validHello(clusterId), message, bytes: file.length };
  const parts: Buffer[] = [
    Buffer.from(SendSnapshotRequest.encode({ part: { $case: 'header', value: header } }).finish()),
  ];
  const pieceBytes = chance.int(1, file.length + 1);
  for (let at = 0; at < file.length && parts.length < 20; at += pieceBytes) {
    const value = file.subarray(at, at + pieceBytes);
    parts.push(Buffer.from(SendSnapshotRequest.encode({ part: { $case: 'chunk', value } }).finish()));
  }
  return parts;
}
