/** Thresholds that nodes, planners and commands must judge alike. */

/** By default, a member counts as caught up if it lags by at most this many entries. */
export const MAX_LAG_DEFAULT = 1000;

/** The longest client id of a session. */
export const CLIENT_ID_BYTES_MAX = 64;

/** Results kept per session. Beyond that the lowest sequence is dropped, as if the client had its answer. */
export const SESSION_RESULTS_MAX = 1024;

/** Proposals in one message of a stream. A message blocks the node's event loop while it is decoded. */
export const MESSAGE_PROPOSALS_MAX = 1024;

/** From this round trip on, two nodes count as being in different regions. */
export const DISTANT_RTT_MS = 20;

/** From this round trip on, a write spends most of its time on the network. */
export const NETWORK_BOUND_RTT_MS = 50;

/** 24 days. A longer timeout overflows Node's timers, and the 32 bits in which a grpc-js server holds it. */
export const TIMEOUT_MS_MAX = 24 * 86_400_000;

/** The deadline of a node's announcement. Each one connects anew, which takes four round trips with TLS. */
export const ANNOUNCE_TIMEOUT_MS = 4000;

/** Connected nodes send each other a ping this often. */
export const PING_INTERVAL_MS = 1000;
/** After this much silence, a peer has missed a ping. */
export const MISSED_PING_MS = 1500;
/** The longest wait for a silent peer whose line may be full of entries. */
export const CONGESTED_SILENCE_MS_MAX = 10_000;
/** A snapshot transfer has stalled after this long without a chunk. On a slow line, one chunk takes seconds. */
export const SNAPSHOT_STILL_MS_MAX = 15_000;
/** A link that kept breaking counts as repaired after it has worked for this long. */
export const STEADY_LINK_MS = 30_000;

type Link = { readonly connected: boolean; readonly lastSeenMs?: number | undefined };

/** Whether a link is open and has missed no ping. A link to a peer that is cut off stays open for up to 3 s. */
export function isLinkAlive(link: Link): boolean {
  return link.connected && (link.lastSeenMs ?? 0) < MISSED_PING_MS;
}

/** Whether a node has a live link to node `id`. */
export function hears({ links }: { readonly links: readonly (Link & { id: number })[] }, id: number): boolean {
  return links.some((link) => link.id === id && isLinkAlive(link));
}

/** Whether a peer has stopped answering the leader. @param recentActive from the leader's progress of the peer */
export function isSilent(lastSeenMs: number, recentActive: boolean, electionTimeoutMs: number): boolean {
  if (lastSeenMs >= MISSED_PING_MS) return true;
  return !recentActive && lastSeenMs >= Math.max(electionTimeoutMs, PING_INTERVAL_MS);
}

const NAME_BYTES_MAX = 128;

/** Why a text cannot be a name or a zone, starting with "must"; undefined if it can. */
export function nameProblem(name: string): string | undefined {
  if (Buffer.byteLength(name) > NAME_BYTES_MAX) return `must be at most ${NAME_BYTES_MAX} bytes`;
  return /\p{C}/u.test(name) ? 'must not have control characters' : undefined;
}
