/** Additions can break a program too. These lines say what is absent, so that such an addition loses a line. */

/** The interfaces of which a program makes the values. It only reads the others, so those may gain any member. */
const supplied = /Options$|^(?:Codec|Logger|StateMachine|TlsFiles|KvTxn|Bootstrap(?:Node|Plan)|Config|\w*Storage)$/;

export function withImpliedLines(lines: readonly string[]): string[] {
  return [...lines, ...absentDefaults(lines), ...requiredMembers(lines)];
}

/** A flag that gains a default changes each script that leaves it out. */
function absentDefaults(lines: readonly string[]): string[] {
  const named = (ending: string) => {
    const pattern = new RegExp(String.raw`^command [^:]+: (?:--[\w-]+|argument \d+)(?=${ending})`);
    return new Set(lines.flatMap((line) => pattern.exec(line)?.[0] ?? []));
  };
  return [...named('(?: VALUE)?$').difference(named(' default '))].map((flag) => `${flag} has no default`);
}

/** One line has all required members of an interface, so that a new one loses it. */
function requiredMembers(lines: readonly string[]): string[] {
  const required = new Map<string, Set<string>>();
  for (const line of lines) {
    const [, entry, name = ''] = /^library (\S+) interface (\w+)/.exec(line) ?? [];
    if (!supplied.test(name)) continue;
    const members = required.getOrInsert(`library ${entry} interface ${name}`, new Set());
    const [, member, optional] = /\{ (?:readonly )?(\w+)(\?)?/.exec(line) ?? [];
    if (member !== undefined && optional === undefined) members.add(member);
  }
  return [...required].map(([head, members]) => `${head} needs ${[...members].sort().join(', ') || 'nothing'}`);
}
