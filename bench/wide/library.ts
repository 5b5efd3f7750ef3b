import { createRequire } from 'node:module';
import { join } from 'node:path';

interface Library {
  client: typeof import('../../src/client/library/index.js');
  node: typeof import('../../src/library/node/index.js');
}

/** Loads `raftctl/client` or `raftctl/node` of a build by its public name, so that each build runs its own code. */
export function libraryOf<Name extends keyof Library>(build: string, name: Name): Library[Name] {
  return createRequire(join(build, 'package.json'))(`raftctl/${name}`);
}
