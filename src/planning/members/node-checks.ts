/** Checks of the identity and resources of each node. A fact that is unknown never fails a check. */

import { describeSkew, trustedClock, ZERO_CLOCK } from '../../base/clock-skew.js';
import { ANNOUNCE_TIMEOUT_MS } from '../../base/limits.js';
import { DATA_FORMAT, describeFormat, formatMismatch, replaceCommand, sameReleaseHint } from '../../base/peer-facts.js';
import { counted, formatBytes, formatDuration } from '../../base/words.js';
import { addedIds, type CheckInput, fail, ok, type Verdict, warn } from './check-input.js';
import { fatalZone } from './placement/distances.js';
import { expected } from './placement/successors.js';
import type { PlanningFacts, SaidFacts } from './planning-facts.js';
import { except, memberIds } from './target.js';
import { STOPPED, tolerance } from './tolerance.js';
import { braces, listIds, nodeName, nounWithIds } from './words.js';

/** Total snapshot traffic that causes a warning. */
const DISK_TRAFFIC_WARN_BYTES = 64 * 1024 * 1024;

/** A receiver needs space for two snapshots: the loaded data, and a file of its own. */
const SNAPSHOTS_FREE_MIN = 2;

/**
 * A removed voter may return only with its old data directory, which the transport then enforces. With an empty disk it
 * would have forgotten its votes and acknowledgements, and committed entries could be lost.
 */
export function idReuse(input: CheckInput): Verdict {
  const { facts } = input;
  const added = addedIds(input);
  const returning = facts.removed.filter(({ member }) => member !== undefined && added.includes(member.id));
  if (returning.length === 0) return ok(`${counted(added.length, 'id')} added, none of which was a voter before`);
  const problems = returning.flatMap(({ member, removedIndex }) => {
    const id = member?.id ?? 0;
    const said = facts.said.get(id)?.instance;
    const left = `${id} was a voter, and left at index ${removedIndex}`;
    if (member?.instance === undefined) return `${left}; its data directory is unknown or from before a recovery`;
    return said !== undefined && said !== member.instance ? `${left}; it comes back with another data directory` : [];
  });
  if (problems.length > 0) return fail(`${problems.join('; ')}: a new node needs an unused id`);
  const ids = listIds(returning.map(({ member }) => member?.id ?? 0));
  return ok(`${ids} was a voter before: it may return with its own data directory only`);
}

/**
 * Whether new nodes belong to another cluster, or to an incarnation of this one from before a recovery. It also names
 * the members whose data is gone, and warns if they stay.
 */
export function nodeIdentity(input: CheckInput): Verdict {
  const { facts, now, target } = input;
  const problems = saidByAdded(input).flatMap(({ id, said }) => {
    const { clusterId = '', incarnation } = said;
    const name = nodeName(facts, id);
    if (clusterId === '') return [];
    if (clusterId !== facts.clusterId) return `${name} belongs to another cluster, ${clusterId}`;
    if (incarnation === facts.incarnation) return [];
    return `${name} has incarnation ${incarnation}, but the cluster is at ${facts.incarnation}: reset it, and use a new id`;
  });
  if (problems.length > 0) return fail(problems.join('; '));
  const wiped = memberIds(now).filter((id) => facts.said.get(id)?.isWiped);
  const describe = (id: number) => `${nodeName(facts, id)} runs without its data directory`;
  const staying = wiped.filter((id) => memberIds(target).includes(id));
  const advice = (id: number) => `${describe(id)}: start it with the old one, or run ${replaceCommand(id)}`;
  if (staying.length > 0) return warn(staying.map(advice).join('; '));
  const { message } = okIfReported(input, 'clusterId', 'of no other cluster');
  return ok([message, ...wiped.map((id) => `${describe(id)}, and leaves`)].join('; '));
}

/** Nodes of the same data format and state machine are compatible, whatever their versions. */
export function versionCompat(input: CheckInput): Verdict {
  const { facts } = input;
  const leader = `the leader (${facts.version})`;
  const problems = saidByAdded(input).flatMap(
    ({ id, said: { abilities } }) =>
      (abilities && formatMismatch(nameAndVersion(facts, id), abilities.dataFormat, leader, DATA_FORMAT)) ?? [],
  );
  if (problems.length > 0) return fail(`${problems.join('; ')}: ${sameReleaseHint}`);
  const own = facts.said.get(facts.leader)?.abilities?.stateMachine;
  for (const { id, said } of saidByAdded(input)) {
    const other = said.abilities?.stateMachine;
    if (own && other && other !== own) {
      return fail(`${nodeName(facts, id)} runs the state machine ${other}, but the cluster runs ${own}`);
    }
  }
  return okIfReported(input, 'abilities', `with ${describeFormat(DATA_FORMAT)}`);
}

/** Warns if the change makes one zone a single point of failure. */
export function zoneSpof(input: CheckInput): Verdict {
  const { facts, now, target } = input;
  const { members } = expected(input);
  if (!members.some(({ id, zone }) => zone && target.voters.includes(id)))
    return ok('the zones of the new voters are not known');
  const after = fatalZone({ members }, target.voters);
  if (after === undefined)
    return ok(`no zone is a single point of failure for the new voters ${braces(target.voters)}`);
  const holds = `zone ${after.zone} has ${nounWithIds('node', after.ids)} of the new voters ${braces(target.voters)}`;
  if (fatalZone(facts, now.voters)) return ok(`${holds}; one zone is already a single point of failure`);
  return warn(`${holds}: it becomes a single point of failure`);
}

/** The rate of the line to a new node is unknown, so the estimate also gives the time on a slow one. */
const SLOW_LINE_BYTES_PER_SECOND = 10_000_000 / 8;

/** Warns if the leader must send large snapshots. */
export function diskTraffic(input: CheckInput): Verdict {
  const { facts } = input;
  const receivers = snapshotReceivers(input);
  if (receivers.length === 0) return ok('no snapshot has to be sent');
  const bytes = facts.snapshotBytes * receivers.length;
  const sender = facts.leader === 0 ? 'the leader' : nodeName(facts, facts.leader);
  const size = facts.snapshotBytes === 0 ? 'unknown size' : formatBytes(facts.snapshotBytes);
  const message = `${sender} must send a snapshot of ${size} to ${listIds(receivers)}, ${formatBytes(bytes)} in all`;
  if (bytes < DISK_TRAFFIC_WARN_BYTES) return ok(message);
  const perSecond = facts.snapshotBytesPerSecondMax;
  const timeAt = (bytesPerSecond: number) => formatDuration((1000 * bytes) / bytesPerSecond);
  const atLimit = `${timeAt(perSecond)} at the limit of ${formatBytes(perSecond)}/s`;
  if (perSecond <= SLOW_LINE_BYTES_PER_SECOND) return warn(`${message}: ${atLimit}`);
  return warn(`${message}: ${atLimit}, but ${timeAt(SLOW_LINE_BYTES_PER_SECOND)} on a line of 10 Mbit/s`);
}

/** Whether the nodes that need a snapshot have disk space for it. */
export function diskSpace(input: CheckInput): Verdict {
  const { facts } = input;
  const needed = SNAPSHOTS_FREE_MIN * facts.snapshotBytes;
  const receivers = snapshotReceivers(input).map((id) => {
    const { diskFreeBytes: free, appendReserveBytes = 0 } = facts.said.get(id) ?? {};
    return { id, free, needs: needed + appendReserveBytes };
  });
  const short = receivers.flatMap(({ id, free = Infinity, needs }) =>
    free < needs ? `${nodeName(facts, id)} has ${formatBytes(free)} free, and needs ${formatBytes(needs)}` : [],
  );
  if (short.length > 0)
    return fail(`${short.join('; ')} for its reserve and a snapshot of ${formatBytes(facts.snapshotBytes)}`);
  const unknown = receivers.filter(({ free }) => free === undefined).map(({ id }) => id);
  if (receivers.length === 0) return ok('no snapshot has to be sent');
  if (unknown.length === 0) return ok('all nodes that need a snapshot have space for it');
  return ok(`the free space of ${listIds(unknown)} is not known; ${formatBytes(needed)} are needed`);
}

/** Members that leave help to tell which clock is wrong, but cause no warning. */
export function clockSkew({ facts, now, target }: CheckInput): Verdict {
  const readings = [...new Set([now, target].flatMap(memberIds))].flatMap((id) => {
    const { clockOffsetMs: aheadMs, rttMs } = facts.said.get(id) ?? {};
    if (aheadMs === undefined) return [];
    // A node reads its clock for an announcement before it connects.
    const delayMsMax = rttMs === undefined && id !== facts.leader ? ANNOUNCE_TIMEOUT_MS : 0;
    return { id, aheadMs, uncertainMs: (rttMs ?? 0) / 2, delayMsMax };
  });
  const trusted = trustedClock(readings);
  const others = trusted === ZERO_CLOCK ? "the leader's" : 'the others';
  const staying = readings.filter(({ id }) => memberIds(target).includes(id));
  const each = staying.flatMap((reading) => {
    const skew = describeSkew(reading, trusted);
    return skew === undefined ? [] : `the clock of ${nodeName(facts, reading.id)} is ${skew} ${others}`;
  });
  if (each.length === 0) return ok(`${counted(staying.length, 'clock')} compared, no skew found`);
  return warn(`${each.join('; ')}: timestamps will be inconsistent`);
}

/** The facts that the new nodes have reported about themselves. */
function saidByAdded(input: CheckInput): { id: number; said: SaidFacts }[] {
  return addedIds(input).map((id) => ({ id, said: input.facts.said.get(id) ?? {} }));
}

/** A passing verdict that also names the new nodes that have not reported `what`. */
function okIfReported(input: CheckInput, what: keyof SaidFacts, sentence: string): Verdict {
  const added = addedIds(input);
  const known = saidByAdded(input).flatMap(({ id, said }) => (said[what] === undefined ? [] : id));
  const silent = except(added, known);
  const parts = [
    ...(known.length > 0 || added.length === 0 ? [`${counted(known.length, 'new node')}, ${sentence}`] : []),
    ...(silent.length > 0 ? [`${listIds(silent)} did not report this yet`] : []),
  ];
  return ok(parts.join('; '));
}

/** The nodes that need entries that the leader has compacted. */
function snapshotReceivers({ facts, now, target }: CheckInput): number[] {
  return memberIds(target).filter((id) => {
    const match = memberIds(now).includes(id) ? facts.progress.get(id)?.match : 0;
    return id !== facts.leader && match !== undefined && match + 1 < facts.firstIndex;
  });
}

/** Whether new nodes support the features in use: those that no member lacks. */
export function featureCompat(input: CheckInput): Verdict {
  const { facts, now } = input;
  const lacking = (ids: readonly number[], feature: string) =>
    ids.filter((id) => facts.said.get(id)?.abilities?.features.includes(feature) === false);
  const inUse = facts.features.filter((feature) => lacking(memberIds(now), feature).length === 0);
  const problems = inUse.flatMap((feature) =>
    lacking(addedIds(input), feature).map(
      (id) => `${nameAndVersion(facts, id)} does not understand ${feature}, which the cluster uses`,
    ),
  );
  if (problems.length > 0) return fail(`${problems.join('; ')}: upgrade first`);
  return okIfReported(input, 'abilities', `with the ${counted(inUse.length, 'feature')} that the cluster uses`);
}

/** Whether the certificates of new or moved nodes match their addresses, and those of the other members are valid. */
export function tlsIdentity(input: CheckInput): Verdict {
  const { facts, target } = input;
  const { certificateMismatch } = facts;
  if (certificateMismatch === undefined) return ok('the nodes do not use TLS');
  const addresses = new Map(facts.members.map(({ id, address }) => [id, address]));
  const dialled = target.members.filter(({ id, address }) => addresses.get(id) !== address);
  const known = dialled.flatMap(({ id, address }) => {
    const names = facts.said.get(id)?.abilities?.certificateNames;
    return names === undefined ? [] : { id, address, names };
  });
  const problems = known.flatMap(({ id, address, names }) => {
    if (certificateMismatch(address, names) === undefined) return [];
    const shown = names.length === 0 ? 'has no names' : `is for ${names.join(', ')}`;
    return `the certificate of ${nodeName(facts, id)} ${shown}, not for ${address}`;
  });
  if (problems.length > 0) return fail(problems.join('; '));
  const silent = dialled.filter(({ id }) => !known.some((other) => other.id === id)).map(({ id }) => id);
  const fit = `${counted(known.length, 'certificate')} compared with the address`;
  return badCertificates(input) ?? ok(silent.length === 0 ? fit : `${fit}; ${listIds(silent)} did not report this yet`);
}

/** A member with an expired certificate counts as live, but only until its links break. */
function badCertificates(input: CheckInput): Verdict | undefined {
  const { facts, now, target } = input;
  const isBad = (id: number) => facts.said.get(id)?.hasBadCertificate === true;
  const names = memberIds(target).flatMap((id) => (isBad(id) ? nodeName(facts, id) : []));
  if (names.length === 0) return undefined;
  const problem = `expired or misnamed certificate on ${names.join(', ')}`;
  const usable = new Set([...facts.live, ...addedIds(input)].filter((id) => !isBad(id)));
  const lacksMajority = (voters: readonly number[]) => tolerance([voters], usable) === STOPPED;
  // If the usable voters are no majority today either, a change is refused only if it removes one of them.
  const isWorse = !lacksMajority(now.voters) || except(now.voters, target.voters).some((id) => usable.has(id));
  if (target.voters.some(isBad) && lacksMajority(target.voters) && isWorse) {
    return fail(`${problem}: ${braces(target.voters)} has no majority without such voters`);
  }
  return warn(`${problem}: new nodes may not connect; renew first, or replace all such members in one change`);
}

function nameAndVersion(facts: PlanningFacts, id: number): string {
  const version = facts.said.get(id)?.version;
  return version === undefined ? nodeName(facts, id) : `${nodeName(facts, id)} (${version})`;
}
