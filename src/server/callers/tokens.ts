import { createHash } from 'node:crypto';
import { hostOf, networkOf } from '../../base/address.js';
import { isClientName } from '../../base/certificate-identity.js';
import { RaftctlError } from '../../base/errors.js';
import { strayFacts } from '../../base/pasted-text.js';
import { type ClientRole, clientRoles, isClientRole } from '../../base/permissions.js';
import { isToken, tokenHash } from '../../credentials/index.js';

const tokensMax = 1000;

interface TokenOwner {
  readonly name: string;
  readonly role: ClientRole;
}

/** The tokens that a node accepts, as hashes. A plain hash is enough, because tokens are random. */
export class TokenTable {
  /** The same for equal tables, whatever the order of their lines. Empty if there is no token. */
  readonly digest: string;

  /** The table of a node that cannot tell which tokens were revoked. */
  static readonly unavailable = new TokenTable(new Map());

  /** @param owners by the hash of the token, in hex */
  private constructor(private readonly owners: ReadonlyMap<string, TokenOwner>) {
    const lines = [...owners].map(([hash, { role, name }]) => `${role} ${name} ${hash}\n`).sort();
    this.digest = owners.size === 0 ? '' : createHash('sha256').update(lines.join('')).digest('hex').slice(0, 8);
  }

  /**
   * Parses lines of role, name and hash. Empty lines and lines that begin with `#` are ignored.
   * @throws RaftctlError E_USAGE with the file name and line number
   */
  static parse(text: string, file: string): TokenTable {
    const owners = new Map<string, TokenOwner>();
    for (const [at, line] of text.split('\n').entries()) {
      if (line.trim() === '' || line.trim().startsWith('#')) continue;
      const [role = '', name = '', hash = '', ...more] = line.trim().split(/\s+/);
      if (!isClientRole(role) || !isClientName(name) || !/^[0-9a-f]{64}$/.test(hash) || more.length > 0) {
        throw new RaftctlError('E_USAGE', `${file}, line ${at + 1}: must be a role, a name and a hash`, {
          facts: [...strayFacts(line), `roles: ${clientRoles.join(', ')}`],
          hint: 'to print such a line: raftctl auth token NAME --role viewer --out FILE',
        });
      }
      owners.set(hash, { role, name });
    }
    if (owners.size > tokensMax) throw new RaftctlError('E_USAGE', `${file} has more than ${tokensMax} tokens`);
    return new TokenTable(owners);
  }

  /** Keeps the tokens whose role, name and hash still begin a line. The other lines need not be valid. */
  restrictedTo(text: string): TokenTable {
    const listed = new Set(text.split('\n').map((line) => line.trim().split(/\s+/, 3).join(' ')));
    return new TokenTable(
      new Map([...this.owners].filter(([hash, { role, name }]) => listed.has(`${role} ${name} ${hash}`))),
    );
  }

  /** Undefined for an unknown token. Only hashes are compared, so the timing reveals nothing. */
  ownerOf(token: string): TokenOwner | undefined {
    return isToken(token) ? this.owners.get(tokenHash(token).toString('hex')) : undefined;
  }
}

/** After this many wrong tokens from one address within the window, further ones are answered late. */
export const wrongTokensMax = 10;
export const wrongTokensWindowMs = 60_000;
export const lateAnswerMs = 250;
/** Limit of concurrent delayed answers, because each takes memory. Others are sent at once. */
export const lateAnswersMax = 100;
/** Limit of tracked addresses. The oldest is dropped first. */
export const wrongTokenAddressesMax = 4096;

interface Window {
  readonly beganMs: number;
  wrong: number;
}

/** Throttles wrong tokens by address. Valid tokens are never delayed, because callers can share an address. */
export class WrongTokens {
  readonly #windows = new Map<string, Window>();
  /** Answers delayed within the last `lateAnswerMs`. */
  #late = { sinceMs: 0, answers: 0 };

  /** @param clock milliseconds; if it goes back, the windows restart */
  constructor(private readonly clock: () => number) {}

  /** Counts a wrong token from HOST:PORT. Returns the delay of the answer in milliseconds. */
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
