import type { Client } from '../../src/client/index.js';
import { proposeStream } from '../../src/client/propose-stream.js';
import { KvCommand } from '../../src/gen/raftctl/v1/kv.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { keyOf, valueText } from '../generator/calls.js';

/** The key-value machine ignores this entry. */
const filler = { kind: CommandKind.RAW, payload: new Uint8Array() };

/**
 * Writes keys 0 to `keys` - 1 once each, over one stream.
 * @param withLog alternates the command kind to prevent batching, so that the log grows with the keys
 * @throws if a write is refused
 */
export async function fillKeys({ context }: Client, keys: number, valueBytes: number, withLog = false): Promise<void> {
  const value = valueText(valueBytes);
  function* puts() {
    for (let number = 0; number < keys; number++) {
      const payload = KvCommand.encode({ op: { $case: 'put', value: { key: keyOf(number), value } } }).finish();
      yield { kind: CommandKind.MACHINE, payload };
      if (withLog && number % 2 === 1) yield filler;
    }
  }
  for await (const outcome of proposeStream(context, puts())) if ('failed' in outcome) throw outcome.failed;
}
