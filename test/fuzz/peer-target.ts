import { TransportServiceService } from '../../src/gen/raftctl/v1/transport.js';
import type { Chance } from './chance.js';
import { classify } from './classify.js';
import { fuzzNode } from './control-target.js';
import type { Target } from './fuzzing.js';
import { mutate } from './mutations.js';
import { peerFrames, snapshotParts } from './peer-frames.js';

const { connect, sendSnapshot } = TransportServiceService;

/** Sends message streams and snapshot streams as a peer, with some parts corrupted. */
export const fuzzPeer: Target = (seed, budget) =>
  fuzzNode(seed, budget, async (client, chance, { clusterId, snapshot }) => {
    const isSnapshot = chance.oneIn(4);
    const parts = isSnapshot ? snapshotParts(clusterId, snapshot, chance) : peerFrames(clusterId, chance);
    const { path } = isSnapshot ? sendSnapshot : connect;
    const timeoutMs = chance.pick([30, 100, 300]);
    return classify(
      path,
      await client.call({ path, messages: corrupt(parts, chance), timeoutMs, neverEnds: chance.oneIn(4) }),
    );
  });

/** Mutates some parts. Sometimes also drops one, repeats one, or reverses the order. */
function corrupt(parts: readonly Buffer[], chance: Chance): Buffer[] {
  const corrupted = parts.map((part) => (chance.oneIn(3) ? mutate(part, chance) : part));
  const at = chance.int(0, corrupted.length);
  const [one] = corrupted.slice(at, at + 1);
  switch (chance.int(0, 12)) {
    case 0:
      corrupted.splice(at, 1);
      break;
    case 1:
      if (one !== undefined) corrupted.push(one);
      break;
    case 2:
      corrupted.reverse();
      break;
    default:
  }
  return corrupted;
}
