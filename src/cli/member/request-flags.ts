/** The flags and arguments that say which change is wanted. Members stay text, because only the cluster knows them. */
import { Args, Flags, type Interfaces } from '@oclif/core';
import { normalizeEndpoint } from '../../base/address.js';
import { usageError } from '../../base/errors.js';
import { parseMember, splitZone } from '../../input/values.js';
import type { Joiner, MemberRequest, SetsRequest } from '../../planning/members/request.js';
import { flagType, memberFlag, memberSetFlag, nameFlag, zoneFlag } from '../command/flags.js';

/** Parses `ADDRESS` or `WORD=ADDRESS`. */
function parseJoiner(text: string): Joiner {
  const [, word, address = text] = /^([^:/=]+)=(.*)$/s.exec(text) ?? [];
  return { word: word && parseMember(word), address: normalizeEndpoint(address) };
}

/** Parses `WORD=ADDRESS` or `WORD=ADDRESS@ZONE`. */
function parsePeer(text: string): Joiner {
  const { rest, zone } = splitZone(text);
  const equals = rest.indexOf('=');
  if (equals === -1) throw usageError(`"${rest}" is not ID=HOST:PORT`);
  return { word: parseMember(rest.slice(0, equals)), address: normalizeEndpoint(rest.slice(equals + 1)), zone };
}

export const joinerArg = Args.custom<Joiner>({ parse: async (text) => parseJoiner(text) });
export const joinerFlag = flagType('[ID=]HOST:PORT', parseJoiner);

/** Describe the new node of `member add` and `member replace`. */
export const joinerFlags = {
  id: memberFlag({ description: 'id of the new node', completes: undefined }),
  name: nameFlag({ description: 'name of the new node' }),
  zone: zoneFlag({ description: 'failure zone of the new node' }),
};

/** A new member, with the values of `joinerFlags`. */
export function described(joiner: Joiner, { id, name, zone }: Omit<Joiner, 'address'>): Joiner {
  return { ...joiner, id, name, zone };
}

/** Flags of `member change`. A list that is not given stays the same. */
export const setFlags = {
  voters: memberSetFlag({ description: 'complete list of voters' }),
  learners: memberSetFlag({ description: 'complete list of learners' }),
  peer: flagType(
    'ID=HOST:PORT',
    parsePeer,
  )({ description: 'address of a new node; @ZONE may follow', multiple: true, multipleNonGreedy: true }),
  'explicit-leave': Flags.boolean({
    description: 'stay in the joint configuration until raftctl member change leave',
    helpGroup: 'CHANGE',
  }),
};

/** The request of `member change`. @throws RaftctlError E_USAGE */
export function setsRequest({ voters, learners, peer = [] }: Interfaces.InferredFlags<typeof setFlags>): SetsRequest {
  if (voters === undefined && learners === undefined) {
    throw usageError('no target: give --voters, --learners or both', 'raftctl member change --help');
  }
  if (voters?.length === 0) throw usageError('--voters none: a cluster needs at least one voter');
  return { verb: 'change', voters, learners, joiners: peer };
}

/** Flags of `member plan`, which can plan each kind of change. */
export const requestFlags = {
  ...setFlags,
  add: joinerFlag({ description: 'add this node' }),
  voter: Flags.boolean({ description: 'with --add: add it as a voter', dependsOn: ['add'] }),
  promote: memberSetFlag({ description: 'promote these learners' }),
  demote: memberSetFlag({ description: 'demote these voters' }),
  remove: memberSetFlag({ description: 'remove these members' }),
  replace: memberFlag({ description: 'replace this member', dependsOn: ['with'] }),
  with: joinerFlag({ description: 'with --replace: the new node', dependsOn: ['replace'] }),
  'keep-old-as-learner': Flags.boolean({
    description: 'keep the replaced member as a learner',
    dependsOn: ['replace'],
  }),
};

/** The request of `member plan`. @throws RaftctlError E_USAGE unless the flags name exactly one change */
export function plannedRequest(flags: Interfaces.InferredFlags<typeof requestFlags>): MemberRequest {
  const { voters, learners, add, promote, demote, remove, replace } = flags;
  if ([voters ?? learners, add, promote, demote, remove, replace].filter(Boolean).length !== 1) {
    const choices = '-f FILE, --voters and --learners, --add, --promote, --demote, --remove, or --replace with --with';
    throw usageError(`name one change: ${choices}`, 'raftctl member plan --help');
  }
  if (voters ?? learners) return setsRequest(flags);
  if (flags.peer || flags['explicit-leave']) {
    throw usageError('--peer and --explicit-leave need --voters or --learners', 'raftctl member plan --help');
  }
  if (add) return { verb: 'add', joiner: add, role: flags.voter ? 'voter' : undefined };
  if (promote) return { verb: 'promote', members: promote };
  if (demote) return { verb: 'demote', members: demote };
  if (remove) return { verb: 'remove', members: remove, ignoreMissing: false };
  return { verb: 'replace', old: replace!, joiner: flags.with! };
}
