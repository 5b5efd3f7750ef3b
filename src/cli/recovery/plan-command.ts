import { setTimeout as pause } from 'node:timers/promises';
import { type Command, Flags, type Interfaces } from '@oclif/core';
import { usageError } from '../../base/errors.js';
import { documents } from '../../input/formats.js';
import { type Documents, openDocument } from '../../planning/recovery/index.js';
import { BaseCommand, type Output } from '../command/base-command.js';
import { confirmFlag, fileFlag, reasonFlag } from '../command/flags.js';
import { readDocument } from '../files/read-file.js';
import { refuseExisting, writeDocumentFile } from '../files/write-file.js';
import { canAsk, confirmName } from '../terminal/confirm.js';

/** Flags of every `PlanCommand`. */
export const planFileFlags = {
  out: fileFlag({ description: 'file to write; not needed with --dry-run' }),
  'dry-run': Flags.boolean({ description: 'plan and check, but write nothing' }),
  confirm: confirmFlag,
  reason: reasonFlag,
};

type PlanOutput = Output & {
  readonly data: { readonly file: string | null; readonly createdAt: string };
  readonly text: string;
  /** The next step, once the plan is written. */
  readonly next: string;
};

/** Base class of `recover plan` and `snapshot restore plan`. */
export abstract class PlanCommand<C extends typeof Command> extends BaseCommand<C> {
  /** The file to write; null for a dry run. @throws RaftctlError E_USAGE if neither is given */
  protected outFile(flags: Interfaces.InferredFlags<typeof planFileFlags>): string | null {
    if (flags['dry-run']) return null;
    if (flags.out !== undefined) return flags.out;
    throw usageError('no file is given for the plan', '--out FILE, or --dry-run');
  }

  /** Shows the plan, has the user type `name`, and writes the sealed document. A dry run only shows the plan. */
  protected async save(output: PlanOutput, name: string, seal: () => Promise<object>): Promise<Output> {
    const { data, text, next } = output;
    if (data.file === null) return { ...output, text: `${text}\nNothing was written.` };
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
    await pause(1000 - (Date.parse(data.createdAt) % 1000));
    await writeDocumentFile(data.file, document);
    return {
      ...output,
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
