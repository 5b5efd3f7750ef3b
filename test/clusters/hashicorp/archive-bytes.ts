/** Builds the archive of Vault, Nomad and Consul, so that tests can change any part of it. */
import { hash } from 'node:crypto';
import { packTar } from 'modern-tar';

export type Entries = [name: string, body: string | Buffer][];

const servers = [
  { Suffrage: 0, ID: 'v1', Address: '127.0.0.1:8201' },
  { Suffrage: 1, ID: 'v2', Address: '127.0.0.1:8211' },
];

/** The entries of a sound archive, unless `changes` to its metadata spoil it. */
export function entriesOf(state: string | Buffer, changes: object = {}): Entries {
  const fields = { Version: 1, Index: 44, Term: 3, Configuration: { Servers: servers }, Size: state.length };
  const meta = JSON.stringify({ ...fields, ...changes });
  return [
    ['meta.json', meta],
    ['state.bin', state],
    ['SHA256SUMS', `${hash('sha256', state)}  state.bin\n${hash('sha256', meta)}  meta.json\n`],
  ];
}

/** The archive before gzip. */
export async function tarOf(entries: Entries): Promise<Buffer> {
  const mtime = new Date(0);
  return Buffer.from(
    await packTar(entries.map(([name, body]) => ({ header: { name, size: body.length, mtime }, body }))),
  );
}
