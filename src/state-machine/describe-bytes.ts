const SHOWN_MAX = 40;

/** Quotes and shortens a text, and escapes control characters. */
export function quoted(text: string): string {
  return shortened(text, JSON.stringify);
}

/** A text on one line, shortened. */
export function oneLine(text: string): string {
  return shortened(text.replace(/\s*[\r\n]\s*/g, ' ').trim(), (shown) => shown);
}

function shortened(text: string, show: (shown: string) => string): string {
  const characters = [...text];
  const harmless = show(characters.slice(0, SHOWN_MAX).join('')).replace(
    /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
    (char) => `\\u{${(char.codePointAt(0) ?? 0).toString(16)}}`,
  );
  return characters.length > SHOWN_MAX ? `${harmless}…` : harmless;
}

/** Shows bytes as text if they are valid UTF-8, or else in hex; shortened. */
export function describeBytes(bytes: Uint8Array): string {
  if (bytes.length === 0) return '0 bytes';
  const size = bytes.length === 1 ? '1 byte' : `${bytes.length} bytes`;
  try {
    return `${size} ${quoted(new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes))}`;
  } catch {
    const digits = Array.from(bytes.subarray(0, SHOWN_MAX / 2), (byte) => byte.toString(16).padStart(2, '0')).join('');
    return `${size} ${digits}${bytes.length > SHOWN_MAX / 2 ? '…' : ''}`;
  }
}
