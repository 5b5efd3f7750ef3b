import { once } from 'node:events';
import { createServer, isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseAddress } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { monotonicClock } from '../host.js';

/** Twice the time for which the DNS of Kubernetes caches an answer. */
const waitMsMax = 60_000;
const retryMs = 500;

/**
 * Waits until the host names in some addresses resolve to this machine. The name of a new container often appears only
 * after its start, or still has the address of the previous container.
 * @param stopped ends the wait early
 * @throws RaftctlError E_DNS after `timeoutMs`
 */
export async function waitForOwnNames(
  addresses: readonly (string | undefined)[],
  logger: Logger,
  stopped: Promise<void>,
  timeoutMs = waitMsMax,
): Promise<'resolved' | 'stopped'> {
  const deadlineMs = monotonicClock() + timeoutMs;
  const hosts = addresses.flatMap((address = '') => parseAddress(address)?.host ?? []);
  for (const host of hosts.filter((name) => isIP(name) === 0)) {
    let logged: string | undefined;
    for (let reason = await problemOf(host); reason !== undefined; reason = await problemOf(host)) {
      if (monotonicClock() >= deadlineMs) {
        throw new RaftctlError('E_DNS', `cannot listen on ${host}: ${reason}`, {
          hint: 'check the name, or listen on 0.0.0.0 and give the name to --advertise',
        });
      }
      if (reason !== logged) logger.warn('waiting for a host name', { host, reason, timeoutMs });
      logged = reason;
      if ((await Promise.race([stopped, sleep(retryMs, 'retry')])) !== 'retry') return 'stopped';
    }
  }
  return 'resolved';
}

/** Binds a free port as a test. Errors that are not about the name are left to the real listener. */
async function problemOf(host: string): Promise<string | undefined> {
  const server = createServer((socket) => socket.destroy());
  try {
    await once(server.listen({ host, port: 0 }), 'listening');
    server.close();
    return undefined;
  } catch (thrown) {
    const { code, syscall, address } = thrown as NodeJS.ErrnoException & { address?: string };
    if (syscall === 'getaddrinfo') return 'the name has no address';
    return code === 'EADDRNOTAVAIL' ? `its address ${address} does not belong to this machine` : undefined;
  }
}
