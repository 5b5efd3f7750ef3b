import { describe } from 'vitest';
import { hasPrograms } from '../harness/environment.js';

/** Like `describe`, but skipped if the program is not on the path. The tag lets a campaign run it on another version. */
export function describeWith(program: 'etcd' | 'vault' | 'nomad' | 'consul', name: string, tests: () => void): void {
  if (hasPrograms(program, ...(program === 'etcd' ? ['etcdctl'] : []))) describe(name, { tags: [program] }, tests);
  else describe.skip(`${name} (needs ${program} on the path)`, tests);
}
