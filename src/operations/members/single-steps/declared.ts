/** Turns a member file into the request of `member change`. */
import type { StepMembership } from '../../../clusters/membership.js';
import type { Joiner, SetsRequest } from '../../../planning/members/request.js';
import { isJoinerName } from '../../../planning/members/single-steps/goal.js';
import type { Role, Roster } from '../../../planning/members/single-steps/roster.js';
import type { Declaration } from '../engine.js';

/** @throws RaftctlError as the declaration */
export function declaredRequest(declaration: Declaration, roster: Roster, membership: StepMembership): SetsRequest {
  const members = roster.members.map(({ id, name, peerUrls, role }) => ({
    ...{ id, name, address: peerUrls.join(','), set: role },
    ...{ role: name === '' ? 'not started' : role, zone: null, priority: null },
  }));
  const cluster = { clusterId: roster.clusterId, members, removed: [] };
  const { differences, wanted, joiners: unstarted, entries } = declaration(cluster, membership);
  const words: Record<Role, string[]> = { voter: [], learner: [] };
  const joiners: Joiner[] = [];
  for (const [id, { set, name, address }] of wanted) {
    const word = unstarted.get(id) ?? name ?? '';
    // A voter without an id may be the new member of an interrupted run, and must be live before another one leaves.
    const mayBeNew = differences.length > 0 && set === 'voter' && !entries.get(id)?.hasId;
    const isNew = mayBeNew || unstarted.has(id) || !members.some((member) => member.id === id);
    const joins = isNew && isJoinerName(word) && address !== null && !address.includes(',');
    if (joins) joiners.push({ word, address });
    words[set].push(joins ? word : String(id));
  }
  return { verb: 'change', voters: words.voter, learners: words.learner, joiners };
}
