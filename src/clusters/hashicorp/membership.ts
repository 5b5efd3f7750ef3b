/** Servers of Vault, Nomad and Consul join by themselves, and autopilot promotes them. The API can only remove one. */
import { orError, RaftctlError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import type { Observation } from '../../model/observation.js';
import type { StepRules } from '../../planning/members/single-steps/roster.js';
import { rosterOf, type StepMembership } from '../membership.js';
import type { Api, Call } from './api.js';

/** The parts that differ between the products. */
interface Servers extends Pick<StepMembership, 'remove' | 'handOver' | 'start' | 'setRole'> {
  observe(): Promise<Observation>;
  /** @param version of the leader, if it is known */
  rules(version: string | undefined): Pick<StepRules, 'rejoins' | 'successorBy' | 'addressName' | 'usualPeerPort'>;
}

export function serverMembership({ observe, rules, ...steps }: Servers): StepMembership {
  return {
    engine: 'steps',
    lacks: {
      ...(steps.setRole === undefined && {
        demote: 'autopilot makes every stable server a voter; to take one out: raftctl member remove --help',
      }),
      update: 'a server takes its name and address from its own configuration; see raftctl member replace --help',
    },
    async roster() {
      const seen = await observe();
      const leader = seen.members.find(({ id }) => id === seen.leader?.id);
      return rosterOf(seen, {
        ...rules(leader?.version),
        joinsItself: true,
        setsRoles: steps.setRole !== undefined,
        risks: {},
      });
    },
    ...steps,
  };
}

/** Whether a version is known to be older than another. */
export function isBefore(version: string | undefined, other: string): boolean {
  return version !== undefined && version.localeCompare(other, 'en', { numeric: true }) < 0;
}

/**
 * Removes a stopped server of Nomad or Consul from Raft, and then from gossip. Gossip may take a dead server for alive
 * for a minute, and the leader adds every such server again.
 * @returns a task for the operator, if gossip could not be told
 */
export async function removeAgent(api: Api, id: string, name: string, needs: string, forceLeave: Call) {
  const path = `/v1/operator/raft/peer?id=${encodeURIComponent(id)}`;
  const removal = await orError(api.call({ method: 'DELETE', path, needs }));
  // Autopilot may have been faster.
  const hasFailed = removal instanceof RaftctlError && !removal.message.includes('not found in the Raft configuration');
  if (hasFailed && removal.changed === 'no') throw removal;
  // A removal with an unknown outcome is not repeated if it has worked, so gossip is told now.
  const leave = await orError(api.call(forceLeave));
  if (hasFailed) throw removal;
  if (!(leave instanceof RaftctlError)) return undefined;
  return `gossip may bring ${shellWord(name)} back as a learner, until you force-leave it: ${leave.message}`;
}

/** The advice for a new server of Nomad or Consul, besides its name and address. */
export const joinAdvice = 'Its retry_join must name a running server. Autopilot then makes it a voter.';
