import { expect } from 'vitest';
import { registerCleanUp } from './clean-up.js';

// Runs before each test file, even if files share a process.
registerCleanUp();

// These would choose the developer's own clusters, or send their tokens.
for (const name of Object.keys(process.env))
  if (/^(?:ETCDCTL|VAULT|BAO|NOMAD|CONSUL)_/.test(name)) delete process.env[name];

// Expected texts do not depend on the ports that test servers get.
const chosenPort = /(?<=127\.0\.0\.1:)\d{5}/g;
expect.addSnapshotSerializer({
  test: (value) => typeof value === 'string' && value.search(chosenPort) >= 0,
  serialize: (text: string, config, indent, depth, refs, print) =>
    print(text.replace(chosenPort, '<port>'), config, indent, depth, refs),
});
