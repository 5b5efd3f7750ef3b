import { connectionFlags, outputFlags } from './flags.js';

const commonFlags = Object.entries({ ...outputFlags, ...connectionFlags });

/** These work through an alias such as `raftctl --context prod`, although they talk to no cluster. */
const needNoCluster = ['help', 'version', 'completion'];

/**
 * Moves the common flags that come before or inside the name of a command after that name, as oclif expects.
 * `-e HOST:PORT member --json list` becomes `member list -e HOST:PORT --json`.
 */
export function commandFirst(argv: readonly string[]): string[] {
  const rest = [...argv];
  const words: string[] = [];
  const flags: { name: string; typed: string[] }[] = [];
  for (let next = rest[0]; next !== undefined; next = rest[0]) {
    const flag = commonFlag(next);
    if (flag !== undefined) flags.push({ name: flag.name, typed: rest.splice(0, flag.takesNext ? 2 : 1) });
    else if (/^[a-z][a-z-]*$/.test(next)) words.push(...rest.splice(0, 1));
    else break;
  }
  const [first] = words;
  // Without a command, the rest asks for help or the version, or is a mistake.
  if (first === undefined) return rest.length > 0 ? rest : [...argv];
  const kept = needNoCluster.includes(first) ? flags.filter(({ name }) => name in outputFlags) : flags;
  return [...words, ...kept.flatMap(({ typed }) => typed), ...rest];
}

/** Recognises `--output`, `--output=json`, `-o`, `-ojson` and `-qv`. `takesNext`: the next word is its value. */
function commonFlag(word: string): { name: string; takesNext: boolean } | undefined {
  for (const [name, { char, type }] of commonFlags) {
    const hasChar = char !== undefined && word.startsWith(`-${char}`);
    if (word === `--${name}` || (hasChar && word.length === 2)) return { name, takesNext: type === 'option' };
    if (type === 'boolean') {
      if (hasChar) return commonFlag(`-${word.slice(2)}`);
    } else if (hasChar || word.startsWith(`--${name}=`)) {
      return { name, takesNext: false };
    }
  }
  return undefined;
}
