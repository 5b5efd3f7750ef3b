import { formatDuration } from '../base/words.js';
import type { Certificate, Finding, Member } from '../model/observation.js';
import type { Facts, Rules } from './facts.js';
import { namesOf } from './members.js';

/** A certificate is reported this long before it expires. */
const noticeMs = 14 * 24 * 3_600_000;

/** Findings about the dates of certificates: of servers, peers, authorities and this client. */
export const certificateRules: Rules = {
  *ownCertificates(facts) {
    for (const certificate of firstToEnd(facts.seen.certificates, 'client')) {
      yield* judge('your client certificate', certificate, [], facts);
    }
    for (const member of facts.members) {
      const name = namesOf([member], facts.seen);
      for (const certificate of firstToEnd(member.certificates, 'server')) {
        yield* judge(`the certificate of ${name}`, certificate, [member], facts);
      }
      for (const certificate of firstToEnd(member.certificates, 'peer')) {
        yield* judge(`the peer certificate of ${name}`, certificate, [member], facts);
      }
    }
  },

  /** Many chains end at the same authority, which is reported once. */
  *authorities(facts) {
    const keyOf = ({ use, subject, endsMs }: Certificate) => `${use} ${subject} ${endsMs}`;
    const all = [facts.seen, ...facts.members].flatMap(({ certificates }) => certificates);
    const authorities = all.filter(({ use }) => use === 'authority');
    for (const [key, authority] of new Map(authorities.map((one) => [keyOf(one), one]))) {
      const users = facts.members.filter(({ certificates }) => certificates.some((one) => keyOf(one) === key));
      const subject = authority.subject ? ` ${authority.subject}` : '';
      yield* judge(`the certificate of the CA${subject}`, authority, users, facts);
    }
  },
};

function firstToEnd(certificates: readonly Certificate[], use: Certificate['use']): Certificate[] {
  const matching = certificates.filter((certificate) => certificate.use === use);
  return matching.sort((a, b) => a.endsMs - b.endsMs).slice(0, 1);
}

/** Members and clients each check certificates by their own clock, so the later time counts. */
function* judge(words: string, certificate: Certificate, users: readonly Member[], facts: Facts): Iterable<Finding> {
  const { now, localNow, advice } = facts;
  const [nowMs, byClock] =
    localNow > now ? [localNow.getTime(), ', by the clock of this machine'] : [now.getTime(), ''];
  const { use, endsMs, startsMs = 0 } = certificate;
  const isEarly = startsMs > nowMs;
  if (endsMs - nowMs > noticeMs && !isEarly) return;
  const isValid = endsMs > nowMs && !isEarly;
  const time = formatDuration(Math.abs((isEarly ? startsMs : endsMs) - nowMs));
  const state = isEarly ? `is not valid for another ${time}` : isValid ? `expires in ${time}` : `expired ${time} ago`;
  // Open connections outlive a certificate, so only a restart would show the fault. One that is valid fails no check.
  const blocksCallers = !isValid && users.length > 0;
  yield {
    id: 'certificate',
    code: 'W_CERTIFICATE',
    severity: isValid || (use === 'authority' && users.length === 0) ? 'warning' : 'acts-now',
    what: `${words} ${state}${byClock}`,
    ...(blocksCallers && { evidence: ['open connections still work, but new ones fail'], checks: { members: 'warn' } }),
    next: [...advice.renew(certificate, users[0]), 'to list all certificates: raftctl certs check'],
    nodes: users.map(({ id }) => id),
  };
}
