import { overloaded, RaftctlError } from '../../base/errors.js';
import {
  type ChangeMembersRequest,
  type ChangeMembersResponse,
  type MemberServiceService,
  type NodeAbilities,
  PromoteWhen,
  type Promotion,
  type UpdateMemberRequest,
} from '../../gen/raftctl/v1/member.js';
import type { NodeApi } from '../../node/api.js';
import { type AuditTrail, authorOf } from '../callers/audit-trail.js';
import { auditedChange, describeChange, describeUpdate } from '../callers/member-audit.js';
import type { Call } from '../calls/call.js';
import { type Handlers, read, stream, unary, watch } from '../calls/handler.js';
import {
  badField,
  checkBytes,
  checkDialAddress,
  checkMember,
  checkMembers,
  checkName,
  checkNodeId,
  checkNodeIds,
  requirePresent,
} from '../calls/request-checks.js';

const requestIdBytesMax = 64;
const reasonBytesMax = 1024;
/** Bounds the work of checking a request. The planner has the exact limit for members. */
const listItemsMax = 256;
const planPauseFactor = 19;
/** A plan may also take long because it waits for a new leader. */
const planPauseMsMax = 2000;
const abilitiesMax = 256;
const certificateNameBytesMax = 512;

/** Members and membership changes. */
export function memberService(node: NodeApi, trail: AuditTrail): Handlers<MemberServiceService> {
  const throttle = planThrottle();
  return {
    listMembers: read(() => {
      const { clusterId, dataFormat } = node.status();
      return { clusterId, dataFormat, ...node.listMembers() };
    }),
    planChange: unary('reads', ({ change }, call) => {
      const plan = async () => {
        const request = { ...requirePresent('change', change), dryRun: true };
        checkChange(request);
        let event: ChangeMembersResponse | undefined;
        for await (const planned of node.changeMembers(request, call)) event ??= planned;
        return { event };
      };
      return call.rank === 'admin' ? plan() : throttle(plan);
    }),
    changeMembers: stream('changes', async (request, call) => {
      let last: ChangeMembersResponse | undefined;
      checkChange(request);
      if (!request.dryRun)
        trail.record(
          call,
          auditedChange(node, request, () => last),
        );
      for await (last of node.changeMembers(signed(request, call), call)) await call.send(last);
    }),
    leaveJoint: unary('changes', ({ changeId, requestId }, call) => {
      trail.record(call, { verb: 'member change leave', target: describeChange(node, changeId), requestId });
      return node.leaveJoint(changeId, call);
    }),
    listChanges: read(({ limit }) => ({ changes: node.listChanges(limit) })),
    getChange: read(({ id }) => node.getChange(id)),
    watchChange: watch(async ({ id }, call) => {
      for await (const event of node.watchChange(id, call)) await call.send({ event });
    }),
    abortChange: unary('changes', async (request, call) => {
      const { id, by, reason } = request;
      const audit = trail.record(call, { verb: 'member change abort', target: describeChange(node, id), by, reason });
      checkReason(request);
      const response = await node.abortChange(signed(request, call), call);
      if (response.notedOnly) audit.outcome = () => ({ result: 'E_PENDING' });
      return response;
    }),
    promoteChange: unary('changes', (request, call) => {
      const { id, by, reason } = request;
      trail.record(call, { verb: 'member promote', target: describeChange(node, id), by, reason });
      checkReason(request);
      return node.promoteChange(signed(request, call), call);
    }),
    updateMember: unary('changes', (request, call) => {
      const { by, reason } = request;
      trail.record(call, { verb: 'member update', target: describeUpdate(node, request), by, reason });
      checkUpdate(request);
      checkReason(request);
      return node.updateMember(signed(request, call), call);
    }),
    ...joiningHandlers(node),
  };
}

/** The calls by which a new node and its cluster learn of each other. */
function joiningHandlers(node: NodeApi): Pick<Handlers<MemberServiceService>, 'announce' | 'introduce'> {
  return {
    announce: unary('changes', (request, { caller }) => {
      const member = requirePresent('member', request.member);
      checkMember('member', member);
      if (caller.via === 'certificate' && caller.nodeId !== member.id) {
        throw new RaftctlError('E_PERMISSION', `${caller.name} cannot announce node ${member.id}, only itself`);
      }
      // Omitting the instance must not bypass its comparison with the known one.
      if (caller.via === 'certificate') requirePresent('member.instance', member.instance);
      checkAbilities(request.abilities);
      return node.announce(request);
    }),
    introduce: unary('changes', ({ members }) => {
      if (members.length === 0 || members.length > listItemsMax)
        throw badField('members', `must name 1 to ${listItemsMax} nodes`);
      checkNodeIds('members', members);
      node.introduce(members);
      return {};
    }),
  };
}

/** Runs one plan at a time, and pauses after it. Plans for many voters are costly, and get 5 % of the leader's time. */
function planThrottle() {
  let nextMs = 0;
  return async <Result>(plan: () => Promise<Result>): Promise<Result> => {
    const startMs = performance.now();
    if (startMs < nextMs) throw overloaded('this node is busy with other plans');
    nextMs = Number.POSITIVE_INFINITY;
    try {
      return await plan();
    } finally {
      const endMs = performance.now();
      nextMs = endMs + Math.min((endMs - startMs) * planPauseFactor, planPauseMsMax);
    }
  };
}

/** Replaces the name that the request claims with the one for the record. */
function signed<Request extends { by?: string | undefined }>(request: Request, call: Call): Request {
  return { ...request, by: authorOf(call, request.by) };
}

/** Checks the form of the request. The node checks its effect on the cluster. */
function checkChange(request: ChangeMembersRequest): void {
  if (request.voters === undefined && request.learners === undefined && request.peers.length === 0) {
    throw badField('voters', 'or learners must be given');
  }
  const { voters, learners, peers, acceptRisks } = request;
  const lists = { voters: voters?.ids, learners: learners?.ids, peers, accept_risks: acceptRisks };
  for (const [field, list = []] of Object.entries(lists)) {
    if (list.length > listItemsMax) throw badField(field, `must be at most ${listItemsMax}`);
  }
  checkNodeIds('voters and learners', [...(request.voters?.ids ?? []), ...(request.learners?.ids ?? [])]);
  if (request.voters?.ids.length === 0) throw badField('voters', 'must name a node');
  checkMembers('peers', request.peers);
  checkBytes('request_id', request.requestId, requestIdBytesMax);
  checkBytes('joined_change_id', request.joinedChangeId ?? '', requestIdBytesMax);
  checkBytes('reverts', request.reverts ?? '', requestIdBytesMax);
  checkBytes('reason', request.reason, reasonBytesMax);
  for (const risk of request.acceptRisks) checkName('accept_risks', risk);
  if (request.maxRounds === 0) throw badField('max_rounds', 'must be 1 or more');
  if (request.promotion !== undefined) checkPromotion(request.promotion);
  if (request.promotion !== undefined && request.keepSpare === true) {
    throw badField('keep_spare', 'leaves no node to promote');
  }
}

function checkPromotion({ when, voterDownMs }: Promotion): void {
  if (when === PromoteWhen.UNSPECIFIED || PromoteWhen[when] === undefined) {
    throw badField('promotion.when', 'must say when a node is promoted');
  }
  const isForDown = when === PromoteWhen.VOTER_DOWN;
  if (isForDown && voterDownMs < 1) throw badField('promotion.voter_down_ms', 'must be 1 or more');
  if (!isForDown && voterDownMs > 0) throw badField('promotion.voter_down_ms', 'is only for VOTER_DOWN');
}

/** Abilities come from nodes that are not members, and are shown to operators. */
function checkAbilities(abilities: NodeAbilities | undefined): void {
  const { features = [], certificateNames = [], stateMachine = '' } = abilities ?? {};
  checkBytes('abilities.state_machine', stateMachine, certificateNameBytesMax);
  if (features.length + certificateNames.length > abilitiesMax) {
    throw badField('abilities', `must be at most ${abilitiesMax}`);
  }
  for (const feature of features) checkName('abilities.features', feature);
  for (const name of certificateNames) checkBytes('abilities.certificate_names', name, certificateNameBytesMax);
}

function checkUpdate({ id, address, name, zone }: UpdateMemberRequest): void {
  checkNodeId('id', id);
  if (address !== undefined) checkDialAddress('address', address);
  if (name !== undefined) checkName('name', name);
  if (zone !== undefined) checkName('zone', zone);
}

function checkReason({ reason, by }: { reason: string; by: string }): void {
  checkBytes('reason', reason, reasonBytesMax);
  checkName('by', by);
}
