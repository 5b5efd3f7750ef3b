import { hostOf, networkOf } from '../../base/address.js';
import { isClientName } from '../../base/certificate-identity.js';
import { RaftctlError } from '../../base/errors.js';
import { type ClientRole, clientRoles, isClientRole } from '../../base/permissions.js';
import { isToken, tokenHash } from '../../credentials/index.js';

/** Tokens that a node may know. */
const tokensMax = 1000;

/** Whose a token is. */
interface TokenOwner {
  readonly name: string;
  readonly role: ClientRole;
}

/**
 * The tokens that a node takes, each as its hash: who reads the file cannot make a call with it. A plain hash is enough, because a token is random
 * and not a password that can be guessed.
 */
export class TokenTable {
  /** @param owners by the hash of the token, in hex */
  private constructor(private readonly owners: ReadonlyMap<string, TokenOwner>) {}

  /**
   * Reads lines of role, name and hash; empty ones, and those that begin with `#`, say nothing.
   * @param file named in errors
   * @throws RaftctlError E_USAGE with the number of the line
   */
  static parse(text: string, file: string): TokenTable {
    const owners = new Map<string, TokenOwner>();
    for (const [at, line] of text.split('\n').entries()) {
      if (line.trim() === '' || line.startsWith('#')) continue;
      const [role = '', name = '', hash = '', ...more] = line.trim().split(/\s+/);
      if (!isClientRole(role) || !isClientName(name) || !/^[0-9a-f]{64}$/.test(hash) || more.length > 0) {
        throw new RaftctlError('E_USAGE', `${file}, line ${at + 1}: must be a role, a name and a hash`, {
          facts: [`roles: ${clientRoles.join(', ')}`],
          hint: 'raftctl auth token NAME --role ROLE --out FILE prints such a line',
        });
      }
      owners.set(hash, { role, name });
    }
    if (owners.size > tokensMax) throw new RaftctlError('E_USAGE', `${file} has more than ${tokensMax} tokens`);
    return new TokenTable(owners);
  }

  /** Owner of a token; undefined if the token is unknown. Hashes are compared, so the time that it takes tells nothing about the tokens. */
  ownerOf(token: string): TokenOwner | undefined {
    return isToken(token) ? this.owners.get(tokenHash(token).toString('hex')) : undefined;
  }
}

/** Wrong tokens from one address within a window after which each further one is answered late. */
export const wrongTokensMax = 10;
/** Length of the window that begins with the first of them, in milliseconds. */
export const wrongTokensWindowMs = 60_000;
/** How late these answers are, in milliseconds: callers still wait for them. */
export const lateAnswerMs = 250;
/** Late answers at a time, of all addresses. Others come at once: each call that waits takes memory. */
export const lateAnswersMax = 100;
/** Addresses that are remembered; strangers can have any number, and the one that began longest ago is forgotten first. */
export const wrongTokenAddressesMax = 4096;

interface Window {
  readonly beganMs: number;
  wrong: number;
}

/**
 * Slows down callers that show one wrong token after the other, by address. A right token is never slowed down: others behind the same address may
 * have a wrong one.
 */
export class WrongTokens {
  readonly #windows = new Map<string, Window>();
  /** Late answers that were given since a moment ago. */
  #late = { sinceMs: 0, answers: 0 };

  /** @param clock milliseconds; where it goes back, windows begin anew */
  constructor(private readonly clock: () => number) {}

  /** A token from this end of a connection was wrong. @returns how late that is to be answered, in milliseconds */
  note(peer: string): number {
    const address = networkOf(hostOf(peer));
    const window = this.#current(address);
    if (window !== undefined) return ++window.wrong > wrongTokensMax ? this.#lateness() : 0;
    this.#windows.delete(address);
    this.#windows.set(address, { beganMs: this.clock(), wrong: 1 });
    const [oldest] = this.#windows.keys();
    if (this.#windows.size > wrongTokenAddressesMax && oldest !== undefined) this.#windows.delete(oldest);
    return 0;
  }

  #lateness(): number {
    const now = this.clock();
    if (Math.abs(now - this.#late.sinceMs) >= lateAnswerMs) this.#late = { sinceMs: now, answers: 0 };
    return ++this.#late.answers > lateAnswersMax ? 0 : lateAnswerMs;
  }

  #current(address: string): Window | undefined {
    const window = this.#windows.get(address);
    if (window === undefined) return undefined;
    const sinceMs = this.clock() - window.beganMs;
    return sinceMs >= 0 && sinceMs < wrongTokensWindowMs ? window : undefined;
  }
}
