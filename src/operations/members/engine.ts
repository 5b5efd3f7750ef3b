/**
 * A command makes one request, and an engine turns it into a change. `joint` asks the leader of raftctl's own nodes,
 * and `single-steps` runs the steps itself. Both describe the change by the same `Plan`.
 */
import { RaftctlError } from '../../base/errors.js';
import type { MemberId } from '../../base/member-id.js';
import type { Membership, Start } from '../../clusters/membership.js';
import type { ChangeOutput, Warning } from '../../output/result.js';
import type { MemberRequest, UpdateRequest } from '../../planning/members/request.js';
import type { Actor, StepPlan } from '../../planning/members/single-steps/plan.js';
import type { ChangeData } from './joint/change-data.js';
import type { Comparison, ListedCluster } from './member-diff.js';

export interface Engine {
  /** The `kind` of its documents, for a plan alone and for a change. */
  readonly kinds: { readonly plan: 'Plan' | 'StepPlan'; readonly change: 'Change' | 'StepChange' };
  /** Resolves the words. @param isForFile the plan is saved, so it must not continue an earlier change */
  prepare(request: MemberRequest, isForFile: boolean): Promise<Change>;
  /** The change that makes the members those of a file. It always shows its plan, and asks. */
  declare(declaration: Declaration, isForFile: boolean): Promise<Change>;
  /** @throws RaftctlError E_WRONG_CLUSTER; E_CONFLICT if the plan would be different now */
  load(file: PlanFile, path: string): Promise<Change>;
  update(request: UpdateRequest): Promise<ChangeOutput<UpdatedMemberData>>;
}

/** `data` of a plan or a change of the engine `joint`. Only the change of a member file has `moves`. */
export type JointChangeData = ChangeData & { readonly moves?: readonly Move[] };

/** A member that gets a new address. */
export interface Move {
  readonly id: number;
  readonly from: string;
  readonly to: string;
}

/** `data` of a plan of the engine `single-steps`. */
export interface StepPlanData extends StepPlan {
  readonly unchanged: boolean;
}

/** `data` of its change. */
export interface StepChangeData extends StepPlanData {
  readonly dryRun: boolean;
  /** The new members that the operator must start. */
  readonly start: readonly (Start & { readonly name: string })[];
}

/** `data` of `member update`. */
export interface UpdatedMemberData {
  readonly id: MemberId;
  readonly name: string;
  readonly address: string;
  readonly zone: string | null;
  readonly priority: number | null;
  readonly changed: boolean;
}

/**
 * Compares a member file with the members that an engine plans from.
 * @throws RaftctlError as `compareMembers`; E_REFUSED if the file is doubtful, or needs work by hand
 */
export type Declaration = (cluster: ListedCluster, membership: Membership) => Comparison;

/** A change that can be shown, or run. */
export interface Change {
  /** Changes nothing. */
  plan(): Promise<Plan>;
  /** Asks for the confirmation, and makes the change. */
  run(): Promise<ChangeOutput<JointChangeData | StepChangeData>>;
}

/** The fields that every plan file has. The others belong to the engine that `kind` names. */
export interface PlanFile {
  readonly kind: 'ChangePlanFile' | 'StepPlanFile';
  readonly clusterId: string;
}

export interface Plan {
  /** The subject of the plan: a configuration, or a cluster. */
  readonly heading: string;
  /** For the question, if the cluster has no name. */
  readonly clusterId?: string | undefined;
  readonly members: readonly PlannedMember[];
  readonly steps: readonly { readonly actor: Actor; readonly text: string }[];
  /** The rows of the table of write latencies, if they matter. */
  readonly latency?: readonly string[][] | undefined;
  /** Empty if the change has begun already. */
  readonly safety: readonly Safety[];
  readonly checks: readonly Check[];
  /** A command with a safer target. */
  readonly instead?: string | undefined;
  /** Lines that say how to start a new member before the change. */
  readonly advice: readonly string[];
  readonly unchanged: boolean;
  readonly refusal: RaftctlError | undefined;
  /** For the `--json` of a dry run. */
  readonly data: JointChangeData | StepChangeData;
  /** For that of `member plan`, if it differs. */
  readonly planData?: StepPlanData;
  /** For `-o name`. */
  readonly names: readonly string[];
  /** The content of its plan file. */
  file(): Promise<PlanFile>;
}

/** A null role means that it is not a member. */
interface PlannedMember {
  /** Null until the cluster has chosen it. */
  readonly id: MemberId | null;
  readonly name: string;
  readonly now: 'voter' | 'learner' | null;
  readonly after: 'voter' | 'learner' | null;
}

/** The quorum at one moment of a change. */
interface Safety {
  readonly phase: string;
  /** Two in a joint configuration. */
  readonly sets: readonly { readonly voters: number; readonly needed: number; readonly live: number }[];
  /** Null if writes stop. */
  readonly tolerates: number | null;
  /** The losses that would stop writes, in words. */
  readonly cuts: string;
  /** The first step ends this phase at once, so `--require-tolerance` does not apply to it. */
  readonly isLeftAtOnce: boolean;
}

export interface Check {
  readonly id: string;
  readonly status: string;
  readonly message: string;
}

/** `given`: by `--yes`. `asked`: the operator has seen the plan and its advice. `none`: a warning must stop the change. */
export type Consent = 'given' | 'asked' | 'none';

/** The part of a command that an engine uses. The reporting members are those of `BaseCommand`. */
export interface Dialogue {
  readonly quiet: boolean;
  readonly verbose: boolean;
  readonly format: string;
  /** Of the terminal. */
  readonly width: number | undefined;
  progress(line: string): void;
  note(warning: Warning): void;
  caution(warning: Warning): void;
  fail(error: RaftctlError | undefined): void;
  suggest(advice: string): string;
  emit(document: unknown): Promise<void>;
  requireReason(reason: string): void;
  clusterLine(clusterId: string): Promise<string>;
  /** The error for a flag that this kind of cluster cannot serve. */
  refusal(flag: string, hint: string): Promise<RaftctlError>;
  textOf(plan: Plan): Promise<string>;
  /** Shows the plan and asks, if that is needed. @throws RaftctlError E_NOT_CONFIRMED */
  confirm(plan: () => Promise<Plan>, always?: 'always'): Promise<Consent>;
  /** Shows a text, and asks unless `--yes` is given. @throws RaftctlError E_NOT_CONFIRMED */
  ask(change: string, clusterId: string | undefined, text: string): Promise<void>;
}

/** The error for a plan file that another cluster has made. */
export function wrongCluster(file: PlanFile, path: string, clusterId: string): RaftctlError {
  return new RaftctlError('E_WRONG_CLUSTER', `the plan in ${path} is for another cluster`, {
    facts: [`it was made for ${file.clusterId}`, `this one is     ${clusterId}`],
  });
}

/** The warnings of a plan, for the document. */
export function checkWarnings(checks: readonly Check[]): Warning[] {
  return checks
    .filter(({ status }) => status === 'warn')
    .map(({ id, message }) => ({ code: codeOfCheck(id), message: `${id}: ${message}` }));
}

/** A test holds this release's checks against the table. The check of a newer node may give a code outside it. */
function codeOfCheck(id: string): Warning['code'] {
  return `W_${id.replaceAll('-', '_').toUpperCase()}` as Warning['code'];
}
