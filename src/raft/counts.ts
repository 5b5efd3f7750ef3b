/** Whether the value is a valid index, term or size: a non-negative safe integer. */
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
