/**
 * Restarts one member at a time. A command may return before its member stops, or miss it. So the next step begins only
 * after evidence of the restart: a new start time, or else an outage that this client has seen.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { normalizeAddress } from '../../base/address.js';
import { orError, RaftctlError } from '../../base/errors.js';
import { memberName } from '../../base/member-id.js';
import { formatDuration } from '../../base/words.js';
import { assess } from '../../diagnosis/assess.js';
import { answers, membersOf, ofOneCluster } from '../../diagnosis/members.js';
import type { Member, MemberId, Observation } from '../../model/observation.js';
import type { RunClaim } from '../claiming.js';
import { caughtUp } from '../waiting/conditions.js';
import { hasRestarted, hasStopped, isRefusal, type Look, memberIn, tellsStart } from './evidence.js';
import { runInShell, type Step } from './exec.js';
import { handsOver, inOrder, obstacleTo, type Rules, serves, troubleOf } from './plan.js';
import { judgeStep, judgeTurn, rollbackWarning, versionChange } from './versions.js';

const pollMs = 250;
const stayUpPollMs = 1000;
/** The pause between two looks while only an outage can show a restart. */
const quickPollMs = 50;
/** The leadership may return by itself. Each move pauses writes, so the run gives up. */
const handOversMax = 3;

interface Options extends Rules {
  /** For each wait before and after a command. A command has no limit: to kill it could leave its member down. */
  readonly timeoutMs: number;
  /** How long each member must stay up after its restart. A bad setting may end it only after some time. */
  readonly stayUpMs: number;
  readonly claim: Pick<RunClaim, 'confirm' | 'cover'>;
  /** The addresses that the operator has given, in canonical form. */
  readonly endpoints: readonly string[];
  readonly log: (line: string) => void;
  /** Gets the warning that a later step ends the way back to the old version, as soon as that is known. */
  readonly warn: (message: string) => void;
  /** Is called just before that step. It throws to stop the run. */
  readonly confirmLast: (name: string, warning: string) => Promise<void>;
}

/** A member that is back. `proven`: by its start time. */
interface Restarted extends Pick<Step, 'id' | 'name'> {
  readonly proven: boolean;
  readonly ms: number;
  readonly versionBefore: string | null;
  readonly versionAfter: string | null;
}

export class RestartRun {
  readonly restarted: Restarted[] = [];
  /** The steps that are not done. The one that has begun is the first. */
  remaining: readonly Step[];
  hasRunCommand = false;
  /** Set if the product's rules for versions have stopped the run. The same command must not continue it then. */
  forbidden: RaftctlError | undefined;
  readonly #options: Options;
  /** The members at the start. Each must be back in its role before the next one stops. */
  readonly #members: readonly Member[];
  readonly #asksStart: boolean;

  constructor(steps: readonly Step[], seen: Observation, options: Options) {
    this.remaining = steps;
    this.#options = options;
    this.#members = membersOf(seen);
    this.#asksStart = this.#members.some(tellsStart);
  }

  /** @throws RaftctlError at the first failure */
  async finish(): Promise<void> {
    const { length } = this.remaining;
    for (let last: Look | undefined; this.remaining.length > 0;) {
      const before = await this.#prepare(last);
      const step = this.remaining[0]!;
      this.#options.log(`step ${this.restarted.length + 1} of ${length}: restart ${step.name}: ${step.command}`);
      const { look, proven } = await this.#restart(step, before);
      const ms = Math.round(look.endedMs - before.endedMs);
      const versionAt = ({ seen }: Look) => memberIn(seen, step.id)?.version || null;
      const [versionBefore, versionAfter] = [versionAt(before), versionAt(look)];
      const change = versionChange(versionBefore, versionAfter);
      this.#options.log(`  ${step.name} is back after ${formatDuration(ms)}: ${change}`);
      const later = inOrder(this.remaining.slice(1), look.seen).map(({ id }) => id);
      const warning = rollbackWarning(later, look.seen, this.#options);
      if (warning !== undefined) this.#options.warn(warning);
      last = await this.#seeStayUp(step, look);
      this.restarted.push({ id: step.id, name: step.name, proven, ms, versionBefore, versionAfter });
      this.remaining = this.remaining.slice(1);
    }
  }

  /** Waits until the next member may stop, and does not lead. @param last the look that ended the step before */
  async #prepare(last: Look | undefined): Promise<Look> {
    const { cluster, log } = this.#options;
    let wait = this.#waiting();
    let confirmed: MemberId | undefined;
    for (let handOvers = 0; ;) {
      await this.#options.claim.confirm();
      const look = await this.#look();
      if (look instanceof RaftctlError) {
        await wait(look.message);
        continue;
      }
      if (last !== undefined) this.#requireUndisturbed(this.#members, last, look, this.#stoppedIn(look, last));
      const steps = inOrder(this.remaining, look.seen);
      const { id, name } = steps[0]!;
      // Only the member of the first step can have been down from the start.
      const obstacle = obstacleTo(id, look.seen, { ...this.#options, ...(last && { mayRepair: false }) });
      if (obstacle !== undefined) {
        await wait(obstacle);
        continue;
      }
      this.#obey(judgeTurn(id, look.seen, this.#options));
      const warning = confirmed === id ? undefined : rollbackWarning([id], look.seen, this.#options);
      if (warning !== undefined) {
        await this.#options.confirmLast(name, warning);
        // The answer may have taken long, so all is checked again.
        [confirmed, wait] = [id, this.#waiting()];
      } else if (!handsOver(look.seen, id, cluster)) {
        if (look.seen.leader?.id === id && this.#members.length > 1)
          log(`${name} leads, and stops without a hand-over`);
        this.remaining = steps;
        return look;
      } else {
        if (++handOvers > handOversMax) throw stop(`the leadership keeps returning to ${name}`);
        const moved = await orError((cluster.leadership!.transfer ?? cluster.leadership!.stepDown!)());
        if (!(moved instanceof RaftctlError)) log(`${name} has handed over to ${memberName(moved.to, this.#members)}`);
        else if (moved.code === 'E_PERMISSION' || handOvers === handOversMax) throw moved;
        else await wait(moved.message);
      }
    }
  }

  /** Runs the command, and waits until its member has restarted and caught up. */
  async #restart(step: Step, before: Look): Promise<{ look: Look; proven: boolean }> {
    const { id, name } = step;
    const { cluster } = this.#options;
    const old = memberIn(before.seen, id)!;
    const others = this.#members.filter((member) => member.id !== id);
    const stopped = await this.#watch(step, before);
    const wait = this.#waiting();
    // Its goal is the end of the log at its first call, so that call must come after the restart.
    const hasCaughtUp = caughtUp(String(id));
    for (;;) {
      const look = await this.#look();
      for (const one of this.#stoppedIn(look, before)) stopped.add(one);
      if (look instanceof RaftctlError) {
        await wait(`${name} is not back: ${look.message}`);
        continue;
      }
      this.#requireUndisturbed(others, before, look, stopped);
      const member = memberIn(look.seen, id);
      const assessment = assess(look.seen, cluster.advice);
      const isNew = hasRestarted(id, before, look, stopped.has(id));
      // A member with a forbidden version may never catch up.
      if (member !== undefined && answers(member) && (isNew ?? stopped.has(id)))
        this.#obey(judgeStep(id, before.seen, look.seen, this.#options));
      if (member === undefined || !answers(member)) {
        await wait(`${name} is not back: ${troubleOf(id, assessment)}`);
      } else if (!(isNew ?? stopped.has(id))) {
        if (isNew === false) await wait(`${name} has not restarted`);
        else await wait(`${name} was not seen to stop, and tells no start time`, quickPollMs);
      } else if (!serves(member) || look.seen.quorum !== 'proven') {
        await wait(`${name} is not back: ${troubleOf(id, assessment)}`);
      } else if (old.role === 'voter' && member.role !== 'voter' && !member.staysLearner) {
        await wait(`${name} is not a voter yet`);
      } else if ((await hasCaughtUp(assessment, cluster)).met) {
        return { look, proven: isNew === true };
      } else {
        await wait(`${name} has not caught up`);
      }
    }
  }

  /** Watches a member that is back. @returns the look that has found it still in service */
  async #seeStayUp({ id, name }: Step, back: Look): Promise<Look> {
    const { stayUpMs, cluster, log } = this.#options;
    if (stayUpMs === 0) return back;
    log(`  watching that it stays up for ${formatDuration(stayUpMs)}`);
    const others = this.#members.filter((member) => member.id !== id);
    for (let wait: ((reason: string) => Promise<void>) | undefined; ;) {
      const look = await this.#look();
      const stopped = this.#stoppedIn(look, back);
      const isNew = !(look instanceof RaftctlError) && hasRestarted(id, back, look, stopped.has(id));
      if (isNew || stopped.has(id)) {
        throw stop(
          `${name} has ${isNew ? 'restarted' : 'stopped'} again, ${formatDuration(performance.now() - back.endedMs)} after it was back`,
        );
      }
      if (!(look instanceof RaftctlError)) this.#requireUndisturbed(others, back, look, stopped);
      const leftMs = back.endedMs + stayUpMs - (look instanceof RaftctlError ? performance.now() : look.beganMs);
      if (leftMs > 0) await pause(Math.min(leftMs, stayUpPollMs));
      else if (!(look instanceof RaftctlError) && serves(memberIn(look.seen, id))) return look;
      else {
        wait ??= this.#waiting();
        await wait(
          `${name} is not in service: ${look instanceof RaftctlError ? look.message : troubleOf(id, assess(look.seen, cluster.advice))}`,
        );
      }
    }
  }

  /** Runs a command, and looks at the cluster meanwhile. @returns the members that were seen out of service */
  async #watch({ id, name, command }: Step, before: Look): Promise<Set<MemberId>> {
    const stopped = this.#stoppedIn(before, before);
    const ended = new AbortController();
    this.hasRunCommand = true;
    const running = this.#options.claim.cover(() => runInShell(command)).finally(() => ended.abort());
    while (!ended.signal.aborted) {
      for (const one of this.#stoppedIn(await this.#look(), before)) stopped.add(one);
      const isUnseen = !stopped.has(id) && !tellsStart(memberIn(before.seen, id));
      await Promise.race([running, pause(isUnseen ? quickPollMs : pollMs)]);
    }
    const failure = await running;
    if (failure !== undefined) throw stop(`the command for ${name} ${failure}`);
    return stopped;
  }

  #obey(forbidden: RaftctlError | undefined): void {
    this.forbidden = forbidden;
    if (forbidden) throw forbidden;
  }

  /** A member that stops out of turn shows a wrong command, or a setting that makes it crash. */
  #requireUndisturbed(members: readonly Member[], before: Look, look: Look, stopped: ReadonlySet<MemberId>): void {
    for (const { id } of members) {
      const isNew = hasRestarted(id, before, look, stopped.has(id));
      if (isNew ?? stopped.has(id))
        throw stop(`${memberName(id, this.#members)} has ${isNew ? 'restarted' : 'stopped'} out of turn`);
    }
  }

  #stoppedIn(look: Look | RaftctlError, before: Look): Set<MemberId> {
    const { endpoints } = this.#options;
    // If no member answers, the error speaks only of the first endpoint for certain.
    const isStopped = ({ id, address }: Member) =>
      look instanceof RaftctlError
        ? isRefusal(look) && address !== undefined && normalizeAddress(address) === endpoints[0]
        : hasStopped(look.seen, id, before.seen);
    return new Set(this.#members.filter(isStopped).map(({ id }) => id));
  }

  /** An error is not final, because the member that restarts may be the only endpoint. */
  async #look(): Promise<Look | RaftctlError> {
    const beganMs = performance.now();
    const observing = this.#options.cluster.observe({ isFresh: true, asksStart: this.#asksStart });
    const seen = await orError(observing.then(ofOneCluster));
    return seen instanceof RaftctlError ? seen : { seen, beganMs, endedMs: performance.now() };
  }

  /** Begins a wait. Each call of the result pauses for a reason, and throws that after the timeout. */
  #waiting(): (reason: string, pauseMs?: number) => Promise<void> {
    const { timeoutMs, log } = this.#options;
    const deadlineMs = performance.now() + timeoutMs;
    const told = new Set<string>();
    return async (reason, pauseMs = pollMs) => {
      if (performance.now() >= deadlineMs) throw stop(`after ${formatDuration(timeoutMs)}, ${reason}`);
      // A count in the reason is no news.
      const gist = reason.replace(/\b\d+\b/g, '');
      if (!told.has(gist)) log(`  waiting: ${reason}`);
      told.add(gist);
      await pause(pauseMs);
    };
  }
}

const stop = (reason: string) => new RaftctlError('E_REFUSED', reason);
