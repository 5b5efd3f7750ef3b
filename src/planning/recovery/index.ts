/**
 * Plans the recovery of a cluster that has lost its quorum for good, and the restore of a cluster from a snapshot.
 *
 *     data directories ─► collected files ─► planRecovery ─► plan file ─► data directories
 *     (src/offline)       collected-node     choose-base     sealed-document   (src/offline)
 *                                            refusals
 *
 * Raft guarantees nothing without a majority. A recovery loses the entries that only lost nodes had, and commits
 * entries that were not known to be committed. It keeps every entry that a survivor knows to be committed. It is
 * refused if the survivors can elect a leader. Old and recovered nodes differ in incarnation and refuse each other.
 *
 * This folder must never: do input or output; make a plan while a member is neither collected nor declared lost.
 *
 * Read next: `plan-recovery.ts`, then `choose-base.ts` for why the longest log is not always the right one.
 */
export { NOT_LATEST_BASE } from './choose-base.js';
export type {
  CollectedNode,
  EntryFacts,
  EntryRange,
  FencedNode,
  NamedNode,
  PlacedNode,
  TermRange,
} from './collected-node.js';
export {
  isRivalIncarnation,
  laterNumber,
  laterRevision,
  NUMBERS_PER_SECOND,
  numberAt,
  WRONG_CLOCK,
} from './later-incarnation.js';
export { configurationsAlong } from './logs.js';
export { contentDigest, planRecovery, type RecoveryRequest } from './plan-recovery.js';
export { type NewCluster, OVERSIZED_KEYS, planRestore, replacesCluster, sampleLines } from './plan-restore.js';
export type {
  ImportedKeys,
  KeySample,
  Plan,
  PlannedSurvivor,
  RecoveryPlan,
  RestoredMember,
  RestoredNode,
  RestorePlan,
  RestoreResult,
  SnapshotFacts,
} from './plans.js';
export { planAgainHint, recoveredWithout } from './refusals.js';
export { type Documents, openDocument, type Sealed, sealDocument } from './sealed-document.js';
