import { setTimeout as pause } from 'node:timers/promises';
import { type Command, Flags, type Interfaces } from '@oclif/core';
import { usageError } from '../../base/errors.js';
import type { ConnectionFlags } from '../../clusters/access/choice.js';
import { Connector } from '../../clusters/choosing/connector.js';
import { ownKind } from '../../clusters/choosing/kinds.js';
import type { ManualPlan, PlanOptions, Recovery } from '../../clusters/recovery.js';
import { documents } from '../../input/formats.js';
import { readDocument } from '../../input/read-file.js';
import { canAsk, confirmName } from '../../output/confirm.js';
import { withProgressBar } from '../../output/progress-bar.js';
import type { ChangeOutput, Output } from '../../output/result.js';
import { refuseExisting, writeDocumentFile } from '../../output/write-file.js';
import { type Documents, openDocument } from '../../planning/recovery/index.js';
import { BaseCommand } from '../command/base-command.js';
import { confirmFlag, dirFlag, fileFlag, reasonFlag, wholeClusterFlags } from '../command/flags.js';
import { foundText } from '../command/hints.js';
import { manualPlanText, recoveryOf } from './manual-plan.js';
import { probeFlags } from './old-members.js';

/** The base flags of every `PlanCommand`. */
export const planConnectionFlags = {
  ...probeFlags,
  endpoints: wholeClusterFlags.endpoints,
  'no-discover': wholeClusterFlags['no-discover'],
};

/** For `planOtherKind`. */
export const memberDirFlag = dirFlag({ description: 'for etcd: its data directory [default: /var/lib/etcd]' });

/** The flags that only a plan for raftctl's own nodes has. */
const ownFlags = ['out', 'confirm', 'reason', 'learner', 'name', 'same-cluster', 'latest-incarnation', 'from-joint'];

/** Flags of every `PlanCommand`. */
export const planFileFlags = {
  out: fileFlag({ description: 'file to write; not needed with --dry-run' }),
  'dry-run': Flags.boolean({ description: 'plan and check, but write nothing' }),
  confirm: confirmFlag,
  reason: reasonFlag,
};

/** The fields that the data of each plan has. */
interface PlanData {
  /** Null for a dry run. */
  readonly file: string | null;
  readonly createdAt: string;
}

type PlanOutput<Data> = Output<Data> & {
  readonly text: string;
  /** The next step, once the plan is written. */
  readonly next: string;
};

/** Base class of `recover plan` and `snapshot restore plan`. */
export abstract class PlanCommand<C extends typeof Command> extends BaseCommand<C> {
  /**
   * Makes and shows the plan if the cluster is of a kind whose own tools do the work. Returns undefined otherwise.
   * @param files they help to tell the kind: see `recoveryOf`
   */
  protected async planOtherKind(
    title: string,
    files: readonly string[],
    makePlan: (recovery: Recovery, options: PlanOptions) => Promise<ManualPlan>,
  ): Promise<ChangeOutput<ManualPlan> | undefined> {
    const flags = { ...this.values, timeout: this.values['dial-timeout'] } as ConnectionFlags;
    const dataDir = this.values['data-dir'] as string | undefined;
    const isTyped = (flag: string) => this.raw.some((token) => token.type === 'flag' && token.flag === flag);
    const connector = new Connector({
      flags: () => flags,
      isTyped,
      warn: (code, message) => this.caution({ code, message }),
      withhold: (message) => this.caution({ code: 'W_SECRET_WITHHELD', message }),
    });
    try {
      // Only raftctl's own clusters have names. The variables may well be those of the cluster that the data leaves.
      const kind = flags.kind ?? (isTyped('name') ? ownKind.name : undefined);
      const recovery = await recoveryOf(connector, kind, files, this.ageIdentity, this.id?.replaceAll(':', ' ') ?? '');
      if (recovery === undefined && dataDir === undefined) return undefined;
      if (recovery === undefined) throw usageError('--data-dir is only for etcd', 'leave it out, or add --kind etcd');
      if (connector.chosen?.found) this.progress(foundText(connector.chosen));
      const refused = ownFlags.find(isTyped);
      if (refused !== undefined) {
        const hint = "leave it out; for a cluster of raftctl's nodes, add --kind raftctl";
        throw usageError(`--${refused} has no meaning for a plan that only prints commands`, hint);
      }
      const plan = await withProgressBar('reading', (onProgress) =>
        makePlan(recovery, {
          dataDir,
          identity: this.ageIdentity,
          acceptedRisks: (this.values['accept-risk'] as string[] | undefined) ?? [],
          asksEndpoints: !connector.chosen?.isDefault || files.length === 0,
          now: new Date(),
          onProgress,
        }),
      );
      return await this.#manualOutput(title, plan);
    } finally {
      connector.close();
    }
  }

  async #manualOutput(title: string, plan: ManualPlan): Promise<ChangeOutput<ManualPlan>> {
    this.kind = 'ManualPlan';
    for (const { id, facts } of plan.acceptedRisks) {
      for (const fact of facts) this.caution({ code: 'W_RISK_ACCEPTED', message: `${id}: ${fact}` });
    }
    const connected = (command: string) => (command.startsWith('raftctl ') ? this.suggest(command) : command);
    const steps = plan.steps.map(({ machines, ...step }) => ({
      ...step,
      machines: machines.map(({ member, commands }) => ({ member, commands: commands.map(connected) })),
    }));
    const regrowth = plan.regrowth && { ...plan.regrowth, lines: plan.regrowth.lines.map(connected) };
    const data = { ...plan, steps, ...(regrowth && { regrowth }) };
    const text = await manualPlanText(title, data, this.style, this.tableOptions);
    return {
      data,
      changed: false,
      text,
      names: plan.members.map(({ name }) => `member/${name}`),
    };
  }

  /** The file to write; null for a dry run. @throws RaftctlError E_USAGE if neither is given */
  protected outFile(flags: Interfaces.InferredFlags<typeof planFileFlags>): string | null {
    if (flags['dry-run']) return null;
    if (flags.out !== undefined) return flags.out;
    throw usageError('no file is given for the plan', '--out FILE, or --dry-run');
  }

  /** Shows the plan, has the user type `name`, and writes the sealed document. A dry run only shows the plan. */
  protected async save<Data extends PlanData, Sealed extends object>(
    output: PlanOutput<Data>,
    name: string,
    seal: () => Promise<Sealed>,
  ): Promise<ChangeOutput<Data | (Sealed & Data)>> {
    const { data, text, next } = output;
    if (data.file === null) return { ...output, changed: false, text: `${text}\nNothing was written.` };
    // An existing plan may already be applied on some node, so it is never replaced.
    await refuseExisting(
      data.file,
      'apply that plan everywhere; or, if it is finished or was applied nowhere, remove it',
    );
    const given = this.values['confirm'] as string | undefined;
    const isPrompted = given === undefined && canAsk();
    if (isPrompted) this.progress(text);
    await confirmName(name, 'write this plan', given);
    const document = await seal();
    // An incarnation counts seconds, so the next plan must not get the same one.
    const createdMs = Date.parse(data.createdAt);
    await pause(Math.max(0, Math.min(1000, createdMs + 1000 - (createdMs % 1000) - Date.now())));
    return {
      ...output,
      changed: true,
      written: [await writeDocumentFile(data.file, document)],
      data: { ...document, ...data },
      text: `${isPrompted ? `written: ${data.file}` : text}\n${next}`,
    };
  }
}

/** A file from `recover collect` lists every entry that is not known to be committed, so it can be large. */
export const bytesMax = 256 * 1024 * 1024;

/** Reads and verifies a file of a recovery or a restore. @throws RaftctlError E_USAGE */
export async function readSealed<Kind extends keyof Documents>(kind: Kind, path: string) {
  return readDocument(path, documents[kind], (text, name) => openDocument(kind, text, name), bytesMax);
}
