/** Names the format of a file, so that a sound file in the wrong place is never called damaged. */
import { constants, gunzipSync } from 'node:zlib';
import { type RaftctlError, usageError } from '../base/errors.js';
import { shellWord } from '../base/shell-word.js';
import { inputName, STANDARD_INPUT } from './read-input.js';

/** A format that users may give to the wrong command. */
export interface Format {
  /** With its article: `a zip archive`. */
  readonly name: string;
  /** The command that unpacks or reads such a file. `%` stands for its path. */
  readonly command?: string;
}

const signed = (hex: RegExp, name: string, command?: string) => ({ hex, name, ...(command && { command }) });

/** The header frame of our snapshots is short, and begins with the cluster id. */
export const ownSnapshot = signed(/^0000.{12}0a20/, 'a snapshot', 'raftctl snapshot inspect %');
/** A bbolt database has this number after its first page header, in the byte order of its machine. */
export const etcdSnapshot = signed(/^.{32}(?:edda0ced|ed0cdaed)/, 'a snapshot of etcd', 'raftctl snapshot inspect %');
export const gzip = signed(/^1f8b08/, 'a gzip file', 'gzip -dc % > FILE');
export const zip = signed(/^504b(?:0304|0506)/, 'a zip archive', 'unzip %');
export const age = signed(/^6167652d656e6372797074696f6e/, 'encrypted with age');
export const tar = signed(/^.{514}7573746172(?:00|202000)/, 'a tar archive', 'tar -xf %');
/** A tar archive in gzip whose first entry is `meta.json`. */
export const raftArchive: Format = {
  name: 'a snapshot of Vault, Nomad or Consul',
  command: 'raftctl snapshot inspect %',
};

/** Snapshots come first, because their data may look like a later signature. */
const signatures = [
  ownSnapshot,
  etcdSnapshot,
  gzip,
  tar,
  zip,
  signed(/^377abcaf271c/, 'a 7z archive', '7z x %'),
  signed(/^(?:28b52ffd|502a4d18)/, 'compressed with zstd', 'zstd -dc % > FILE'),
  signed(/^fd377a585a00/, 'compressed with xz', 'xz -dc % > FILE'),
  signed(/^425a683.314159265359/, 'compressed with bzip2', 'bzip2 -dc % > FILE'),
  signed(/^04224d18/, 'compressed with lz4', 'lz4 -dc % > FILE'),
  age,
  signed(/^2d2d2d2d2d424547494e2041474520/, 'encrypted with age, in its text form', 'age -d -i IDENTITY % > FILE'),
  signed(/^53616c7465645f5f/, 'encrypted with openssl'),
  signed(/^.{48}dec0efbe/, 'the database of a data directory'),
];

/** The signatures lie within this many bytes, and so does the kind of a document as it was written. */
const HEAD_BYTES = 512;

/** The binary format that begins with these bytes. */
export function binaryFormatOf(head: Uint8Array): Format | undefined {
  const hex = Buffer.from(head.subarray(0, HEAD_BYTES)).toString('hex');
  const format = signatures.find((signature) => signature.hex.test(hex));
  return format === gzip && isRaftTar(unpackedStart(head)) ? raftArchive : format;
}

/** Whether these bytes begin the tar archive inside a `raftArchive`. */
export function isRaftTar(head: Buffer): boolean {
  return head.indexOf('meta.json\0') === 0;
}

/** Empty if the head is damaged. The reader of the whole file reports that. */
function unpackedStart(head: Uint8Array): Buffer {
  try {
    return gunzipSync(head.subarray(0, HEAD_BYTES), { finishFlush: constants.Z_SYNC_FLUSH });
  } catch {
    return Buffer.alloc(0);
  }
}

const memberPlan = { name: 'a plan of a membership change', command: 'raftctl member apply % --dry-run' };

/** The documents that commands write, by their field `kind`. */
export const documents = {
  MemberSpec: { name: 'a member file', command: 'raftctl member apply -f % --dry-run' },
  ChangePlanFile: memberPlan,
  StepPlanFile: memberPlan,
  RecoveryFacts: { name: 'a file of recover collect', command: 'raftctl recover plan --help' },
  RecoveryPlan: { name: 'a recovery plan', command: 'raftctl recover apply --help' },
  RestorePlan: { name: 'a restore plan', command: 'raftctl snapshot restore apply --help' },
  Bench: { name: 'a result of bench run', command: 'raftctl bench compare --help' },
} as const satisfies Record<string, Format>;

const kindPattern = new RegExp(String.raw`\bkind"?: ?"?(${Object.keys(documents).join('|')})\b`);
const outputPattern = /\bkind"?: ?"?\w+"?,?\s*"?ok"?: ?(?:true|false)/;

/** The kind of document that a text is, whether or not it can be parsed. */
export function documentFormatOf(text: string): Format | undefined {
  if (outputPattern.test(text.slice(0, HEAD_BYTES))) return { name: 'the output of a command with --json or -o yaml' };
  const kind = kindPattern.exec(text)?.[1] as keyof typeof documents | undefined;
  if (kind !== undefined) return documents[kind];
  return text.startsWith('-----BEGIN ') ? { name: 'a PEM file' } : undefined;
}

/** The error for a file of another format. @param wanted with its article */
export function wrongFormat(
  path: string,
  { name, command }: Format,
  wanted: string,
  shown = inputName(path),
): RaftctlError {
  const hint = command?.replace('%', () => (path === STANDARD_INPUT ? 'INPUT' : shellWord(path)));
  return usageError(`${shown} is ${name}, and not ${wanted}`, hint);
}

/** Reads the head of an input. `chunks` still begins with it, and must be read or returned. */
export async function peek(input: AsyncIterator<Buffer>) {
  const read: Buffer[] = [];
  for (let bytes = 0; bytes < HEAD_BYTES;) {
    const { done, value } = await input.next();
    if (done) break;
    bytes += value.length;
    read.push(value);
  }
  // A generator could not close the input before its own first step.
  const chunks: AsyncIterableIterator<Buffer> = {
    next: async () => (read.length > 0 ? { value: read.shift()! } : input.next()),
    return: async () => input.return?.() ?? { done: true, value: undefined },
    [Symbol.asyncIterator]: () => chunks,
  };
  return { head: Buffer.concat(read).subarray(0, HEAD_BYTES), chunks };
}
