import { registerCleanUp } from './clean-up.js';

// Runs before each test file, even if files share a process.
registerCleanUp();

// These would choose the developer's own etcd cluster.
for (const name of Object.keys(process.env)) if (name.startsWith('ETCDCTL_')) delete process.env[name];
