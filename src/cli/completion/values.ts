/** The values of each source that a flag or an argument can declare. */
import { findMember, memberWord } from '../../base/member-id.js';
import type { Context } from '../../clusters/access/choice.js';
import type { NamedMember } from '../../clusters/model.js';
import type { Completable, Paths } from '../command/flags.js';
import type { Table } from './table.js';

export interface Candidate {
  readonly word: string;
  readonly description?: string | undefined;
}

/** The value under the cursor, and the sources of candidates. */
export interface Question {
  /** The part of the value before the cursor. */
  readonly typed: string;
  /** The values that this flag or argument already has. */
  readonly earlier: readonly string[];
  readonly table: Table;
  contexts(): Promise<readonly Pick<Context, 'name' | 'endpoints'>[]>;
  /** The members of the cluster that the command line chooses. Empty if it does not answer in time. */
  members(): readonly NamedMember[];
  /** The risks of a member change on that cluster. Empty if it does not answer in time. */
  risks(): readonly string[];
}

/** The candidates may include some that do not start with the typed text. */
export async function valuesOf(
  source: Exclude<Completable['completes'], Paths | undefined>,
  question: Question,
): Promise<Candidate[]> {
  const { earlier, table } = question;
  if (typeof source === 'object' && 'risks' in source) {
    const risks = question.risks();
    return listedWords(risks.length > 0 ? risks : source.risks, question);
  }
  switch (source) {
    case 'members':
      return memberWords(question);
    case 'contexts':
      return (await question.contexts()).map(({ name, endpoints }) => ({
        word: name,
        description: endpoints.join(', '),
      }));
    case 'commands':
      return commandsAfter(earlier, table);
    case 'subjects': {
      const topics = earlier.length === 0 ? Object.entries((await import('../help/topics.js')).helpTopics) : [];
      return [
        ...commandsAfter(earlier, table),
        ...topics.map(([word, { summary }]) => ({ word, description: summary })),
      ];
    }
    default:
      return listedWords(source, question);
  }
}

/** The words that can follow these in the name of a command. */
export function commandsAfter(words: readonly string[], table: Table): Candidate[] {
  const start = words.map((word) => `${word}:`).join('');
  return [...table]
    .filter(([id]) => id !== '' && id.startsWith(start) && !id.includes(':', start.length))
    .map(([id, { summary }]) => ({ word: id.slice(start.length), description: summary }));
}

/** Each member appears once: as hints name it, or by its other word if the user has begun that one. */
function memberWords({ typed, earlier, members: listMembers }: Question): Candidate[] {
  const members = listMembers();
  return members.flatMap(({ id, name, role }) => {
    const isUnique = members.every((one) => (findMember(name, [one]) !== undefined) === (one.id === id));
    const words = memberWord(id, members) === name ? [name, String(id)] : [String(id), name];
    const word = words.find((one) => one.startsWith(typed) && (one === String(id) || isUnique));
    if (word === undefined || words.some((one) => earlier.includes(one))) return [];
    return { word, description: [...words.filter((other) => other !== word), role].join(', ') };
  });
}

/** A word such as `node={member}:ready` is completed in three steps. Only the second asks the cluster. */
function listedWords(words: readonly string[], question: Question): Candidate[] {
  const parts = words.map((word) => word.split('{member}'));
  const [head, tail] = parts.find(([start = '', end]) => end !== undefined && question.typed.startsWith(start)) ?? [];
  if (head === undefined || tail === undefined) return parts.map(([word = '']) => ({ word }));
  const mark = tail.charAt(0);
  const [typed = '', rest] = question.typed.slice(head.length).split(mark);
  if (rest !== undefined) return parts.map((both) => ({ word: both.join(typed) }));
  return memberWords({ ...question, typed }).map(({ word, description }) => ({
    word: head + word + mark,
    description,
  }));
}
