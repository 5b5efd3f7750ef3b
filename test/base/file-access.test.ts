import { expect, test } from 'vitest';
import { refuseOpenFile } from '../../src/base/file-access.js';

const user = { getuid: () => 1000, getgroups: () => [1000, 2000] };
const secret = { code: 'E_TLS', isSecret: true } as const;
const settings = { code: 'E_USAGE', isSecret: false } as const;

test.each([
  ['a key of its own', { uid: 1000, gid: 1000, mode: 0o100600 }, secret],
  ['a key that Kubernetes mounts for a group of the pod', { uid: 0, gid: 2000, mode: 0o100440 }, secret],
  ['settings that all can read', { uid: 0, gid: 0, mode: 0o100644 }, settings],
])('a process accepts %s', (_, file, use) => {
  refuseOpenFile('/run/file', file, user, use);
});

test.each([
  ['a key of its own that all can read', { uid: 1000, gid: 1000, mode: 0o100644 }, secret, 'chmod 600 /run/file'],
  ['a key of a group that it is not in', { uid: 1000, gid: 3000, mode: 0o100640 }, secret, 'chmod 600 /run/file'],
  ['a key as Kubernetes mounts it by default', { uid: 0, gid: 0, mode: 0o100644 }, secret, 'defaultMode: 0440'],
  ['settings that all can change', { uid: 0, gid: 2000, mode: 0o100666 }, settings, 'user 0 can restrict it'],
])('a process refuses %s', (_, file, use, hint) => {
  const refusal = expect.objectContaining({ code: use.code, hint: expect.stringContaining(hint) });
  expect(() => refuseOpenFile('/run/file', file, user, use)).toThrow(refusal);
});
