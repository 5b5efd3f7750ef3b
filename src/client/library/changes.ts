import { randomBytes } from 'node:crypto';
import { RaftctlError } from '../../base/errors.js';
import {
  type ChangeMembersRequest,
  type ChangeMembersResponse,
  CheckStatus,
  type PlanCheck,
  PromoteWhen,
} from '../../gen/raftctl/v1/member.js';
import { checkJoiners } from '../joiners.js';
import {
  abortChange,
  changeMembers,
  getChange,
  isMissingAddress,
  leaveJoint,
  listChanges,
  promoteChange,
  watchChange,
} from '../member-changes.js';
import type { ClientContext } from '../routing/context.js';
import * as check from './arguments.js';
import type { CallOptions } from './data-types.js';
import type {
  AbortResult,
  AppliedConfiguration,
  ChangeOptions,
  ChangePhase,
  ChangeProgress,
  ChangeRecord,
  MemberChange,
  MemberUpdate,
} from './member-types.js';
import { toConfiguration, toProgress, toRecord } from './results.js';
import type { Open, Runner } from './runner.js';

const waitTimeoutMs = 300_000;

/** Inspects and controls membership changes. Without an id, a method takes the running change. */
export class Changes {
  readonly #runner: Runner;

  /** Only the client creates it. @hidden */
  constructor(runner: Runner) {
    this.#runner = runner;
  }

  /** The recorded changes, newest first. Needs no leader. */
  async list(options: CallOptions = {}): Promise<ChangeRecord[]> {
    return (await this.#runner.read(options, {}, (context) => listChanges(context))).map(toRecord);
  }

  /** One change, by default the newest. Needs no leader. @throws RaftctlError E_NOT_FOUND */
  async get(id = '', options: CallOptions = {}): Promise<ChangeRecord> {
    check.text(id, 'id');
    return toRecord((await this.#runner.read(options, {}, (context) => getChange(context, id))).change);
  }

  /** Waits until a change is done. @throws RaftctlError E_NOT_FOUND, E_CHANGE_FAILED, E_ABORTED, E_PENDING */
  async wait(id = '', options: ChangeOptions = {}): Promise<ChangeProgress> {
    check.text(id, 'id');
    return follow(this.#runner, options, [], (context, signal) => watchChange(context, id, signal));
  }

  /** Rolls a change back. @throws RaftctlError E_NOT_FOUND; E_CONFLICT if it has already ended */
  async abort(id = '', options: CallOptions = {}): Promise<AbortResult> {
    check.text(id, 'id');
    const { notedBy } = await this.#runner.call(options, {}, (context) => abortChange(context, { id }));
    return { notedBy };
  }

  /** Continues a change with `promoteWhen: 'manual'`. @throws RaftctlError E_CONFLICT if it is not waiting */
  async promote(id = '', options: CallOptions = {}): Promise<ChangeRecord> {
    check.text(id, 'id');
    return toRecord(await this.#runner.call(options, {}, (context) => promoteChange(context, { id })));
  }

  /** Leaves the joint configuration of a change with `explicitLeave`. @throws RaftctlError E_NOT_JOINT */
  async leave(id = '', options: CallOptions = {}): Promise<AppliedConfiguration> {
    check.text(id, 'id');
    const { configIndex, confState } = await this.#runner.call(options, {}, (context) => leaveJoint(context, id));
    return { configIndex, ...toConfiguration(confState) };
  }
}

/** Runs a change until it is done, or until it waits for the caller. */
export async function runChange(runner: Runner, change: MemberChange, options: ChangeOptions): Promise<ChangeProgress> {
  const request = toRequest(change, false);
  const restsIn: ChangePhase[] = [];
  if (change.explicitLeave) restsIn.push('joint');
  if (change.promoteWhen === 'manual') restsIn.push('ready');
  return follow(runner, options, restsIn, (context, signal) => openChange(context, request, signal));
}

/** Plans or starts a change. Hints that name flags of the command line are replaced. */
export async function* openChange(
  context: ClientContext,
  request: ChangeMembersRequest,
  signal: AbortSignal,
): AsyncGenerator<ChangeMembersResponse> {
  await checkJoiners(context, request.peers, request.acceptRisks);
  let checks: readonly PlanCheck[] = [];
  try {
    for await (const event of changeMembers(context, request, { signal, onOutage: undefined })) {
      checks = event.plan?.checks ?? checks;
      yield event;
    }
  } catch (thrown) {
    if (thrown instanceof RaftctlError && thrown.code === 'E_NOT_CONFIRMED') {
      const warnings = checks.filter(({ status }) => status === CheckStatus.WARN);
      const facts = warnings.map(({ id, message }) => `${id}  ${message}`);
      throw thrown.with({ facts, hint: 'to continue anyway, give acceptWarnings: true' });
    }
    if (thrown instanceof RaftctlError && thrown.code === 'E_OUTCOME_UNKNOWN') {
      const requestId = JSON.stringify(request.requestId);
      throw thrown.with({ hint: `repeat the change with requestId: ${requestId} (it is not applied twice)` });
    }
    if (!isMissingAddress(thrown)) throw thrown;
    throw thrown.with({ hint: 'start new nodes with join, or give peers: [{ id, address }]' });
  }
}

async function follow(
  runner: Runner,
  options: ChangeOptions,
  restsIn: readonly ChangePhase[],
  open: Open<ChangeMembersResponse>,
): Promise<ChangeProgress> {
  let last: ChangeProgress | undefined;
  for await (const event of runner.stream(options, { onProgress: check.callback }, open, {
    defaultTimeoutMs: waitTimeoutMs,
  })) {
    last = toProgress(event);
    options.onProgress?.(last);
    if (restsIn.includes(last.phase)) return last;
  }
  if (last?.phase === 'done') return last;
  const hint = 'raftctl member change status';
  if (last?.phase === 'failed') throw new RaftctlError('E_CHANGE_FAILED', last.text, { changed: 'yes', hint });
  if (last?.phase === 'aborted') throw new RaftctlError('E_ABORTED', last.text, { changed: 'yes', hint });
  throw new RaftctlError('E_PENDING', 'the change has not ended yet', { changed: 'unknown', hint });
}

export const memberFields = {
  name: check.text,
  address: check.text,
  zone: check.text,
  priority: check.integer(-check.int32Max, check.int32Max),
} satisfies check.FieldsOf<MemberUpdate>;

const checkChange = check.object({
  voters: check.listOf(check.id),
  learners: check.listOf(check.id),
  peers: check.listOf(check.object({ id: check.id, ...memberFields }, ['id', 'address'])),
  requestId: check.text,
  ifConfigIndex: check.integer(1),
  planHash: check.text,
  acceptRisks: check.listOf(check.text),
  acceptWarnings: check.boolean,
  leaderAfter: check.id,
  maxLag: check.count,
  stallMs: check.count,
  promoteWhen: check.oneOf('ready', 'manual'),
  explicitLeave: check.boolean,
  reason: check.text,
} satisfies check.FieldsOf<MemberChange>);

export function toRequest(change: MemberChange, dryRun: boolean): ChangeMembersRequest {
  checkChange(change, 'change');
  const { voters, learners, peers = [], acceptRisks = [], acceptWarnings, promoteWhen, ...rest } = change;
  return {
    ...rest,
    dryRun,
    voters: voters && { ids: [...voters] },
    learners: learners && { ids: [...learners] },
    peers: peers.map((peer) => ({ ...peer, name: peer.name ?? '', addedIndex: 0 })),
    acceptRisks: [...acceptRisks],
    refuseWarnings: !dryRun && !acceptWarnings,
    promotion: promoteWhen && {
      when: promoteWhen === 'ready' ? PromoteWhen.READY : PromoteWhen.MANUAL,
      voterDownMs: 0,
    },
    requestId: change.requestId || randomBytes(8).toString('hex'),
    ifConfigIndex: change.ifConfigIndex ?? 0,
    maxLag: change.maxLag ?? 0,
    explicitLeave: change.explicitLeave ?? false,
    reason: change.reason ?? '',
  };
}
