import { destroyedHint } from '../../../base/lost-quorum.js';
import type { ClusterView } from '../../../client/index.js';
import { type Assessment, type AssessOptions, assess } from '../../../diagnosis/assess.js';
import type { Advice } from '../../../model/observation.js';
import { type Facts, replaceAdvice } from './facts.js';
import { refineMemberFinding, reviveAdvice } from './node-rules.js';
import { type NodesObservation, toObservation } from './observation.js';
import { hasMixedFormats } from './outage.js';

/** The remedies for raftctl's own nodes. */
export const nodesAdvice: Advice = {
  start({ id }, { facts }: NodesObservation) {
    return [reviveAdvice(Number(id), facts.view), `raftctl wait node=${id}:caught-up`];
  },
  replace({ id, error }, { facts }: NodesObservation) {
    // A node that fails a handshake is running.
    return error?.code === 'E_TLS' ? [] : [`gone for good? ${replaceAdvice(Number(id), facts.data)}`];
  },
  recover: () => [destroyedHint],
  grow: () => ['raftctl member add --help'],
  renew: ({ use }) => [
    `raftctl certs renew --dir DIR${use === 'authority' ? ' --authority' : ''}`,
    'copy the new files to their holders: a node reloads them by itself',
  ],
  history: 'raftctl history --since 1h',
  handOver: ({ id }) => `raftctl node drain ${id}`,
  refine(finding, { facts }: NodesObservation) {
    // The plan of a change has warned of an even number. `networkRules` knows both directions of each link.
    if (finding.id === 'even-voters' || finding.id === 'broken-link') return undefined;
    if (finding.id === 'version-skew') return hasMixedFormats(facts.view) ? undefined : finding;
    return refineMemberFinding(finding, facts);
  },
};

/** `assess`, for the commands that only raftctl's own nodes have. */
export function assessNodes(view: ClusterView, options: AssessOptions & Pick<Facts, 'extra'> = {}): Assessment {
  const { now = new Date(), extra } = options;
  return assess(toObservation(view, now, extra), nodesAdvice, { ...options, now });
}
