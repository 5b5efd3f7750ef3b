/** For `context add --from`. The settings of a member name only itself, and a context must work while it is down. */
import { isSecureUrl, normalizeEndpoint } from '../../base/address.js';
import { orError, RaftctlError } from '../../base/errors.js';
import type { WarningCode } from '../../base/warning-codes.js';
import type { Context } from '../../clusters/access/choice.js';
import { connectorOf } from './fleet.js';

/**
 * Asks the member of this context for one client URL of each other member. Warns if it does not tell.
 * @param ownUrls the client URLs of that member
 */
export async function otherMembers(
  context: Context,
  ownUrls: readonly string[],
  warn: (code: WarningCode, message: string) => void,
): Promise<string[]> {
  const connector = connectorOf(context, { timeout: 10_000, 'dial-timeout': 2000, 'no-discover': true }, warn);
  const observe = async () => (await connector.open((await connector.detect()).kind)).observe();
  const seen = await orError(observe()).finally(() => connector.close());
  if (seen instanceof RaftctlError || seen.isPartial) {
    const reason = seen instanceof RaftctlError ? seen.message : 'it does not list the others';
    const remedy = 'add the context again with --overwrite when it runs, or give all members with -e';
    warn('W_ONE_ENDPOINT', `only the member on this host is saved (${reason}): ${remedy}`);
    return [];
  }
  // Credentials that are meant for TLS must not go in plain text.
  const isUsable = (url: string) => /^https?:/.test(url) && isSecureUrl(url) === context.endpoints.some(isSecureUrl);
  return seen.members
    .filter(({ clientUrls = [] }) => !clientUrls.some((url) => ownUrls.includes(url)))
    .flatMap(({ clientUrls = [] }) => clientUrls.find(isUsable) ?? [])
    .map(normalizeEndpoint);
}
