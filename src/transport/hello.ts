import { createHash } from 'node:crypto';
import { type ServerInterceptingCallInterface, status } from '@grpc/grpc-js';
import { type CertificateIdentity, certificateOf, identityIn } from '../base/certificate-identity.js';
import {
  BOOTSTRAP_INDEX,
  describeLoss,
  formatMismatch,
  type LostEntries,
  lossRemedy,
  otherInstance,
  sameReleaseHint,
} from '../base/peer-facts.js';
import type { EntryId, PeerHello } from '../gen/raftctl/v1/transport.js';
import type { PeerIdentity, TransportEvents } from '../node/ports.js';

export type HelloVerdict = { readonly kind: 'accepted' } | Refusal;

interface Refusal {
  readonly kind: 'refused';
  readonly code: status;
  readonly reason: string;
  /** The incarnations of sender and receiver, if they differ. */
  readonly incarnations?: { readonly speaker: number; readonly hearer: number };
  /** The receiver's configuration index, if it shows that the sender was removed. */
  readonly removedAsOf?: number;
  /** The sender knows the receiver as a member that has had other data. */
  readonly isWiped?: boolean;
  /** The receiver has no members yet, and nothing shows it that the sender is one. */
  readonly lacksWitness?: boolean;
  /** Entries that the receiver has lost. */
  readonly lost?: LostEntries;
}

/** The identity in a caller's certificate; `anonymous` if it has none. */
export type ShownCertificate = CertificateIdentity | 'anonymous';

/** Facts about the sender that come from the connection, not from its hello. */
interface SenderFacts {
  /** The id that this node dialled; absent on an inbound stream. */
  readonly dialled?: number;
  /** Present on an inbound TLS stream. */
  readonly certificate?: ShownCertificate | undefined;
}

/** The last committed entry that a peer reported, and its data directory at that time. */
export interface ToldCommit extends EntryId {
  readonly instance: string | undefined;
}

/** The first frame that this node sends to node `to`. */
export function makeHello(identity: PeerIdentity, to: number, told?: ToldCommit): PeerHello {
  const hearerInstance = identity.instanceOf(to);
  return {
    clusterId: identity.clusterId,
    incarnation: identity.incarnation,
    firstConfiguration: identity.firstConfiguration,
    from: identity.nodeId,
    to,
    address: identity.address,
    version: identity.version,
    hearerIsVoter: identity.isVoter(to),
    stateMachine: identity.stateMachine,
    configIndex: identity.configIndex,
    instance: identity.instance,
    hearerInstance: hearerInstance === undefined ? undefined : fingerprintOf(hearerInstance),
    abilities: identity.abilities,
    committed: identity.committed,
    // The id may have been given to another node since.
    hearerCommitted: told !== undefined && told.instance === hearerInstance ? told : undefined,
    answersProbes: true,
    members: identity.memberAddresses?.() ?? [],
    planId: identity.planId,
  };
}

/** Whether two hellos come from one process. A copy of its data directory would advertise another address. */
export function isSameProcess(one: PeerHello, other: PeerHello): boolean {
  return one.instance === other.instance && one.address === other.address;
}

/** Checks a hello, and reports to the node what it reveals: another incarnation, lost data, or a commit. */
export function admit(hello: PeerHello, identity: PeerIdentity, events: TransportEvents, facts: SenderFacts = {}) {
  const verdict = checkHello(hello, identity, facts);
  const { from, incarnation, address, committed } = hello;
  if (verdict.kind === 'accepted') {
    if (committed !== undefined) events.onCommitted?.(committed);
  } else if (verdict.lost !== undefined) {
    events.onLost?.(verdict.lost);
  } else if (verdict.lacksWitness) {
    events.onMembers?.(from, { configIndex: hello.configIndex, members: hello.members.map(({ id }) => ({ id })) });
  } else if (verdict.isWiped) {
    events.onWiped?.([address, ...hello.members.flatMap((member) => (member.id === hello.to ? [] : member.address))]);
  } else if (verdict.incarnations !== undefined && incarnation > identity.incarnation && identity.isKnown(from)) {
    events.onSuperseded?.(from, incarnation, { address, isDialled: facts.dialled !== undefined });
  } else if (verdict.incarnations !== undefined && incarnation > 0 && incarnation < identity.incarnation) {
    events.onOutdated?.(from, incarnation, address);
  }
  return verdict;
}

/** Decides whether this node may talk to the sender of a hello. */
export function checkHello(hello: PeerHello, identity: PeerIdentity, facts: SenderFacts = {}): HelloVerdict {
  const isEitherFresh = hello.clusterId === '' || identity.clusterId === '';
  const refusal =
    checkCertificate(hello, identity, facts) ??
    checkIds(hello, identity, facts) ??
    checkCluster(hello, identity) ??
    (isEitherFresh ? undefined : checkVoterData(hello, identity)) ??
    checkFormat(hello, identity) ??
    checkStateMachine(hello, identity) ??
    checkSenderInstance(hello, identity) ??
    checkEarlierNode(hello, identity, facts) ??
    checkOwnInstance(hello, identity) ??
    checkMember(hello, identity) ??
    (isEitherFresh ? checkFresh(hello, identity) : checkLoss(hello, identity));
  return refusal ?? { kind: 'accepted' };
}

/** Checks an accepted hello against what this node may have learned since: its cluster, and the sender's directory. */
export function recheckHello(hello: PeerHello, identity: PeerIdentity, facts: SenderFacts): Refusal | undefined {
  return (
    checkCluster(hello, identity) ?? checkSenderInstance(hello, identity) ?? checkEarlierNode(hello, identity, facts)
  );
}

/** Returns undefined without TLS. */
export function shownCertificate(
  call: Pick<ServerInterceptingCallInterface, 'getAuthContext'>,
  secured: boolean,
): ShownCertificate | undefined {
  return secured ? (identityIn(certificateOf(call)?.subjectaltname) ?? 'anonymous') : undefined;
}

const refused = (reason: string): Refusal => ({ kind: 'refused', code: status.FAILED_PRECONDITION, reason });
const denied = (reason: string): Refusal => ({ kind: 'refused', code: status.PERMISSION_DENIED, reason });

/** Makes untrusted text safe for log lines and status headers. */
const quoted = (text: string) => JSON.stringify(text.slice(0, 64));

function checkCertificate(hello: PeerHello, identity: PeerIdentity, { certificate }: SenderFacts): Refusal | undefined {
  const { from } = hello;
  if (certificate === undefined) return undefined;
  if (certificate === 'anonymous') return denied(`node ${from} has presented no certificate with an identity`);
  if (certificate.kind !== 'node') return denied(`the certificate of ${certificate.name} is a client's, not a node's`);
  if (certificate.nodeId !== from) {
    return denied(`the certificate is for node ${certificate.nodeId}, but the caller claims to be node ${from}`);
  }
  const nodes = [{ nodeId: from, clusterId: hello.clusterId }, identity];
  const other = nodes.find(({ clusterId }) => clusterId !== '' && clusterId !== certificate.clusterId);
  const certified = `the certificate of node ${from} is for cluster ${certificate.clusterId}`;
  return other && denied(`${certified}, and node ${other.nodeId} belongs to cluster ${quoted(other.clusterId)}`);
}

function checkIds({ from, to }: PeerHello, { nodeId }: PeerIdentity, { dialled }: SenderFacts): Refusal | undefined {
  if (from === 0) return denied('node id 0 is invalid');
  if (from === to || from === nodeId) return denied(`node ${from} speaks to itself: two nodes have one id`);
  if (dialled && from !== dialled) return refused(`node ${from} answers at this address, not node ${dialled}`);
  return to === nodeId ? undefined : refused(`this is node ${nodeId}, not node ${to}`);
}

/** Both nodes must share one history, unless one is fresh. */
function checkCluster(hello: PeerHello, identity: PeerIdentity): Refusal | undefined {
  if (hello.clusterId === '') return undefined;
  if (identity.clusterId === '') return checkSeedCluster(hello, identity);
  if (hello.clusterId !== identity.clusterId) {
    const own = `node ${identity.nodeId} belongs to cluster ${quoted(identity.clusterId)}`;
    return refused(`${own}, node ${hello.from} to ${quoted(hello.clusterId)}`);
  }
  if (hello.incarnation !== identity.incarnation) return otherIncarnation(hello, identity);
  if (hello.planId !== undefined && identity.planId !== undefined && hello.planId !== identity.planId) {
    return refused(`node ${identity.nodeId} and node ${hello.from} have applied different plans`);
  }
  // The first log entry is the same in every cluster, so Raft itself cannot notice that two nodes began differently.
  const [own, other] = [identity.firstConfiguration, hello.firstConfiguration];
  if (own !== undefined && other !== undefined && own !== other) {
    return refused(
      `node ${identity.nodeId} was bootstrapped with ${quoted(own)}, node ${hello.from} with ${quoted(other)}`,
    );
  }
  return undefined;
}

/** A seed reports only the ids of its members, and another cluster may use the same ids. */
function checkSeedCluster(
  { from, clusterId }: PeerHello,
  { nodeId, seedClusterId }: PeerIdentity,
): Refusal | undefined {
  if (seedClusterId === undefined || seedClusterId === clusterId) return undefined;
  return refused(
    `node ${nodeId} asks to join cluster ${quoted(seedClusterId)}, node ${from} belongs to ${quoted(clusterId)}`,
  );
}

/** Every voter has applied a configuration. A voter without one has lost its data and was adopted again. */
function checkVoterData(hello: PeerHello, identity: PeerIdentity): Refusal | undefined {
  const lostData = (id: number) => refused(`voter ${id} has lost its data: remove it and add it again as a new member`);
  if (hello.configIndex === 0 && identity.isVoter(hello.from)) return lostData(hello.from);
  if (identity.configIndex === 0 && hello.hearerIsVoter) return lostData(identity.nodeId);
  return undefined;
}

/** After a recovery or restore, the votes and acknowledgements of the old incarnation are void. */
function otherIncarnation(hello: PeerHello, identity: PeerIdentity): Refusal {
  const [speaker, hearer] = [hello.incarnation, identity.incarnation];
  const [id, old, current] = speaker < hearer ? [hello.from, speaker, hearer] : [identity.nodeId, hearer, speaker];
  const reason =
    `node ${id} has incarnation ${old}, but the cluster is at ${current} now: ` +
    'it was recovered without that node, or that node has not applied the recovery or restore plan';
  return { ...refused(reason), incarnations: { speaker, hearer } };
}

/** Nodes of different formats would apply the same entry differently. */
function checkFormat({ from, abilities }: PeerHello, { nodeId, abilities: own }: PeerIdentity): Refusal | undefined {
  const mismatch = formatMismatch(`node ${from}`, abilities?.dataFormat, `node ${nodeId}`, own.dataFormat);
  return mismatch === undefined ? undefined : refused(`${mismatch}: ${sameReleaseHint}`);
}

function checkStateMachine({ from, stateMachine }: PeerHello, identity: PeerIdentity): Refusal | undefined {
  const { nodeId, stateMachine: own } = identity;
  if (stateMachine === '' || own === '' || stateMachine === own) return undefined;
  return refused(`node ${nodeId} runs state machine ${quoted(own)}, node ${from} runs ${quoted(stateMachine)}`);
}

/** Each node must have the data directory that the other expects. With a new disk it has forgotten its votes. */
function checkSenderInstance({ from, instance }: PeerHello, identity: PeerIdentity): Refusal | undefined {
  const known = identity.instanceOf(from);
  return known === undefined || known === instance ? undefined : refused(otherInstance(from, instance, known));
}

/**
 * A removed learner keeps dialling, and its id may be used again. Until the directory of the new member is recorded,
 * only the address tells the two apart. If the old learner itself returns, the members dial it.
 */
function checkEarlierNode(hello: PeerHello, identity: PeerIdentity, { dialled }: SenderFacts): Refusal | undefined {
  const { from, address, configIndex } = hello;
  const member = identity.memberAddresses?.().find(({ id }) => id === from);
  if (dialled || member === undefined || identity.instanceOf(from) !== undefined) return undefined;
  if (configIndex === 0 || configIndex >= identity.configIndex || address === member.address) return undefined;
  return refused(`node ${from} was removed, and its id was added again at ${member.address}`);
}

function checkOwnInstance(hello: PeerHello, identity: PeerIdentity): Refusal | undefined {
  const { to, hearerInstance } = hello;
  if (hearerInstance === undefined || hearerInstance === fingerprintOf(identity.instance)) return undefined;
  // A sender with an older configuration may not know that the id now belongs to another node.
  if (hello.configIndex < identity.configIndex) return undefined;
  return { ...refused(otherInstance(to, identity.instance, hearerInstance)), isWiped: true };
}

/** Identifies an instance id without revealing it to the receiver. The first 8 digits are kept for messages. */
function fingerprintOf(instance: string): string {
  return instance.slice(0, 8) + createHash('sha256').update(instance).digest('hex').slice(0, 24);
}

/** An unknown sender was either removed, or added in a configuration that this node has not seen yet. */
function checkMember({ from, configIndex }: PeerHello, identity: PeerIdentity): Refusal | undefined {
  if (identity.isKnown(from)) return undefined;
  if (configIndex <= identity.configIndex) {
    const reason = `node ${from} is not a member of the cluster since index ${identity.configIndex} or before`;
    return { ...denied(reason), removedAsOf: identity.configIndex };
  }
  if (identity.configIndex === 0 && identity.seedClusterId === undefined) {
    const reason = `node ${identity.nodeId} has not reached its cluster yet: it waits for a second member, or for an answer from its --join`;
    return { ...denied(reason), lacksWitness: true };
  }
  return denied(
    `node ${from} is not a member as far as node ${identity.nodeId} knows, and no member has told it otherwise: ` +
      `if all members that it knew are gone, start node ${identity.nodeId} with --join HOST:PORT of another one`,
  );
}

/** New nodes join as learners. So a fresh voter is either waiting for the bootstrap, or has forgotten its votes. */
function checkFresh(hello: PeerHello, identity: PeerIdentity): Refusal | undefined {
  if (hello.clusterId === identity.clusterId) {
    return refused(`neither node ${identity.nodeId} nor node ${hello.from} belongs to a cluster`);
  }
  const isSenderFresh = hello.clusterId === '';
  const isVoter = isSenderFresh ? identity.isVoter(hello.from) : hello.hearerIsVoter;
  if (!isVoter) return undefined;
  const refusal = refused(
    `voter ${isSenderFresh ? hello.from : identity.nodeId} has no data: ` +
      'it is not bootstrapped yet, or has lost its data; if so, remove it and add it again as a new member',
  );
  // Only a cluster in its first configuration may still wait for the bootstrap of this node.
  return { ...refusal, isWiped: !isSenderFresh && hello.configIndex > BOOTSTRAP_INDEX };
}

/** Refuses if this node knows that it has lost entries, or if the sender remembers a commit that it lacks. */
function checkLoss({ hearerInstance, hearerCommitted }: PeerHello, identity: PeerIdentity): Refusal | undefined {
  const lost = identity.lost?.(hearerInstance === fingerprintOf(identity.instance) ? hearerCommitted : undefined);
  return lost && { ...refused(`${describeLoss(`node ${identity.nodeId}`, lost)}: ${lossRemedy(lost)}`), lost };
}
