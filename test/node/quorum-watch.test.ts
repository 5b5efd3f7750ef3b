import { expect, it } from 'vitest';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { Member } from '../../src/gen/raftctl/v1/member.js';
import { QuorumWatch } from '../../src/node/health/quorum.js';
import type { LinkStatus } from '../../src/node/ports.js';

type Traits = Partial<Member> & { declinesLeadership?: boolean };

/** The view of voter 1. Nodes 2 and 3 vote too, and node 4 is a learner. */
function mayAnyLead(traits: Record<number, Traits>, preferredZone = ''): boolean {
  const nodes = [1, 2, 3, 4].map((id) => ({ id, ...traits[id] }));
  return new QuorumWatch({
    options: { id: 1, transport: { links: () => nodes.slice(1) as LinkStatus[] } },
    applied: { confState: ConfState.create({ voters: [1, 2, 3], learners: [4] }) },
    members: nodes.map((node) => Member.create(node)),
    preference: { zone: preferredZone },
  }).mayAnyLead;
}

/** The view of voter 1 of five, with these round trips to the others. `null` is a peer that is down. */
function isDistant(rttsMs: readonly (number | undefined | null)[]): boolean {
  const links = rttsMs.map((rttMs, at) => ({ id: at + 2, connected: rttMs !== null, baseRttMs: rttMs ?? undefined }));
  return new QuorumWatch({
    options: { id: 1, transport: { links: () => links as LinkStatus[] } },
    applied: { confState: ConfState.create({ voters: [1, 2, 3, 4, 5] }) },
    members: [],
    preference: { zone: '' },
  }).isDistant;
}

it('the quorum is reachable as soon as a link is up, without waiting for the next tick', () => {
  const link = { id: 2, connected: false };
  const quorum = new QuorumWatch({
    options: { id: 1, transport: { links: () => [link] as LinkStatus[] } },
    applied: { confState: ConfState.create({ voters: [1, 2, 3] }) },
    members: [],
    preference: { zone: '' },
  });
  expect(quorum.isReachable).toBe(false);
  link.connected = true;
  expect(quorum.isReachable).toBe(true);
});

it.each([
  ['the next region is lost', [1, null, null, 240]],
  ['all other regions are far', [1, 80, 80, 240]],
])('the quorum is distant if %s', (_, rttsMs) => {
  expect(isDistant(rttsMs)).toBe(true);
});

it.each([
  ['the next region is near', [1, 10, 10, 240]],
  ['a peer that is back has no round trip yet', [1, undefined, null, 240]],
  ['too few voters are up', [1, null, null, null]],
])('the quorum is not distant if %s', (_, rttsMs) => {
  expect(isDistant(rttsMs)).toBe(false);
});

it('the next leader matters if a voter declines to lead', () => {
  expect(mayAnyLead({})).toBe(true);
  expect(mayAnyLead({ 2: { declinesLeadership: true } })).toBe(false);
});

it('the next leader matters if priorities differ', () => {
  expect(mayAnyLead({ 2: { priority: 0 } })).toBe(true);
  expect(mayAnyLead({ 2: { priority: 5 } })).toBe(false);
});

it('the next leader matters if only some followers are in the preferred zone', () => {
  const zones = { 1: { zone: 'paris' }, 2: { zone: 'paris' }, 3: { zone: 'ohio' } };
  expect(mayAnyLead(zones)).toBe(true);
  expect(mayAnyLead(zones, 'paris')).toBe(false);
});

it('the leader itself and learners do not count', () => {
  expect(mayAnyLead({ 1: { priority: 5 } })).toBe(true);
  expect(mayAnyLead({ 4: { priority: 5, declinesLeadership: true } })).toBe(true);
});
