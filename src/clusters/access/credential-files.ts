import { type Stats, statSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { RaftctlError, usageError } from '../../base/errors.js';
import { isOpenSecret, refuseOpenFile } from '../../base/file-access.js';
import { strayFacts } from '../../base/pasted-text.js';
import type { TlsOptions } from '../../client/index.js';
import { certificatesIn, checkCertifiedKey } from '../../credentials/index.js';
import {
  CREDENTIAL_BYTES_MAX as bytesMax,
  decodeText,
  inputName,
  readInputFile,
  STANDARD_INPUT,
} from '../../input/read-input.js';
import { type Credentials, tlsFlags } from './choice.js';

/** A command may connect several times, but a pipe can be read only once. */
const piped = new Map<string, Promise<Buffer>>();

function readCredential(file: string, check?: (stats: Stats) => void): Promise<Buffer> {
  if (!isPipe(file)) return readInputFile(file, { bytesMax, check });
  const bytes = piped.get(file) ?? readInputFile(file, { bytesMax, check });
  piped.set(file, bytes);
  bytes.catch(() => piped.delete(file));
  return bytes;
}

function isPipe(file: string): boolean {
  try {
    return file === STANDARD_INPUT || statSync(file).isFIFO();
  } catch {
    return false;
  }
}

/** A token must be a valid header value. */
export const tokenPattern = /^[\x21-\x7e]{1,1024}$/;

export async function readToken(file: string): Promise<string> {
  const token = decodeText(await readSecret(file), inputName(file)).trim();
  if (tokenPattern.test(token)) return token;
  const hint = 'to make one: raftctl auth token --help';
  throw new RaftctlError('E_USAGE', `${inputName(file)} holds no token`, { facts: strayFacts(token), hint });
}

/** A password may have spaces at its ends, so only the line end is dropped. */
export async function readPassword(file: string): Promise<string> {
  return decodeText(await readSecret(file), inputName(file)).replace(/\r?\n$/, '');
}

/** @throws RaftctlError E_USAGE if other users can read the file */
export function readSecret(file: string): Promise<Buffer> {
  const check = (stats: Stats) => refuseOpenFile(file, stats, process, { code: 'E_USAGE', isSecret: true });
  return readCredential(file, check);
}

/** Like `readSecret`, but only warns if other users can read the file. */
export function readOpenSecret(file: string, warn: (message: string) => void): Promise<Buffer> {
  return readSecret(file).catch((thrown: unknown) => {
    if (!(thrown instanceof RaftctlError && isOpenSecret(thrown))) throw thrown;
    warn(thrown.message);
    return readCredential(file);
  });
}

/** Undefined without TLS settings. The client then uses TLS for all addresses outside this machine. */
export async function readTls(
  credentials: Credentials,
  isRequired: boolean,
  readKey: typeof readSecret,
  ignoresDates = false,
): Promise<TlsOptions | undefined> {
  const { cacert: ca, cert, key, 'tls-server-name': serverName } = credentials;
  if (!isRequired && tlsFlags.every((name) => credentials[name] === undefined)) return undefined;
  if ((cert === undefined) !== (key === undefined)) {
    throw usageError('a client certificate needs both: --cert FILE and --key FILE, or their variables');
  }
  return {
    ...(ca === undefined ? {} : { ca: await readAuthorities(ca) }),
    ...(cert === undefined || key === undefined ? {} : await readCertifiedKey(cert, key, readKey, ignoresDates)),
    ...(serverName === undefined ? {} : { serverName }),
  };
}

export async function readAuthorities(file: string): Promise<Buffer> {
  const bytes = await readCredential(file);
  certificatesIn({ name: file, bytes });
  return bytes;
}

async function readCertifiedKey(
  certFile: string,
  keyFile: string,
  readKey: typeof readSecret,
  ignoresDates: boolean,
): Promise<Pick<TlsOptions, 'cert' | 'key'>> {
  const cert = await readCredential(certFile);
  const key = await readKey(keyFile);
  checkCertifiedKey(
    { name: certFile, bytes: cert },
    { name: keyFile, bytes: key },
    ignoresDates ? undefined : Date.now(),
  );
  return { cert, key };
}

/**
 * Reads the TLS files again at an interval, so that a long command survives their renewal. Ignores unusable files,
 * which may be half written. Does nothing if one of them is a pipe, which can be read only once.
 * @returns a function that stops it
 */
export function watchTlsFiles(
  credentials: Credentials,
  inUse: TlsOptions,
  onChange: (tls: TlsOptions) => void,
  pollMs = 10_000,
): () => void {
  const files = [credentials.cacert, credentials.cert, credentials.key].filter((file) => file !== undefined);
  let known = inUse;
  const poll = async () => {
    for (const file of files) if (!(await stat(file)).isFile()) return;
    const tls = await readTls(credentials, true, readSecret);
    if (tls === undefined || isDeepStrictEqual(tls, known)) return;
    known = tls;
    onChange(tls);
  };
  const timer = setInterval(() => poll().catch(() => {}), pollMs).unref();
  return () => clearInterval(timer);
}
