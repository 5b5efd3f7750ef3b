/** The file that `member plan` writes and `member apply` reads: an engine's fields, sealed by a hash. */
import { createHash } from 'node:crypto';
import { messageOf, type RaftctlError, usageError } from '../../base/errors.js';
import { documents } from '../../input/formats.js';
import { readDocument } from '../../input/read-file.js';
import { isDeeperThan, isMapping } from '../../input/yaml-file.js';
import type { PlanFile } from './engine.js';
import { isJointPlanFile } from './joint/plan-file.js';
import { isStepPlanFile } from './single-steps/plan-file.js';

/** Completes a plan file. `sha256` covers all other fields, as compact JSON with sorted keys. */
export function sealPlan<Fields extends PlanFile>(fields: Fields, now: Date) {
  const content = { apiVersion: 'raftctl/v1' as const, createdAt: now.toISOString(), ...fields };
  return { ...content, sha256: sealOf(content) };
}

/** Reads a plan file. @throws RaftctlError E_USAGE, E_TOO_LARGE */
export function readPlanFile(path: string): Promise<PlanFile> {
  return readDocument(path, documents.ChangePlanFile, (text, name) => parsePlanFile(name, text));
}

/** Parses a plan file. @throws RaftctlError E_USAGE if it is truncated, edited or not a plan */
export function parsePlanFile(path: string, text: string): PlanFile {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (thrown) {
    throw unusable(path, `it is truncated, or not JSON: ${messageOf(thrown)}`);
  }
  if (!isMapping(parsed) || (parsed['kind'] !== 'ChangePlanFile' && parsed['kind'] !== 'StepPlanFile')) {
    throw unusable(path, 'it was not written by raftctl member plan');
  }
  if (parsed['apiVersion'] !== 'raftctl/v1') throw unusable(path, 'it is from another version of raftctl');
  const { sha256, ...content } = parsed;
  // This protects the recursion in `inOrder`. A real plan has only a few levels.
  if (isDeeperThan(32, content)) throw unusable(path, 'it has an invalid field');
  if (sha256 !== sealOf(content)) throw unusable(path, 'it was edited after it was made, or is damaged');
  if (isStepPlanFile(parsed) || isJointPlanFile(parsed)) return parsed;
  throw unusable(path, 'it has an invalid field');
}

function unusable(path: string, why: string): RaftctlError {
  return usageError(`${path} is not a valid plan: ${why}`, 'make a new one: raftctl member plan … --out FILE');
}

function sealOf(content: unknown): string {
  return createHash('sha256')
    .update(JSON.stringify(inOrder(content)))
    .digest('hex');
}

/** The same value with the keys of every object in order. */
function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inOrder);
  if (!isMapping(value)) return value;
  const entries = Object.entries(value).map(([key, part]): [string, unknown] => [key, inOrder(part)]);
  return Object.fromEntries(entries.sort(([left], [right]) => (left < right ? -1 : 1)));
}
