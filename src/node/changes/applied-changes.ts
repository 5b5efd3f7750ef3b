import { RaftctlError } from '../../base/errors.js';
import type { ChangeRecord } from '../../gen/raftctl/v1/member.js';
import type { NodeContext } from '../context.js';
import type { StateView } from '../ports.js';
import { isRunning, isUnchanged, newestChange, readChanges } from '../state/change-records.js';

/** A cache of the change records that this node has applied. Only the newest record can still change. */
export class AppliedChanges {
  /** Newest first. */
  private records: readonly ChangeRecord[] = [];
  private movedAtMs = 0;

  constructor(
    private readonly context: NodeContext,
    /** Called for each new or updated record. */
    private readonly onRecord: (record: ChangeRecord) => void,
  ) {}

  /** Newest first, without requests that changed nothing. A limit of 0 means all. */
  list(limit: number): ChangeRecord[] {
    return this.records.filter((record) => !isUnchanged(record)).slice(0, limit || undefined);
  }

  get running(): ChangeRecord | undefined {
    const [newest] = this.records;
    return newest !== undefined && isRunning(newest) ? newest : undefined;
  }

  find(id: string): ChangeRecord | undefined {
    return this.records.find((record) => record.id === id);
  }

  /** An empty id means the running change. @throws RaftctlError E_NOT_FOUND */
  require(id: string): ChangeRecord {
    const record = id === '' ? this.running : this.find(id);
    if (record !== undefined) return record;
    const message = id === '' ? 'no membership change is running' : `there is no membership change ${id}`;
    throw new RaftctlError('E_NOT_FOUND', message, { hint: 'raftctl member change list' });
  }

  hasEnded(id: string): boolean {
    const record = this.find(id);
    return record !== undefined && !isRunning(record);
  }

  /** Time since the newest record last changed. */
  get stillMs(): number {
    return Math.max(0, this.context.options.clock() - this.movedAtMs);
  }

  /** Reloads the records: at the start, and after an entry that may have touched them. */
  refresh(view: StateView): void {
    const newest = newestChange(view);
    const [known] = this.records;
    if (newest === undefined || progressFields.every((field) => known?.[field] === newest[field])) return;
    if (newest.beginIndex === known?.beginIndex) this.records = [newest, ...this.records.slice(1)];
    else this.records = readChanges(view);
    // For a record from before this node's start, the time of day is accurate enough.
    const ageMs = known === undefined ? Math.max(0, this.context.clusterTimeMs() - newest.updatedMs) : 0;
    this.movedAtMs = this.context.options.clock() - ageMs;
    this.onRecord(newest);
  }
}

/** Every step of a change alters at least one of these fields. */
const progressFields = ['beginIndex', 'phase', 'text', 'configIndex', 'abortRequested', 'result'] as const;
