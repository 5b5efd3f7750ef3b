// Control and text-direction characters that JSON.stringify does not escape, and that a terminal obeys.
// YAML's readers also take U+2028 and U+2029 for line breaks, and refuse the last three.
export const unsafePattern = /[\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/g;

/** Escapes JSON so that it is safe to show on a terminal. */
export function safeJson(text: string): string {
  return text.replace(unsafePattern, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
