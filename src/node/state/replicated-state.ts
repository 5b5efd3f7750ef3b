import { crc32 } from 'node:zlib';
import type { ControlCommand } from '../../gen/raftctl/v1/control.js';
import { Command, CommandBatch, CommandKind } from '../../gen/raftctl/v1/proposal.js';
import { decode } from '../../wire/index.js';
import type { ProposalResult } from '../api.js';
import type { AppliedCommand, AppliedMark, StateMachine, StateTxn, StateView } from '../ports.js';
import { applyControl, decodeControl, describeControl, newerEntry } from './control-commands.js';
import { KeyspacePrefix, scopedTxn, scopedView } from './keyspace.js';
import { MachineTxn } from './revision.js';
import { applyBatchOnce, applyOnce, type Place, type SessionOutcome, type SessionRules } from './sessions.js';

/**
 * The outcome of an applied entry: a result, or a sentence why its session did not let it be applied (E_SESSION_EXPIRED, E_SESSION_REUSED). `control`: it was
 * a command of the cluster's own, whose records may be others now. `outcomes`: it held several proposals, and these are theirs.
 */
export type ApplyOutcome =
  | (ProposalResult & { readonly control?: ControlCommand; readonly outcomes?: readonly SessionOutcome[] })
  | Exclude<SessionOutcome, ProposalResult>;

const NO_RESULT = new Uint8Array();
/** Bytes of a result that is said and remembered whole, however many there are. The same on all nodes, as are those below. */
const SHORT_RESULT_BYTES = 1024;
/** Bytes of the results of proposals that share an entry, beside short ones. */
const ENTRY_RESULTS_BYTES_MAX = 1024 * 1024;
/** Of a proposal that has an entry for itself: more than any value has. */
const SINGLE_RESULT_BYTES_MAX = 2 ** 30;

/**
 * All that a cluster agrees on: the state machine behind client sessions, in one keyspace. A normal entry's data is an encoded
 * `Command`; bytes that are none are an entry without effect, because every replica must go on in the same way. So are they for those of another
 * version, which a command of a kind that is not known here would not be: there a replica has to stop.
 */
export class ReplicatedState {
  readonly #machine: StateMachine;
  readonly #rules: SessionRules;

  /** @param sessionsMax sessions kept; the same on all nodes of a cluster, since it decides what is applied */
  constructor(machine: StateMachine, sessionsMax: number) {
    this.#machine = machine;
    this.#rules = { sessionsMax, shorten: (result) => this.#shorten(result) };
  }

  /**
   * Applies a normal entry, within the transaction of its turn. Throws what the state machine throws, and E_VERSION_SKEW for a command that only
   * a newer version knows: the node must stop then.
   * @param txn the node's whole keyspace
   * @param at index and term of the entry, and the configuration that was applied last before it
   */
  apply(txn: StateTxn, at: AppliedMark, data: Uint8Array): ApplyOutcome {
    const command = decodeCommand(data);
    const { index, term } = at;
    const entry = { index, term };
    if (command !== undefined && CommandKind[command.kind] === undefined) throw newerEntry(index, 'a kind of command');
    if (command?.kind === CommandKind.CONTROL) {
      const control = decodeControl(command.payload);
      return { index, term, result: applyControl(txn, at, control), duplicate: false, control };
    }
    if (command?.kind === CommandKind.BATCH) {
      return { index, term, result: NO_RESULT, duplicate: false, outcomes: this.#applyBatch(txn, entry, command) };
    }
    const execute = () => {
      if (command === undefined) return NO_RESULT;
      const machineTxn = new MachineTxn(txn);
      const result = this.#execute(machineTxn, entry, command.kind, command.payload);
      machineTxn.finish();
      return result;
    };
    if (command?.session === undefined) return { index, term, result: execute(), duplicate: false };
    const digest = () => digestOf(command.kind, command.payload);
    return applyOnce(scopedTxn(txn, KeyspacePrefix.sessions), command.session, this.#rules, entry, { digest, execute });
  }

  /**
   * Asks the state machine.
   * @throws RaftctlError E_USAGE for a query that it does not understand
   */
  read(view: StateView, query: Uint8Array): Uint8Array {
    return this.#machine.read(scopedView(view, KeyspacePrefix.machine), query);
  }

  /** The data of a normal entry in a few words. */
  describe(data: Uint8Array): string {
    if (data.length === 0) return 'no-op';
    const command = decodeCommand(data);
    if (command === undefined) return `${data.length} bytes that are no command`;
    if (command.kind === CommandKind.CONTROL) return describeControl(command.payload);
    const isBatch = command.kind === CommandKind.BATCH;
    const { kind, payloads } = isBatch
      ? decodeBatch(command.payload)
      : { kind: command.kind, payloads: [command.payload] };
    const [payload, ...others] = payloads;
    const known = machineKind(kind);
    const first = known === undefined || payload === undefined ? 'no-op' : this.#machine.describe(known, payload);
    const text = others.length === 0 ? first : `${first}, and ${others.length} more`;
    const { session } = command;
    if (session === undefined) return text;
    const last = others.length === 0 ? '' : ` to #${session.sequence + others.length}`;
    return `${text} (client ${JSON.stringify(session.clientId)} #${session.sequence}${last})`;
  }

  /** Each proposal as if it had come alone, but for the index that they share, and for large results that are too many together. */
  #applyBatch(txn: StateTxn, entry: Place, { session, payload }: Command): readonly SessionOutcome[] {
    const { kind, payloads } = decodeBatch(payload);
    if (payloads.length === 0) return [];
    if (machineKind(kind) === undefined) throw newerEntry(entry.index, 'a batch of commands');
    const machineTxn = new MachineTxn(txn);
    let bytesLeft = ENTRY_RESULTS_BYTES_MAX;
    const execute = (position: number) => {
      const result = this.#execute(machineTxn, entry, kind, payloads[position] ?? NO_RESULT, bytesLeft);
      bytesLeft = Math.max(bytesLeft - result.length, SHORT_RESULT_BYTES);
      return result;
    };
    const { index, term } = entry;
    const outcomes =
      session === undefined
        ? payloads.map((_, position) => ({ index, term, result: execute(position), duplicate: false }))
        : applyBatchOnce(scopedTxn(txn, KeyspacePrefix.sessions), session, payloads.length, this.#rules, entry, {
            digest: (position) => digestOf(kind, payloads[position] ?? NO_RESULT),
            execute,
          });
    machineTxn.finish();
    return outcomes;
  }

  #execute(
    machineTxn: MachineTxn,
    { index, term }: Place,
    kind: CommandKind,
    payload: Uint8Array,
    resultBytesMax = SINGLE_RESULT_BYTES_MAX,
  ): Uint8Array {
    const known = machineKind(kind);
    if (known === undefined) return NO_RESULT;
    return machineTxn.run((revision) =>
      this.#machine.apply(machineTxn, { index, term, revision, kind: known, payload, resultBytesMax }),
    );
  }

  #shorten(result: Uint8Array): Uint8Array {
    return result.length <= SHORT_RESULT_BYTES ? result : (this.#machine.shorten?.(result) ?? result);
  }
}

/** Undefined for bytes that are no command. */
function decodeCommand(data: Uint8Array): Command | undefined {
  try {
    return decode(Command, data);
  } catch {
    return undefined;
  }
}

/** An empty one for bytes that are none. */
function decodeBatch(payload: Uint8Array): CommandBatch {
  try {
    return decode(CommandBatch, payload);
  } catch {
    return CommandBatch.create();
  }
}

/** CRC-32, which costs next to nothing: a client that uses a sequence twice does so by accident, and is not noticed once in 4 billion times. */
function digestOf(kind: CommandKind, payload: Uint8Array): number {
  return crc32(payload, kind);
}

/** Undefined for a no-op. */
function machineKind(kind: CommandKind): AppliedCommand['kind'] | undefined {
  if (kind === CommandKind.MACHINE) return 'machine';
  if (kind === CommandKind.RAW) return 'raw';
  return undefined;
}
