/** Web pages, chats and word processors put these into pasted text. Most look like the right character. */
const strays = [
  [/^ *```/m, 'this is a code fence (```); delete it'],
  [/[\u00a0\u2007\u202f]/, 'it has a no-break space; type a plain space'],
  [/[\u200b\u2060\ufeff]/, 'it has an invisible character, such as a zero-width space; type the line again'],
  [/[\u2018-\u201f]/, 'it has a typographic quote; type " or \''],
  [/^ *[\u2013\u2014\u2022]/m, 'it has a long dash or a bullet; type -'],
  [/\r(?!\n|$)/, 'it ends with a carriage return alone; save the file with LF or CRLF line ends'],
] as const;

/** A trace of pasting, as the likely cause if the text cannot be parsed. */
export function strayIn(text: string): { readonly offset: number; readonly problem: string } | undefined {
  for (const [pattern, problem] of strays) {
    const offset = text.search(pattern);
    if (offset !== -1) return { offset, problem };
  }
  return undefined;
}

/** The same as facts of an error: none, or one. */
export function strayFacts(text: string): string[] {
  const stray = strayIn(text);
  return stray === undefined ? [] : [stray.problem];
}

/** The number of the line with this offset, from 1. */
export function lineOf(text: string, offset: number): number {
  let line = 1;
  for (let at = 0; at < offset; at++) if (text[at] === '\n') line++;
  return line;
}
