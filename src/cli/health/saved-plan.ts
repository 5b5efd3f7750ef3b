import { RaftctlError, usageError } from '../../base/errors.js';
import { compareIds, type MemberId } from '../../base/member-id.js';
import { clusterIdOf } from '../../clusters/membership.js';
import type { Phase, SavedPlan } from '../../diagnosis/assumption.js';
import { documents } from '../../input/formats.js';
import { parseJson, readDocument } from '../../input/read-file.js';
import { inputName } from '../../input/read-input.js';
import { isMapping } from '../../input/yaml-file.js';
import type { Observation } from '../../model/observation.js';
import { escapeControl } from '../../output/style.js';
import type { VoterSets } from '../../planning/members/tolerance.js';

type Fields = Readonly<Record<string, unknown>>;

/** No list of a real plan is longer. The work of `what-if` grows faster than the lists. */
const itemsMax = 256;

/** Reads the input of `toSavedPlan`. @throws RaftctlError E_USAGE, E_TOO_LARGE */
export function readPlanDocument(path: string): Promise<unknown> {
  return readDocument(path, documents.ChangePlanFile, parseJson);
}

/**
 * Reads a plan file, or the JSON output of a dry run. Phases that the cluster has already passed are left out.
 * @throws RaftctlError E_USAGE if it is not a plan; E_WRONG_CLUSTER; E_CONFLICT if no phase has the present voters
 */
export function toSavedPlan(path: string, document: unknown, seen: Observation): SavedPlan {
  const file = inputName(path);
  const { data = document } = fieldsOf(document);
  const { clusterId, plan = data } = fieldsOf(data);
  const { safety, members } = fieldsOf(plan);
  const phases = isList(safety) ? safety.map(toPhase) : phasesOfSteps(fieldsOf(plan), seen);
  const hint = 'make a new one: raftctl member plan --help';
  if (phases.length === 0 || !phases.every((phase) => phase !== undefined)) {
    throw usageError(`${file} holds no plan of a membership change`, hint);
  }
  // Only plan files and the dry runs of single steps name their cluster.
  if (clusterId !== undefined && clusterId !== clusterIdOf(seen)) {
    throw new RaftctlError('E_WRONG_CLUSTER', `the plan in ${file} is for another cluster`, { hint });
  }
  const present = describeSets(seen.voterSets);
  const at = phases.findIndex(({ sets }) => describeSets(sets) === present);
  if (at === -1) {
    throw new RaftctlError('E_CONFLICT', `the plan in ${file} is stale: the voters have changed since`, { hint });
  }
  return { phases: phases.slice(at), members: listOf(members).flatMap(toZoned) };
}

function describeSets(sets: VoterSets<MemberId>): string {
  return sets
    .map((set) => set.toSorted(compareIds).join())
    .sort()
    .join(' ');
}

function toZoned({ id, zone }: Fields) {
  return typeof id === 'number' && typeof zone === 'string' ? { id, zone: escapeControl(zone) } : [];
}

function toPhase(row: unknown): Phase | undefined {
  const { phase: name, sets: rows } = fieldsOf(row);
  const sets = listOf(rows).map(({ voters }) => voters);
  return typeof name === 'string' && sets.length > 0 && sets.every(isIdList) ? { name, sets } : undefined;
}

/** A plan of single steps has one phase before them, and one after each. */
function phasesOfSteps({ members, steps }: Fields, seen: Observation): (Phase | undefined)[] {
  if (!isList(steps)) return [];
  const added = seen.members.filter(({ id }) => !listOf(members).some((member) => member['id'] === id));
  // The cluster chooses the id of a new member. Once it is added, its peer address identifies it.
  const idOf = ({ id, peerUrl, name }: Fields): MemberId =>
    typeof id === 'string' && id !== ''
      ? escapeControl(id)
      : (added.find(({ peerAddresses }) => peerAddresses.join() === peerUrl)?.id ??
        (typeof name === 'string' ? escapeControl(name) : '?'));
  const voters = new Set(listOf(members).flatMap((member) => (member['now'] === 'voter' ? idOf(member) : [])));
  const phase = (name: string, stopped?: MemberId) =>
    voters.size === 0 ? undefined : { name, sets: [[...voters]], ...(stopped !== undefined && { stopped }) };
  const phases = [phase('now')];
  for (const { action, member } of listOf(steps)) {
    if (!isMapping(member) || typeof action !== 'string' || typeof member['name'] !== 'string') return [];
    if (action === 'promote') voters.add(idOf(member));
    if (action === 'remove') voters.delete(idOf(member));
    phases.push(phase(`${action} ${member['name']}`, action === 'stop' ? idOf(member) : undefined));
  }
  return phases;
}

function fieldsOf(value: unknown): Fields {
  return isMapping(value) ? value : {};
}

function isList(value: unknown): value is unknown[] {
  return Array.isArray(value) && value.length <= itemsMax;
}

function listOf(value: unknown): Fields[] {
  return isList(value) ? value.map(fieldsOf) : [];
}

function isIdList(value: unknown): value is number[] {
  return isList(value) && value.length > 0 && value.every((id) => Number.isSafeInteger(id) && Number(id) > 0);
}
