import { vi } from 'vitest';

/** Hides the settings of this machine from commands, until `vi.unstubAllEnvs()`. */
export function bareEnvironment(): void {
  for (const name of ['RAFTCTL_ENDPOINTS', 'RAFTCTL_CONTEXT', 'RAFTCTL_OUTPUT']) vi.stubEnv(name, undefined);
  vi.stubEnv('RAFTCTL_CONFIG', '/nowhere/config.yaml');
  vi.stubEnv('NODE_ENV', 'production');
}
