import { isDeepStrictEqual } from 'node:util';

/** Longer exponents cannot be computed with exactly. */
const EXPONENT_DIGITS_MAX = 15;

/** This limit bounds the stack that a comparison needs. */
const DEPTH_MAX = 128;

/** Whether formats 1 to 4 accepted this value. */
export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
  } catch {
    return false;
  }
  let depth = 0;
  for (let at = 0; at < text.length && depth <= DEPTH_MAX; at = text[at] === '"' ? endOfString(text, at) : at + 1) {
    if (text[at] === '[' || text[at] === '{') depth++;
    if (text[at] === ']' || text[at] === '}') depth--;
  }
  return depth === 0;
}

/**
 * Whether two valid JSON texts are equal, ignoring white space, key order, string escapes and number notation. Numbers
 * are compared exactly, not as doubles. For a duplicate key the last value counts. `isJson` limits the nesting.
 */
export function sameJson(left: string, right: string): boolean {
  return left === right || isDeepStrictEqual(parseExactly(left), parseExactly(right));
}

/** Parses numbers into exact strings. The prefixes `n` and `s` tell them from real strings. */
function parseExactly(text: string): unknown {
  const parts: string[] = [];
  let at = 0;
  while (at < text.length) {
    const start = at;
    if (text[at] === '"') {
      at = endOfString(text, at);
      parts.push('"s', text.slice(start + 1, at));
    } else if (isNumeric(text[at])) {
      while (isNumeric(text[at])) at += 1;
      parts.push('"n', decimalValue(text.slice(start, at)), '"');
    } else {
      while (at < text.length && text[at] !== '"' && !isNumberStart(text[at])) at += 1;
      parts.push(text.slice(start, at));
    }
  }
  return JSON.parse(parts.join(''));
}

/** The position after the string that starts at `at`. */
function endOfString(text: string, at: number): number {
  let end = at + 1;
  while (text[end] !== '"') end += text[end] === '\\' ? 2 : 1;
  return end + 1;
}

function isNumberStart(char: string | undefined): boolean {
  return char === '-' || (char !== undefined && char >= '0' && char <= '9');
}

function isNumeric(char: string | undefined): boolean {
  return isNumberStart(char) || char === '+' || char === '.' || char === 'e' || char === 'E';
}

/** The canonical text of a number: sign, digits without leading or trailing zeros, and exponent. */
function decimalValue(literal: string): string {
  const negative = literal.startsWith('-');
  const [mantissa = '', exponent = '0'] = literal.slice(negative ? 1 : 0).split(/[eE]/);
  const [whole = '', fraction = ''] = mantissa.split('.');
  const digits = whole + fraction;
  let start = 0;
  while (digits[start] === '0') start += 1;
  if (start === digits.length) return '0';
  // Such numbers are equal only if they are written identically.
  if (exponent.length > EXPONENT_DIGITS_MAX) return literal;
  let end = digits.length;
  while (digits[end - 1] === '0') end -= 1;
  const power = Number(exponent) - fraction.length + (digits.length - end);
  return `${negative ? '-' : ''}${digits.slice(start, end)}e${power}`;
}
