/** `npm run proof -- NAME` runs software that was written for etcd. See docs/internals/testing.md. */
import { runCommand, UsageError } from '../../../command-line/options.js';

/** Each proof runs when it is imported, and throws if it fails. */
const proofs: Readonly<Record<string, () => Promise<unknown>>> = {
  go: () => import('./go.js'),
  kubernetes: () => import('./kubernetes.js'),
  patroni: () => import('./patroni.js'),
};

await runCommand(async () => {
  const [name = ''] = process.argv.splice(2, 1);
  if (!Object.hasOwn(proofs, name)) throw new UsageError(`npm run proof -- ${Object.keys(proofs).join('|')}`);
  await proofs[name]?.();
});
