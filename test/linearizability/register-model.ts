import type { Answer, Call } from './history.js';

/** The state of a correct register. */
export interface RegisterState {
  /** Null if absent. */
  readonly value: string | null;
  /** The last known version. If `isKnown` is false, the real version is higher. */
  readonly version: number;
  readonly isKnown: boolean;
}

/** The initial state. */
export const ABSENT: RegisterState = { value: null, version: 0, isKnown: true };

/**
 * Returns the state after a call, or undefined if the result is impossible. A version may rise by any amount, because
 * all registers share one sequence.
 * @param answer undefined if the outcome is unknown
 */
export function stepRegister(state: RegisterState, call: Call, answer: Answer | undefined): RegisterState | undefined {
  const written = writtenBy(state, call);
  if (answer === undefined) return written === undefined ? state : { ...state, value: written, isKnown: false };
  if ((call.f === 'read' ? answer.value : answer.prev) !== state.value) return undefined;
  if (call.f === 'cas' && answer.swapped !== (written !== undefined)) return undefined;
  const { version } = answer;
  const value = written === undefined ? state.value : written;
  if (value === null) return version === 0 ? { ...state, value } : undefined;
  const isRight = written === undefined && state.isKnown ? version === state.version : version > state.version;
  return isRight ? { value, version, isKnown: true } : undefined;
}

/** The value that a call writes; undefined if it writes none. */
function writtenBy(state: RegisterState, call: Call): string | null | undefined {
  switch (call.f) {
    case 'read':
      return undefined;
    case 'write':
      return call.value;
    case 'delete':
      return null;
    case 'cas':
      return state.value === call.from ? call.to : undefined;
  }
}
