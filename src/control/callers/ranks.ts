import { permissionOf, permissions } from '../../base/permissions.js';
import type { Caller } from './callers.js';

/**
 * Ranks of callers, by which a node shares what it has.
 *
 * - `stranger`: has not shown who it is, or calls a method that is open to anyone.
 * - `client`: everybody else, and every call that is load, whoever makes it.
 * - `admin`: admins, breakglass and members of the cluster, when they look after the cluster. Some places are kept for them.
 */
export type Rank = 'stranger' | 'client' | 'admin';

/** What callers of one rank may have of a node, all of them together. */
export interface Share {
  /** Calls and streams that are open at once. */
  readonly callsMax: number;
  /** How long the one message of a call may be on its way, in milliseconds. */
  readonly requestMs: number;
  /** How long a caller may leave an answer untaken, in milliseconds. */
  readonly takeMs: number;
}

/**
 * The one table of what each rank may have. Each open call costs some 20 KiB of memory, whatever it asks for. Clients cannot take the last places: those
 * are for admins. What strangers have does not count against the others.
 */
export const defaultShares: Readonly<Record<Rank, Share>> = {
  stranger: { callsMax: 128, requestMs: 1000, takeMs: 5000 },
  client: { callsMax: 8192, requestMs: 30_000, takeMs: 60_000 },
  admin: { callsMax: 8192 + 256, requestMs: 30_000, takeMs: 60_000 },
};

/** Peers are bounded by how many there are, and never refused. */
const peerService = '/raftctl.v1.TransportService/';

/** Whether a method is for what members say to each other all the time. */
export function isPeerMethod(path: string): boolean {
  return path.startsWith(peerService);
}

/** Bytes of the message of a call to a method that is open to anyone. */
export const openMessageBytesMax = 1024;

/** Services of whose calls there are as many as there is load. The others are how somebody finds out what is going on: those are answered. */
const loadServices = ['raftctl.v1.KvService', 'raftctl.v1.RegisterService', 'raftctl.v1.ProposalService'];

const loadPaths: ReadonlySet<string> = new Set(
  loadServices.flatMap((service) => Object.keys(permissions[service] ?? {}).map((method) => `/${service}/${method}`)),
);

/** Whether calls of this method are load. @param path as `/raftctl.v1.KvService/Get` */
export function isLoad(path: string): boolean {
  return loadPaths.has(path);
}

/** The rank of a call. @param caller left out where nobody has said who calls */
export function rankOf(path: string, caller: Pick<Caller, 'standing'> | undefined): Rank {
  const standing = caller?.standing;
  if (standing === undefined) return 'stranger';
  if (isLoad(path)) return 'client';
  if (permissionOf(path) === 'anyone') return 'stranger';
  return standing === 'viewer' || standing === 'operator' ? 'client' : 'admin';
}
