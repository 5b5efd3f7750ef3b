import { createHash } from 'node:crypto';
import { RaftctlError } from '../../base/errors.js';
import type { CollectedNode } from './collected-node.js';
import type { RecoveryPlan, RestorePlan, RestoreResult } from './plans.js';

/** The kinds of files that recovery and restore write. */
export interface Documents {
  readonly RecoveryFacts: CollectedNode;
  readonly RecoveryPlan: RecoveryPlan;
  readonly RestorePlan: RestorePlan & RestoreResult;
}

/** Raise the version of a plan if applying it gets another result. All nodes must start from the same state. */
const formatVersions: Record<keyof Documents, number> = { RecoveryFacts: 1, RecoveryPlan: 2, RestorePlan: 2 };

/** A document with the SHA-256 of all its other fields, as JSON without spaces. */
export type Sealed<Kind extends keyof Documents> = Documents[Kind] & {
  readonly kind: Kind;
  readonly formatVersion: number;
} & { readonly sha256: string };

/** Adds kind, version and checksum to a document, for writing it to a file. */
export function sealDocument<Kind extends keyof Documents>(kind: Kind, content: Documents[Kind]): Sealed<Kind> {
  const body = { kind, formatVersion: formatVersions[kind], ...content };
  return { ...body, sha256: digestOf(body) };
}

/** Parses and verifies the text of the file `name`. @throws RaftctlError E_USAGE if it is invalid or was changed */
export function openDocument<Kind extends keyof Documents>(kind: Kind, text: string, name: string): Sealed<Kind> {
  const unusable = (reason: string) => new RaftctlError('E_USAGE', `${name} cannot be used: ${reason}`);
  const value = parse(text);
  if (value === undefined) throw unusable('it is truncated, or not JSON');
  const { sha256, ...body } = { ...(typeof value === 'object' ? value : {}) } as Readonly<Record<string, unknown>>;
  if (typeof body['kind'] !== 'string') throw unusable('it is not a recovery or restore file');
  if (body['kind'] !== kind) throw unusable(`it holds a ${body['kind']}, not a ${kind}`);
  if (body['formatVersion'] !== formatVersions[kind]) throw unusable('it is from another version of raftctl');
  if (!isSealedBy(sha256, body)) throw unusable('its checksum does not match: it was changed, or is cut short');
  // The checksum shows that `sealDocument` wrote it.
  return value as Sealed<Kind>;
}

function isSealedBy(sha256: unknown, body: object): boolean {
  try {
    return sha256 === digestOf(body);
  } catch (thrown) {
    // Nested too deeply to serialize, so `sealDocument` cannot have written it.
    if (thrown instanceof RangeError) return false;
    throw thrown;
  }
}

/** SHA-256 of a value as JSON, hex. */
export function digestOf(value: object): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex');
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
