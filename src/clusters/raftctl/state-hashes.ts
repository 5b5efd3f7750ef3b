import { formatBytes } from '../../base/words.js';
import type { Client, GetStateHashResponse } from '../../client/index.js';
import { awaitStateHash, beginStateHash } from '../../client/state-hash.js';
import { hashPhaseNames } from '../../client/wire-names.js';
import type { StateHashes } from '../upkeep.js';

/** The leader appends an entry, and each node hashes its state after applying it. */
export function stateHashesOf(client: Client): StateHashes {
  return {
    async begin(at, bytesPerSecond) {
      const { index } = await beginStateHash(client.context, at, bytesPerSecond);
      return {
        point: BigInt(index),
        unit: 'index',
        hashOf: async (id, deadlineMs) =>
          toHash(await awaitStateHash(client.context, Number(id), index, deadlineMs), index),
      };
    },
  };
}

export function toHash(answer: GetStateHashResponse, index: number) {
  const { hash, records, bytes } = answer;
  const phase = hashPhaseNames[answer.phase];
  if (phase === 'done') return { hash, records, bytes };
  if (phase === 'waiting') return { skipped: `has applied up to ${answer.appliedIndex}, not to ${index} yet` };
  if (phase === 'running') return { skipped: `is still hashing: ${formatBytes(bytes)} so far` };
  return { skipped: answer.reason || 'has no hash for that index' };
}
