/** A cluster of no product: a leads the voters a, b and c, whose ids are UUIDs. */
import type { Advice, Member, Observation } from '../../src/model/observation.js';

export const idOf = (name: string) => `${name.repeat(8)}-0000-4000-8000-000000000000`;

export const advice: Advice = {
  start: ({ name }) => [`START ${name}`],
  replace: ({ name }) => [`REPLACE ${name}`],
  recover: () => ['RECOVER'],
  grow: () => ['GROW'],
  renew: ({ use }) => [`RENEW ${use}`],
  handOver: () => 'HAND OVER',
};

export type Changes = Readonly<Record<string, Partial<Member>>>;

export function cluster(changes: Changes = {}, whole: Partial<Observation> = {}): Observation {
  const members = [...new Set(['a', 'b', 'c', ...Object.keys(changes)])].map(
    (name, at): Member => ({
      id: idOf(name),
      name,
      role: 'voter',
      address: `http://127.0.0.1:${at + 1}000`,
      peerAddresses: [`127.0.0.1:${at + 1}001`],
      liveness: 'live',
      seenBy: 'itself',
      replicates: true,
      applied: 40,
      commit: 40,
      lag: 0,
      version: '1.0',
      certificates: [],
      details: {},
      ...changes[name],
    }),
  );
  return {
    cluster: { id: '', name: 'prod' },
    leader: { id: idOf('a') },
    quorum: 'proven',
    voterSets: [members.filter(({ role }) => role === 'voter').map(({ id }) => id)],
    members,
    certificates: [],
    findings: [],
    notChecked: [],
    details: {},
    ...whole,
  };
}
