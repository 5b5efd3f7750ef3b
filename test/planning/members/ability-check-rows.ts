import { features } from '../../../src/base/peer-facts.js';
import { PromoteWhen } from '../../../src/gen/raftctl/v1/member.js';
import type { PlanningFacts, SaidFacts } from '../../../src/planning/members/index.js';
import type { CheckRow } from './node-check-rows.js';

const three = { voters: [1, 2, 3] };
const five = { voters: [1, 2, 3, 4, 5] };
const fourth = { learners: [4], peers: [4] };
const manual = { promotion: { when: PromoteWhen.MANUAL, voterDownMs: 0 } };
const all = [...features];

const saying = (said: Record<number, SaidFacts>): Partial<PlanningFacts> => ({
  said: new Map(Object.entries(said).map(([id, facts]) => [Number(id), facts])),
});
const knows = (...known: string[]): SaidFacts => ({
  version: '0.2.0',
  abilities: { features: known, certificateNames: [] },
});

/** A minimal model of TLS: a certificate is valid for the addresses that it names. */
const overTls: Partial<PlanningFacts> = {
  certificateMismatch: (address, names) => (names.includes(address) ? undefined : 'no such name'),
};
const twoExpired = { ...overTls, ...saying({ 2: { hasBadCertificate: true }, 3: { hasBadCertificate: true } }) };
const shows = (...certificateNames: string[]): SaidFacts => ({ abilities: { features: all, certificateNames } });

/** Cases for the checks of features and certificates. */
export const abilityCheckRows: CheckRow[] = [
  ['feature-compat', three, {}, fourth, 'ok: 4 did not report this yet'],
  ['feature-compat', three, {}, { voters: [1, 3] }, 'ok: 0 new nodes, with the 10 features that the cluster uses'],
  [
    'feature-compat',
    three,
    saying({ 4: knows(...all) }),
    fourth,
    'ok: 1 new node, with the 10 features that the cluster uses',
  ],
  [
    'feature-compat',
    three,
    saying({ 4: knows(...all.filter((feature) => !['election-votes', 'taken-addresses'].includes(feature))) }),
    fourth,
    'fail: n4 (0.2.0) does not understand election-votes, which the cluster uses; n4 (0.2.0) does not understand taken-addresses, which the cluster uses: upgrade first',
  ],
  // During a rolling upgrade new features are not in use yet, so another old node may join.
  [
    'feature-compat',
    three,
    saying({ 2: knows('control-entries'), 4: knows('control-entries') }),
    { learners: [4], peers: [4] },
    'ok: 1 new node, with the 1 feature that the cluster uses',
  ],

  [
    'learner-ready',
    { voters: [1, 2, 3], learners: [4] },
    { live: new Set([1, 2, 3]) },
    { voters: [1, 2, 3, 4], ...manual },
    'ok: n4 is not live: the change waits until it is ready',
  ],

  ['tls-identity', three, saying({ 4: shows('elsewhere') }), fourth, 'ok: the nodes do not use TLS'],
  ['tls-identity', three, overTls, { voters: [1, 3] }, 'ok: 0 certificates compared with the address'],
  [
    'tls-identity',
    three,
    { ...overTls, ...saying({ 4: shows('10.0.0.4:7400') }) },
    { learners: [4, 5], peers: [4, 5] },
    'ok: 1 certificate compared with the address; 5 did not report this yet',
  ],
  [
    'tls-identity',
    three,
    { ...overTls, ...saying({ 4: shows('DNS:n9.example', 'IP Address:10.0.0.9') }) },
    fourth,
    'fail: the certificate of n4 is for DNS:n9.example, IP Address:10.0.0.9, not for 10.0.0.4:7400',
  ],
  [
    'tls-identity',
    three,
    { ...overTls, ...saying({ 4: shows() }) },
    fourth,
    'fail: the certificate of n4 has no names, not for 10.0.0.4:7400',
  ],
  [
    'tls-identity',
    five,
    twoExpired,
    { voters: [1, 2, 3] },
    'fail: expired or misnamed certificate on n2, n3: {1,2,3} has no majority without such voters',
  ],
  [
    'tls-identity',
    five,
    twoExpired,
    { voters: [1, 2, 4] },
    'warn: expired or misnamed certificate on n2: new nodes may not connect; renew first, or replace all such members in one change',
  ],
  ['tls-identity', five, twoExpired, { voters: [1, 4, 5] }, 'ok: 0 certificates compared with the address'],
  // A majority that already needs such voters must be able to replace them one by one.
  [
    'tls-identity',
    three,
    twoExpired,
    { voters: [1, 2] },
    'warn: expired or misnamed certificate on n2: new nodes may not connect; renew first, or replace all such members in one change',
  ],
  [
    'tls-identity',
    { voters: [1, 2, 3, 4] },
    twoExpired,
    { voters: [1, 2, 3] },
    'fail: expired or misnamed certificate on n2, n3: {1,2,3} has no majority without such voters',
  ],
  // A voter that is down does not make up for them.
  [
    'tls-identity',
    five,
    { ...overTls, ...saying({ 2: { hasBadCertificate: true } }), live: new Set([1, 2, 3, 4]) },
    { voters: [1, 2, 5] },
    'fail: expired or misnamed certificate on n2: {1,2,5} has no majority without such voters',
  ],
  // An unchanged address is not checked again.
  [
    'tls-identity',
    three,
    { ...overTls, ...saying({ 3: shows('elsewhere') }) },
    { voters: [1, 3] },
    'ok: 0 certificates compared with the address',
  ],
];
