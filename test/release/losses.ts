/** Compares what was released with what the build has now. */

export interface Comparison {
  readonly released: readonly string[];
  readonly current: readonly string[];
  /** The text of `except.txt`. */
  readonly exceptions: string;
  readonly changelog: string;
}

/** Each released line that is lost without an upgrade step, and each mistake in the exceptions. */
export function losses({ released, current, exceptions, changelog }: Comparison): string[] {
  const lost = new Set(released).difference(new Set(current));
  const problems: string[] = [];
  for (const paragraph of exceptions.replace(/^#.*\n/gm, '').split('\n\n')) {
    const [first, ...lines] = paragraph.split('\n').filter(Boolean);
    if (first === undefined) continue;
    const step = /^step: (\S.*)/.exec(first)?.[1];
    if (step === undefined) problems.push(`except.txt has no upgrade step before: ${first}`);
    else if (!inOneLine(changelog).includes(inOneLine(step))) problems.push(`CHANGELOG.md lacks the step: ${step}`);
    for (const line of lines) if (!lost.delete(line)) problems.push(`except.txt has a line that is not lost: ${line}`);
  }
  return [...problems, ...lost.values().map((line) => `lost: ${line}`)];
}

const inOneLine = (text: string) => text.replace(/\s+/g, ' ');
