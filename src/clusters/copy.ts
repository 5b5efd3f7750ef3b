/** A private copy of a cluster, restored from a snapshot for a drill. */
import type { AgeIdentity } from '../input/age.js';
import type { Keys } from './keys/keys.js';
import type { Target } from './model.js';

export interface CopyOptions {
  /** Empty, with the mode 0700. All files of the copy go there. */
  readonly folder: string;
  /** The folder of the product's programs, if they are not on the path. */
  readonly binDir: string | undefined;
  /** For an encrypted snapshot. */
  readonly identity: AgeIdentity | undefined;
  readonly login: Target['login'];
  /** The module of a custom state machine. */
  readonly stateMachine: string | undefined;
  /** For the start. */
  readonly timeoutMs: number;
  /** Aborts just before this process exits. Other processes of the copy must then be killed at once. */
  readonly signal: AbortSignal;
  onStep(step: string): void;
}

/** The copy has one member, which knows no address of the original. No other user can reach it. */
export interface Copy extends AsyncDisposable {
  /** The program that serves it, with its version. */
  readonly server: string;
  /** Undefined if its state is not keys and values. */
  readonly keys: Pick<Keys, 'range'> | undefined;
  /** Whether it still has the revision of the file. */
  readonly keepsRevisions: boolean;
}

/** Resolves when the copy serves. @throws RaftctlError E_USAGE, E_CORRUPT, E_UNHEALTHY */
export type StartCopy = (path: string, options: CopyOptions) => Promise<Copy>;
