/** Splits a command line that is still being typed. It runs nothing, and expands only `~/` and exported variables. */

/** The quote that is open at the end of a line, if any. */
export type OpenQuote = "'" | '"' | '';

/** An escape, a command substitution, a variable, or any one character. */
const piecePattern = /\\.?|\$\([^)]*\)|\$\{(\w+)\}|\$(\w+)|./suy;

/** @returns the words without their quotes. The last one is empty if the line ends with a space. */
export function splitLine(line: string, env: NodeJS.ProcessEnv): { words: string[]; quote: OpenQuote } {
  const words: string[] = [];
  let word: string | undefined;
  let quote: OpenQuote = '';
  for (let at = 0; at < line.length;) {
    piecePattern.lastIndex = at;
    const match: readonly (string | undefined)[] = quote === "'" ? [line[at]] : (piecePattern.exec(line) ?? []);
    const [piece = '', braced, variable = braced] = match;
    at += piece.length;
    if (quote === '' && /^[ \t\n]$/.test(piece)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else if (piece === quote || (quote === '' && (piece === "'" || piece === '"'))) {
      quote = quote === '' ? (piece as OpenQuote) : '';
      word ??= '';
    } else if (piece !== '\\\n') {
      const name = piece === '~' && word === undefined && line[at] === '/' ? 'HOME' : variable;
      // An unknown variable stays, so that `--context $X` does not choose the default cluster.
      word = (word ?? '') + ((name && env[name]) || unescaped(piece, quote));
    }
  }
  return { words: [...words, word ?? ''], quote };
}

function unescaped(piece: string, quote: OpenQuote): string {
  const isEscape = quote === '' ? piece.startsWith('\\') : quote === '"' && /^\\[\\"$`]$/.test(piece);
  return isEscape ? piece.slice(1) : piece;
}

/** Escapes text that bash inserts after an open quote, or after none. */
export function escapeForBash(text: string, quote: OpenQuote): string {
  if (quote === "'") return text.replaceAll("'", String.raw`'\''`);
  // In double quotes, a backslash before `!` would stay.
  if (quote === '"') return text.replaceAll(/[\\"$`]/g, '\\$&').replaceAll('!', String.raw`"\!"`);
  return text.replaceAll(/[^\w@%+=:,./\-\P{ASCII}]/gu, '\\$&');
}
