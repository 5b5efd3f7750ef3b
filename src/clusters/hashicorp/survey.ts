/** The answers of the servers of Vault, Nomad or Consul, before they are judged. */
import { hostOf, parseAddress, withoutScheme } from '../../base/address.js';
import { optional, RaftctlError } from '../../base/errors.js';
import { poll } from '../../base/poll.js';
import type { CommitMark, Latency } from '../../model/figures.js';
import type { Automation, Certificate, Finding, NotChecked, Observation, Outage } from '../../model/observation.js';
import type { Target } from '../model.js';
import { contextOf } from '../probing/http.js';
import { type PortProbe, probePort } from '../probing/port-probe.js';

export interface Survey {
  readonly cluster: Observation['cluster'];
  readonly servers: readonly Server[];
  /** The id of the server that leads, by its own word or by that of a voter. */
  readonly leader: string | undefined;
  /** Whether the leader has itself answered as the leader, directly or through another server. */
  readonly isLeaderHeard: boolean;
  /** The result of a read for which the leader asks a majority, if the product has one. */
  readonly isVerified?: boolean | undefined;
  /** Whether the leader has committed the end of its log in time, if it tells both indexes. */
  readonly commits?: boolean | undefined;
  /** Other voters may exist, so their absence proves nothing. */
  readonly isPartial?: boolean | undefined;
  /** Set if the Raft ports have certificates of the operator. Vault makes and renews its own. */
  readonly peerTls?: 'yes' | 'unknown' | undefined;
  readonly outage?: Outage | undefined;
  readonly latency?: Latency | undefined;
  readonly automation?: Automation | undefined;
  /** Endpoints that do not answer, and that belong to no server that is known. */
  readonly strays: readonly Silence[];
  readonly findings: readonly Finding[];
  readonly notChecked: readonly NotChecked[];
}

/** A server in the Raft configuration. */
export interface Peer {
  readonly id: string;
  readonly name: string;
  /** `HOST:PORT` of Raft. */
  readonly address?: string | undefined;
  readonly role: 'voter' | 'learner' | 'none';
}

/** A peer, with all that is known of it. */
export interface Server extends Peer {
  readonly own?: OwnWord | undefined;
  /** Its HTTP address, if that is known and does not answer. */
  readonly silence?: Silence | undefined;
  readonly port?: PortProbe | undefined;
  /** The leader has heard from it since this look began. */
  readonly isHeard?: boolean | undefined;
  /** The source that calls it unhealthy or failed. Good news from autopilot or gossip may be 40 s old, so only bad news counts. */
  readonly missedBy?: 'leader' | 'peers' | undefined;
  /** Its index in the log, as autopilot had it at the start of the look. */
  readonly reportedIndex?: number | undefined;
  /** Set if it follows the leader, but has not stored its entries in time. */
  readonly isStalled?: boolean | undefined;
  /** The Raft address that it has by its own word, if the configuration lists another one. */
  readonly movedTo?: string | undefined;
  readonly staysLearner?: boolean | undefined;
  readonly servingProblem?: string | undefined;
  readonly restartProblem?: string | undefined;
  readonly version?: string | undefined;
  readonly startedMs?: number | undefined;
}

/** A server's own report. */
export interface OwnWord {
  readonly url: string;
  readonly certificates: readonly Certificate[];
  /** Set if it takes no part in Raft: `sealed`. */
  readonly state?: string | undefined;
  /** Whether it follows the survey's leader. Undefined if its answers do not tell. */
  readonly follows: boolean | undefined;
  readonly term?: number | undefined;
  readonly commit?: number | undefined;
  readonly commitMark?: CommitMark | undefined;
  readonly applied?: number | undefined;
  readonly lastEntry?: { readonly term: number; readonly index: number } | undefined;
  /** The type of Vault's seal, such as `shamir`. */
  readonly seal?: string | undefined;
  /** The directory that has its folder `raft`. */
  readonly dataDir?: string | undefined;
}

/** The state of a server that has lost its data, or has never had any. */
export const uninitialized = 'uninitialized';

export interface Silence {
  readonly url: string;
  readonly error: RaftctlError;
}

/**
 * The peer on the host of a URL. If several share the host, it is the one whose Raft port is the next, as by default.
 * This only labels an address that was given. No address is ever derived from a peer.
 */
export function peerAt<Listed extends Peer>(url: string, peers: readonly Listed[]): Listed | undefined {
  const http = parseAddress(withoutScheme(url));
  const onHost = peers.filter(({ address = '' }) => hostOf(address) === http?.host);
  if (onHost.length === 1) return onHost[0];
  return onHost.find(({ address = '' }) => parseAddress(address)?.port === (http?.port ?? 0) + 1);
}

interface PortOptions {
  readonly signal: AbortSignal | undefined;
  /** The byte that makes a Raft port switch to TLS, if the servers use it. */
  readonly tlsByte?: number | undefined;
}

/** Connects to the Raft ports of these peers, if the target allows that. */
export async function probePeers(target: Target, peers: readonly Peer[], { signal, tlsByte }: PortOptions) {
  const tls = tlsByte === undefined ? undefined : { context: contextOf(target), preamble: Uint8Array.of(tlsByte) };
  const probes = new Map<string, PortProbe>();
  const probe = async ({ id, address = '' }: Peer) => {
    const parsed = parseAddress(address);
    if (parsed) probes.set(id, await probePort(parsed, { timeoutMs: target.dialTimeoutMs, signal, tls }));
  };
  if (target.discover) await Promise.all(peers.map(probe));
  return probes;
}

/** A value for each server that changes whenever the leader hears from it. */
export type Stamps = ReadonlyMap<string, string | undefined>;

/** Waits until the leader has heard from these servers again. @returns those that it has heard from in time */
export async function heardAgain(
  ids: readonly string[],
  first: Stamps,
  read: () => Promise<Stamps>,
  timeoutMs: number,
) {
  const heard = new Set<string>();
  const awaited = ids.filter((id) => first.get(id) !== undefined);
  const isDone = async () => {
    const stamps = await optional(read());
    for (const id of awaited) if (![undefined, first.get(id)].includes(stamps?.get(id))) heard.add(id);
    return stamps === undefined || heard.size === awaited.length;
  };
  if (awaited.length > 0) await poll(isDone, { intervalMs: 200, timeoutMs });
  return heard;
}

/** The time of a read counts only if it was made, and has succeeded. */
export function latencyOf(of: Latency['of'], { result, ms }: { result: unknown; ms: number }): Latency {
  return { of, ms: result === undefined || result instanceof RaftctlError ? undefined : ms };
}

/** A check that a failed call has prevented. A denied call names the right that it needs. */
export function prevented(check: string, { code, facts, message }: RaftctlError): NotChecked {
  return { check, reason: code === 'E_PERMISSION' && facts[0] ? `${facts[0]} (${message})` : message };
}

/** Whether a call has failed for a reason that says nothing about the leader, such as a rate limit. */
export function saysNothing(result: unknown): result is RaftctlError {
  const codes = ['E_OVERLOADED', 'E_PERMISSION', 'E_REFUSED', 'E_VERSION_SKEW', 'E_NOT_RAFTNODE'];
  return result instanceof RaftctlError && codes.includes(result.code);
}
