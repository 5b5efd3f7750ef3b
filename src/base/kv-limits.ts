import { RaftctlError } from './errors.js';

/** Maximum length of a key, in UTF-8 bytes. */
export const KV_KEY_BYTES_MAX = 1024;
/** Maximum nesting of a value. It bounds the stack that a replica needs to compare two values. */
export const KV_JSON_DEPTH_MAX = 128;
/** Maximum number of pairs in one page of a listing. */
export const KV_LIST_LIMIT_MAX = 1000;
/** A page ends when its keys and values reach this size. It always has at least one pair. */
export const KV_LIST_BYTES_MAX = 1024 * 1024;
/** Keys that one command may compare or delete, and that one lease may have. Must be the same on all nodes. */
export const KV_COMMAND_KEYS_MAX = 100_000;
/** Maximum size of the pairs in the response to a range or a transaction. */
export const KV_ANSWER_BYTES_MAX = 256 * 1024 * 1024;

/** Why a key is invalid; undefined if it is valid. */
export function keyProblem(key: string): string | undefined {
  if (key === '') return 'the key is empty';
  return keyPartProblem(key);
}

/** Like `keyProblem`, for a prefix or a list cursor, which may be empty. */
export function keyPartProblem(part: string): string | undefined {
  const length = Buffer.byteLength(part);
  if (length > KV_KEY_BYTES_MAX) return `the key has ${length} bytes, more than ${KV_KEY_BYTES_MAX}`;
  if (!part.isWellFormed()) return 'the key is not well-formed text: it has half of a surrogate pair';
  return undefined;
}

/** Why a value is invalid; undefined if it is valid. */
export function jsonProblem(text: string): string | undefined {
  if (text === '') return 'the value is empty, which is not JSON';
  if (!text.isWellFormed()) return 'the value is not well-formed text: it has half of a surrogate pair';
  const depth = nestingDepth(text);
  if (depth > KV_JSON_DEPTH_MAX) return `the value is nested ${depth} deep, more than ${KV_JSON_DEPTH_MAX}`;
  try {
    JSON.parse(text);
    return undefined;
  } catch {
    return 'the value is not JSON';
  }
}

/** @throws RaftctlError E_USAGE for an invalid key */
export function checkKey(key: string): void {
  refuse(keyProblem(key));
}

/** @throws RaftctlError E_USAGE for an invalid prefix or list cursor */
export function checkKeyPart(part: string): void {
  refuse(keyPartProblem(part));
}

/** @throws RaftctlError E_USAGE for an invalid value */
export function checkJson(text: string): void {
  refuse(jsonProblem(text));
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new RaftctlError('E_USAGE', problem);
}

/** The deepest nesting of a JSON text, or 0 if it has too few brackets to exceed the limit. */
function nestingDepth(text: string): number {
  if (!hasManyBrackets(text)) return 0;
  let depth = 0;
  let deepest = 0;
  let quoted = false;
  for (let at = 0; at < text.length; at += 1) {
    const char = text[at];
    if (quoted && char === '\\') at += 1;
    else if (char === '"') quoted = !quoted;
    else if (quoted) continue;
    else if (char === '[' || char === '{') {
      depth += 1;
      deepest = Math.max(deepest, depth);
    } else if (char === ']' || char === '}') depth -= 1;
  }
  return deepest;
}

/** Fast path for large values: `indexOf` is many times faster than a loop over the characters. */
function hasManyBrackets(text: string): boolean {
  let count = 0;
  for (const bracket of ['[', '{']) {
    for (let at = text.indexOf(bracket); at >= 0; at = text.indexOf(bracket, at + 1)) {
      if (++count > KV_JSON_DEPTH_MAX) return true;
    }
  }
  return false;
}
