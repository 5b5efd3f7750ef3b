/** The result of a command, and its warnings. */

import type { WarningCode } from '../base/warning-codes.js';
import type { MemberId } from '../model/observation.js';
import type { WrittenFile } from './write-file.js';

/** The result of a command, in every output format. */
export interface Output<Data = unknown> {
  /** `data` of the JSON or YAML document. */
  readonly data: Data;
  /** Absent if the command is not one that changes something. */
  readonly changed?: boolean;
  /** The files that it has written. No later failure may claim that they are missing. */
  readonly written?: readonly WrittenFile[];
  /** Text for people, without the final newline. A function is called only if the text is printed. */
  readonly text: string | (() => string | Promise<string>);
  /** Lines of `-o name`, such as `member/3`. `-q` prints the part after the slash. */
  readonly names?: readonly string[];
  /** Instead of `names`: files, which `-o name` and `-q` both print in full. */
  readonly paths?: readonly string[];
  /** Instead of `names` for `-q`: the one result of the command, such as a hash. */
  readonly value?: string | undefined;
  /** Instead of `text`, also for `-q`: stored data, which is written unchanged. */
  readonly content?: string | Uint8Array;
}

/** The result of a command that can change a cluster or a file. Tools such as Ansible read `changed`. */
export interface ChangeOutput<Data = unknown> extends Output<Data> {
  readonly changed: boolean;
}

/** A problem that does not fail the command. */
export interface Warning {
  readonly code: WarningCode;
  readonly message: string;
  readonly nodes?: readonly MemberId[];
}
