/** Whether it can stand for an index, a term or a number of bytes: a whole number that is not negative, and exact. */
export function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** Whether a node can have this id. */
export function isNodeId(value: number): boolean {
  return isCount(value) && value !== INVALID_ID;
}

/** No bound. Never on the wire. */
export const NO_LIMIT = Number.MAX_SAFE_INTEGER;
/** No node. */
export const INVALID_ID = 0;
/** No entry. */
export const INVALID_INDEX = 0;
