import { isClientName } from '../../base/certificate-identity.js';
import { RaftctlError } from '../../base/errors.js';
import { type ClientRole, clientRoles, isClientRole } from '../../base/permissions.js';
import { isToken, tokenHash } from '../../credentials/index.js';

/** Tokens that a node may know. */
export const tokensMax = 1000;

/** Whose a token is. */
export interface TokenOwner {
  readonly name: string;
  readonly role: ClientRole;
}

/**
 * The tokens that a node takes, each as its hash: who reads the file cannot make a call with it. A plain hash is enough, because a token is random
 * and not a password that can be guessed.
 */
export class TokenBook {
  /** @param owners by the hash of the token, in hex */
  private constructor(private readonly owners: ReadonlyMap<string, TokenOwner>) {}

  /**
   * Reads lines of role, name and hash; empty ones, and those that begin with `#`, say nothing.
   * @param file named in errors
   * @throws RaftctlError E_USAGE with the number of the line
   */
  static parse(text: string, file: string): TokenBook {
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
    return new TokenBook(owners);
  }

  /** Owner of a token; undefined if the token is unknown. Hashes are compared, so the time that it takes tells nothing about the tokens. */
  ownerOf(token: string): TokenOwner | undefined {
    return isToken(token) ? this.owners.get(tokenHash(token).toString('hex')) : undefined;
  }
}
