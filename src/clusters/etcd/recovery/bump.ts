/**
 * Clients remember revisions, so the new cluster must use none again. It continues from the time at which the plan is
 * run, as raftctl's own nodes do.
 */

import { laterNumber, NUMBERS_PER_SECOND } from '../../../planning/recovery/index.js';
import { type Decision, isBefore } from './procedure.js';

export interface Bump {
  /** An expression of the shell for `--bump-revision`. Undefined if the revision does not jump. */
  readonly amount: string | undefined;
  readonly note: string;
}

export function bumpOf({ base, sources, keepsRevisions }: Decision, now: Date): Bump {
  if (keepsRevisions) return { amount: undefined, note: 'the revisions stay as they are, so watches can resume' };
  if (isBefore(base.version, base.file ? '3.5' : '3.5.10')) {
    const clients =
      base.hasKubernetesKeys === false
        ? 'clients that watch, cache or compare keys'
        : 'API servers, controllers and kubelets';
    const note = `this etcd may lack --bump-revision, so lost revisions are used again: afterwards restart all ${clients}`;
    return { amount: undefined, note };
  }
  const seconds = Math.floor(now.getTime() / 1000);
  const highest = Math.max(...sources.map(({ revision }) => revision));
  const least = laterNumber(highest, new Date(seconds * 1000).toISOString()) - base.revision;
  return {
    amount: `$((($(date +%s) - ${seconds}) * ${NUMBERS_PER_SECOND} + ${least}))`,
    note: 'the revision jumps ahead, so watchers list again; that needs etcdutl 3.5.10 or later',
  };
}
