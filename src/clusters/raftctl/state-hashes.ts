import { formatBytes } from '../../base/words.js';
import { hashPhaseNames } from '../../client/wire-names.js';
import type { StateHashes } from '../upkeep.js';
import type { RaftctlAdapter } from './adapter.js';

/** The leader appends an entry, and each node hashes its state after applying it. */
export function stateHashesOf(client: Pick<RaftctlAdapter, 'beginStateHash' | 'awaitStateHash'>): StateHashes {
  return {
    async begin(at, bytesPerSecond) {
      const { index } = await client.beginStateHash(at, bytesPerSecond);
      return {
        point: BigInt(index),
        unit: 'index',
        async hashOf(id, deadlineMs) {
          const answer = await client.awaitStateHash(Number(id), index, deadlineMs);
          const { hash, records, bytes } = answer;
          const phase = hashPhaseNames[answer.phase];
          if (phase === 'done') return { hash, records, bytes };
          if (phase === 'waiting') return { skipped: `has applied up to ${answer.appliedIndex}, not to ${index} yet` };
          if (phase === 'running') return { skipped: `is still hashing: ${formatBytes(bytes)} so far` };
          return { skipped: answer.reason || 'has no hash for that index' };
        },
      };
    },
  };
}
