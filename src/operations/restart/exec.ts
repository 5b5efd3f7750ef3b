/** The shell command of `cluster restart --exec`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { parseAddress, withoutScheme } from '../../base/address.js';
import { messageOf, RaftctlError, usageError } from '../../base/errors.js';
import { memberName } from '../../base/member-id.js';
import type { Member, MemberId } from '../../model/observation.js';
import { escapeControl } from '../../output/style.js';

/** The restart of one member. */
export interface Step {
  readonly id: MemberId;
  readonly name: string;
  readonly command: string;
}

type Named = Pick<Member, 'id' | 'name' | 'peerAddresses'>;

/** `${name}` is a variable of the shell. */
const placeholders = /(?<!\$)\{(host|name|id)\}/g;
const safeWord = /^[A-Za-z0-9][A-Za-z0-9._:-]*$/;

/** @throws RaftctlError E_USAGE if the text is empty, or could not be printed as a command to type */
export function parseExec(text: string): string {
  if (text.trim() === '') throw usageError('the command is empty');
  if (escapeControl(text) === text) return text;
  throw usageError('the command has a line break or a control character', 'join lines with &&, or call a script');
}

/**
 * Fills in the placeholders for each chosen member. The values come from the cluster, and may pass two shells, as with
 * ssh. No quoting is right for both one shell and two, so only plain words are allowed.
 * @throws RaftctlError E_REFUSED for any other value; E_USAGE if two members would get the same command
 */
export function stepsOf(exec: string, chosen: readonly Named[], members: readonly Named[]): Step[] {
  const steps = chosen.map((member) => {
    const name = memberName(member.id, members);
    const command = exec.replace(placeholders, (placeholder, field: 'host' | 'name' | 'id') => {
      const value = field === 'host' ? peerHostOf(member) : String(member[field]);
      // The zone of an IPv6 address names an interface of another machine.
      if (value !== undefined && (safeWord.test(value) || (isIP(value) !== 0 && !value.includes('%')))) return value;
      const problem =
        value === undefined ? 'is not known: it has no TCP address' : `is not safe in a shell: "${value}"`;
      throw new RaftctlError('E_REFUSED', `${placeholder} of ${name} ${problem}`, {
        facts: ['a value must be an IP address without a zone, or match [A-Za-z0-9][A-Za-z0-9._:-]*'],
        hint: 'use another of {host}, {name} and {id}',
      });
    });
    return { id: member.id, name, command };
  });
  for (const [command, same] of Map.groupBy(steps, (step) => step.command)) {
    if (same.length === 1) continue;
    throw new RaftctlError('E_USAGE', `--exec is the same for ${same.map(({ name }) => name).join(', ')}`, {
      facts: [command],
      hint: 'tell the members apart with {host}, {name} or {id}, or choose one with --only',
    });
  }
  return steps;
}

/** The address for clients may be a tunnel or a load balancer. The one for peers names the machine. */
function peerHostOf({ peerAddresses: [address = ''] }: Named): string | undefined {
  return parseAddress(withoutScheme(address))?.host;
}

/** Runs a command in `sh`. Its output goes to stderr, so that stdout has only the result. @returns why it failed */
export async function runInShell(command: string): Promise<string | undefined> {
  try {
    // A terminal is for the prompts of ssh and sudo. Any other input belongs to the calling script.
    const child = spawn(command, { shell: true, stdio: [process.stdin.isTTY ? 'inherit' : 'ignore', 2, 2] });
    const [exitCode, signal] = await once(child, 'exit');
    return exitCode === 0 ? undefined : `ended with ${signal ?? `exit ${exitCode}`}`;
  } catch (thrown) {
    return `could not start: ${messageOf(thrown)}`;
  }
}
