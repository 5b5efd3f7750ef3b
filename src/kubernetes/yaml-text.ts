/**
 * Prints an object as YAML, as kubectl does. The `yaml` package takes twenty times as long, which is a minute for a
 * large cluster. Text is quoted unless it is known to mean itself, in YAML 1.1 too, where `on` and `010` do not.
 */
import { isObject } from './objects.js';
import type { Json, JsonObject } from './protobuf.js';

/** A terminal obeys these characters, or kubectl's parser takes them for line breaks or refuses them. */
const unsafe = /[\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/g;

/** Words and paths, flags, and quantities such as `100m`, whose letter is in no number or date. */
const plain = /^(?:(?:--)?[a-z/][\w./@=,+-]*(?:[: ][\w./@=,+-]+)*|\d[\d.]*[gkmps][a-z]*)$/i;
const keyword = /^(?:y|n|yes|no|on|off|true|false|null|e[-+]?\d+)$/i;

/** Lines that need no escapes, and no indicators for blanks at either end. */
const block = /^(?=\S)(?:[^\p{Cc}\p{Cs}]|[\t\n])*(?<=\S)\n?$/u;

/** A longer key needs a line of its own. Longer text is not searched for a nicer form. */
const KEY_CHARS_MAX = 1000;
const SEARCHED_CHARS_MAX = 2 ** 20;

function inline(value: Json): string {
  // YAML 1.1 takes `1e-7` for text. A number with an exponent needs a point there.
  if (typeof value === 'number') return String(value).replace(/^(-?\d)e/, '$1.0e');
  if (typeof value !== 'string') return Array.isArray(value) ? '[]' : isObject(value) ? '{}' : String(value);
  if (value.length < SEARCHED_CHARS_MAX && plain.test(value) && !keyword.test(value)) return value;
  return JSON.stringify(value).replace(unsafe, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function isBlock(value: Json): value is string {
  if (typeof value !== 'string' || value.length > SEARCHED_CHARS_MAX) return false;
  return value.includes('\n') && block.test(value) && value.search(unsafe) < 0;
}

const fieldsOf = (object: JsonObject) => Object.keys(object).filter((key) => object[key] !== undefined);

const hasItems = (value: Json): value is Json[] | JsonObject =>
  (Array.isArray(value) ? value : isObject(value) ? fieldsOf(value) : []).length > 0;

/** The text of a value from its first character on. Its further lines get the indent. */
function textOf(value: Json, indent: string): string {
  if (isBlock(value))
    return `|${value.endsWith('\n') ? '' : '-'}\n${value.replace(/\n$/, '').replace(/^(?=.)/gm, indent)}`;
  if (!hasItems(value)) return inline(value);
  const lines = Array.isArray(value)
    ? value.map((item) => `- ${textOf(item, `${indent}  `)}`)
    : fieldsOf(value)
        .sort()
        .map((key) => fieldText(inline(key), value[key] ?? null, indent));
  return lines.join(`\n${indent}`);
}

function fieldText(key: string, value: Json, indent: string): string {
  const head = key.length > KEY_CHARS_MAX ? `? ${key}\n${indent}:` : `${key}:`;
  const deeper = Array.isArray(value) ? indent : `${indent}  `;
  return `${head}${hasItems(value) ? `\n${deeper}` : ' '}${textOf(value, deeper)}`;
}

/** One YAML document. */
export function manifestText(object: JsonObject): string {
  return `${textOf(object, '')}\n`;
}
