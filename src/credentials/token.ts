import { createHash, randomBytes } from 'node:crypto';

/** 256 random bits cannot be guessed, so an unsalted hash protects them. */
const tokenBytes = 32;

/** Whether the text has the form of a token: 32 bytes in base64url. */
export function isToken(text: string): boolean {
  return /^[A-Za-z0-9_-]{43}$/.test(text);
}

export function newToken(): string {
  return randomBytes(tokenBytes).toString('base64url');
}

/** A random id for a cluster: 128 bits. */
export function newClusterId(): string {
  return randomBytes(16).toString('hex');
}

/** Nodes store only this hash of a token. */
export function tokenHash(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

/** The entry for a token in a node's token file. */
export function tokenLine(role: string, name: string, token: string): string {
  return `${role} ${name} ${tokenHash(token).toString('hex')}`;
}
