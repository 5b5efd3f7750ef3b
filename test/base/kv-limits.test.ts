import { describe, expect, it } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { checkKey, checkKeyPart, KV_KEY_BYTES_MAX, keyProblem } from '../../src/base/kv-limits.js';

describe('a key', () => {
  it.each(['a', '/a/b', '..', '__proto__', 'constructor', '\0', '\u202e', ' ', '😀', 'é'.repeat(KV_KEY_BYTES_MAX / 2)])(
    'may be %j',
    (key) => {
      expect(keyProblem(key)).toBeUndefined();
    },
  );

  it.each([
    ['', 'empty'],
    ['a'.repeat(KV_KEY_BYTES_MAX + 1), '1025 bytes'],
    [`${'é'.repeat(KV_KEY_BYTES_MAX / 2)}a`, '1025 bytes'],
    ['\ud800', 'surrogate'],
    ['a\udc00b', 'surrogate'],
  ])('may not be %j', (key, why) => {
    expect(keyProblem(key)).toContain(why);
    expect(() => checkKey(key)).toThrow(RaftctlError);
  });

  it('may have an empty prefix', () => {
    expect(() => checkKeyPart('')).not.toThrow();
    expect(() => checkKeyPart('\ud800')).toThrow(RaftctlError);
  });
});
