/** Quotes text as one word for a POSIX shell. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : quotedWord(text);
}

/** A terminal obeys these, so they are shown escaped. In plain quotes, the escape would be another text. */
const controls = /[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/** Like `shellWord`, but always in quotes. Without them, a final full stop would end a suggested command. */
export function quotedWord(text: string): string {
  if (text.search(controls) < 0) return `'${text.replaceAll("'", "'\\''")}'`;
  // Octal escapes have at most three digits, so they take in no digit after them.
  const octal = (character: string) =>
    [...new TextEncoder().encode(character)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
  return `$'${text.replaceAll(/['\\]/g, octal).replaceAll(controls, octal)}'`;
}
