/** `doctor --out`: one archive with everything that is needed to look into an incident later. */

import { RaftctlError } from '../../base/errors.js';
import { counted, formatBytes } from '../../base/words.js';
import type { EventType } from '../../client/index.js';
import { toEvent } from '../../client/library/records.js';
import type { Cluster } from '../../clusters/model.js';
import type { Assessment } from '../../diagnosis/assess.js';
import { diagnose } from '../../diagnosis/assess.js';
import { type MemberRow, withDetails } from '../../diagnosis/status-data.js';
import type { Member, Observation } from '../../model/observation.js';
import type { Measurement } from '../../operations/measuring/measure.js';
import { escapeControl, plainStyle } from '../../output/style.js';
import { fitSentence, usualWidth } from '../../output/table.js';
import { writeWholeFile } from '../../output/write-file.js';
import { toAuditData } from '../access/audit.js';
import { documentText } from '../command/documents.js';
import { toHistory } from '../status/events.js';
import { statusScreen } from '../status/screen.js';
import { doctorText } from './doctor.js';

/** Contents by file name. An object is written as JSON. */
type Files = Record<string, string | object>;

/** A part of a bundle: its files, or why they are missing. */
interface Part {
  readonly files?: Files;
  readonly missing?: { readonly what: string; readonly reason: string };
}

/** `bundle` in the data of `doctor`. */
export type BundleData = Awaited<ReturnType<typeof writeBundle>>['bundle'];

/**
 * Collects a bundle, and writes it as a gzipped tar file that only its owner can read. Parts that cannot be fetched
 * are listed in the result and in `manifest.json`.
 * @throws RaftctlError E_USAGE if the file cannot be created
 */
export async function writeBundle(
  file: string,
  client: Cluster,
  cluster: Assessment,
  clientVersion: string,
  measured?: Measurement,
) {
  const { seen, now } = cluster;
  const rows = withDetails(cluster.data, seen).nodes;
  const parts = await Promise.all<Part>([
    reports(cluster),
    { files: measured ? { 'metrics.json': measured.readings.map((reading) => Object.fromEntries(reading)) } : {} },
    ...eventParts(client, now),
    ...seen.members.map((member, at) => nodePart(member, rows[at], seen, client)),
  ]);
  const missing = parts.flatMap((part) => part.missing ?? []);
  const files: Files = { 'manifest.json': { createdAt: now, clusterId: seen.cluster.id, clientVersion, missing } };
  for (const part of parts) Object.assign(files, part.files);
  const archive = await pack(files, now);
  const written = await writeWholeFile(file, 0o600, (handle) => handle.writeFile(archive));
  return { bundle: { file, bytes: archive.length, files: Object.keys(files), missing }, written };
}

// Importing the enum would load gRPC.
const auditType: EventType.AUDIT = 9;

function eventParts({ events }: Cluster, now: Date): Promise<Part>[] {
  if (events === undefined) return [];
  const eventsOf = async (types: EventType[]) => (await events.list({ since: 0, types, limit: 0 })).events.map(toEvent);
  return [
    fetchPart('the history', async () => ({ 'history.json': toHistory(await eventsOf([]), now.getTime()) })),
    fetchPart('the audit trail', async () => ({
      'audit.json': (await eventsOf([auditType])).flatMap((event) => toAuditData(event) ?? []),
    })),
  ];
}

async function reports(cluster: Assessment): Promise<Part> {
  const doctor = diagnose(cluster);
  const status = statusScreen(cluster, {
    style: plainStyle,
    wide: true,
    hints: false,
    headers: true,
    width: undefined,
  });
  const files = {
    'doctor.txt': doctorText(doctor, plainStyle, usualWidth),
    'doctor.json': doctor,
    'status.txt': await status.text(),
    'status.json': status.data,
  };
  return { files };
}

async function nodePart(
  member: Member,
  row: MemberRow | undefined,
  seen: Observation,
  { diagnostics }: Cluster,
): Promise<Part> {
  const { id, name, address, error } = member;
  // An id comes from the cluster, and must not name another folder.
  const folder = `node-${encodeURIComponent(id)}`;
  if (diagnostics === undefined) return { files: row?.reachable ? { [`${folder}/status.json`]: row } : {} };
  const status = diagnostics.statusOf(id, seen);
  const what = `the settings and log of ${name}`;
  if (status === undefined) return { missing: { what, reason: error?.message ?? `no member answered at ${address}` } };
  const part = await fetchPart(what, async () => {
    const { settings, logLines } = await diagnostics.get(id);
    return { [`${folder}/settings.json`]: settings, [`${folder}/log.txt`]: logLines.map(escapeControl).join('\n') };
  });
  return { ...part, files: { [`${folder}/status.json`]: status, ...part.files } };
}

async function fetchPart(what: string, fetch: () => Promise<Files>): Promise<Part> {
  try {
    return { files: await fetch() };
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    return { missing: { what, reason: thrown.message } };
  }
}

/** All files are in one folder, such as `raftctl-20260915T102231Z`. */
async function pack(files: Files, mtime: Date): Promise<Buffer> {
  const [{ packTar }, { gzipSync }] = await Promise.all([import('modern-tar'), import('node:zlib')]);
  const folder = `raftctl-${mtime.toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;
  const entries = Object.entries(files).map(async ([name, content]) => {
    const body = Buffer.from(typeof content === 'string' ? `${content}\n` : await documentText(content, 'json'));
    return { header: { name: `${folder}/${name}`, size: body.length, mode: 0o600, mtime }, body };
  });
  return gzipSync(await packTar(await Promise.all(entries)));
}

/** The size of a bundle, and its missing parts. */
export function bundleText({ file, bytes, files, missing }: BundleData, width: number) {
  const lines = [
    `wrote ${file}: ${counted(files.length, 'file')}, ${formatBytes(bytes)}`,
    ...missing.map(({ what, reason }) => `  without ${what}: ${reason}`),
  ];
  return lines.map((line) => fitSentence(escapeControl(line), width, '    ')).join('\n');
}
