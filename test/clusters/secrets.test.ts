import { expect, test } from 'vitest';
import type { Context } from '../../src/clusters/access/choice.js';
import { judgeSecret, type Receiver, type Secret } from '../../src/clusters/access/secrets.js';

const [prod, lab, plain, local] = ['https://prod:1', 'https://lab:1', 'http://far:1', 'https://127.0.0.1:8200'];
const context = { name: 'c', tls: { mode: 'auto' } } as Context;
const typedFile: Secret = { type: 'token file', isExported: false };
const exportedFile: Secret = { type: 'token file', isExported: true };
const of = (type: 'token' | 'saved token' | 'login', exported?: string): Secret => {
  return { type, source: 'TOKEN', home: { variable: 'ADDR', exported, defaultUrl: local } };
};

interface Situation {
  readonly insecure?: boolean;
  readonly context?: Context;
  readonly kind?: string;
  /** The endpoint as the user has written it. */
  readonly typed?: string;
}

/** `yes`, `no`, `warning`, `error`, or the URL that must confirm the cluster. */
function outcome(secret: Secret, family: Receiver['family'], url: string, situation: Situation) {
  const { insecure = false, context, kind, typed = url } = situation;
  try {
    const receiver = { family, endpoints: [url], isPlain: url.startsWith('http:') };
    const verdict = judgeSecret(secret, receiver, { flags: { insecure }, chosen: { context, kind, urls: [typed] } });
    return verdict.sends ? (verdict.sameClusterAs ?? 'yes') : verdict.warning ? 'warning' : 'no';
  } catch {
    return 'error';
  }
}

test.each<[Secret, Receiver['family'], string, Situation, string]>([
  [typedFile, 'nodes', prod, {}, 'yes'],
  [exportedFile, 'nodes', prod, {}, 'yes'],
  [typedFile, 'nodes', plain, { context }, 'error'],
  [typedFile, 'nodes', plain, { insecure: true }, 'yes'],
  [exportedFile, 'etcd', prod, {}, 'no'],
  [exportedFile, 'http', prod, {}, 'no'],
  [typedFile, 'etcd', prod, {}, 'no'],
  [{ ...typedFile, isJwt: true }, 'etcd', prod, { context }, 'yes'],
  [{ type: 'password' }, 'etcd', plain, { context }, 'yes'],
  [typedFile, 'http', prod, {}, 'yes'],
  [typedFile, 'http', plain, {}, 'error'],
  [typedFile, 'http', plain, { kind: 'vault' }, 'yes'],
  [typedFile, 'http', plain, { kind: 'vault', typed: 'far:1' }, 'error'],
  [{ type: 'password' }, 'http', plain, { context }, 'error'],
  [of('token'), 'http', lab, {}, 'yes'],
  [of('token'), 'http', lab, { context }, 'warning'],
  [of('token'), 'http', plain, {}, 'yes'],
  [of('token'), 'http', plain, { typed: 'far:1' }, 'warning'],
  [of('token', prod), 'http', prod, {}, 'yes'],
  [of('token', prod), 'http', prod, { context }, 'warning'],
  [of('token', prod), 'http', lab, {}, prod],
  [of('token', prod), 'http', plain, { insecure: true }, 'warning'],
  [of('saved token'), 'http', local, {}, 'yes'],
  [of('saved token'), 'http', lab, {}, 'warning'],
  [of('saved token', prod), 'http', lab, {}, prod],
  [of('login', prod), 'http', prod, {}, 'yes'],
  [of('login', prod), 'http', lab, {}, 'warning'],
  [of('login', prod), 'http', prod, { context }, 'warning'],
])('%j for %s at %s with %j: %s', (secret, family, url, situation, expected) => {
  expect(outcome(secret, family, url, situation)).toBe(expected);
});
