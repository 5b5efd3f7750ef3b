/** Copies for `Config.guardEntries`, so that the log shares no memory with the application. */
import { type Entry, type Message, MessageType } from '../gen/raft/v1/raft.js';
import { RaftError } from './errors.js';

/** A copy of the same class. The `slice` of a Node buffer would share its memory. */
function copyBytes(bytes: Uint8Array): Uint8Array {
  return bytes.length === 0 ? bytes : Uint8Array.prototype.slice.call(bytes);
}

/** Copies an argument. @throws RaftError of kind `invalid-argument` if it is not bytes */
export function copyArgument(name: string, bytes: Uint8Array): Uint8Array {
  if (bytes instanceof Uint8Array) return copyBytes(bytes);
  const hint = bytes === undefined ? 'an argument is missing' : 'encode it, for example with TextEncoder';
  throw new RaftError('invalid-argument', `${name} must be a Uint8Array, not ${typeof bytes}: ${hint}`);
}

export function copyEntry({ entryType, term, index, data, context }: Entry): Entry {
  return { entryType, term, index, data: copyBytes(data), context: copyBytes(context) };
}

const WITH_ENTRIES = [MessageType.APPEND, MessageType.PROPOSE, MessageType.READ_INDEX, MessageType.READ_INDEX_RESP];

/** Copies only the fields that the type uses, because the others are not validated. */
export function copyMessage(message: Message): Message {
  const { msgType, entries, context, snapshot } = message;
  return {
    ...message,
    entries: WITH_ENTRIES.includes(msgType) ? entries.map(copyEntry) : [],
    context: copyBytes(context),
    snapshot:
      msgType === MessageType.SNAPSHOT && snapshot ? { ...snapshot, data: copyBytes(snapshot.data) } : undefined,
  };
}
