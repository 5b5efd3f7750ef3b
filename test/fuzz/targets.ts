import { fuzzArguments } from './argument-target.js';
import { fuzzControl } from './control-target.js';
import { fuzzDirectory } from './directory-target.js';
import { fuzzDocuments } from './document-target.js';
import { fuzzFrames } from './frame-target.js';
import type { Target } from './fuzzing.js';
import { fuzzPeer } from './peer-target.js';
import { fuzzSnapshots } from './snapshot-target.js';

/** All fuzz targets. Add a new one here: the command and the test both read this table. */
export const targets: Readonly<Record<string, Target>> = {
  arguments: fuzzArguments,
  control: fuzzControl,
  directory: fuzzDirectory,
  documents: fuzzDocuments,
  frames: fuzzFrames,
  peer: fuzzPeer,
  snapshots: fuzzSnapshots,
};
