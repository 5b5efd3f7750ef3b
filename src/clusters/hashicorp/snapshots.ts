/** Downloads the archive of Vault, Nomad or Consul. */

import { orError, RaftctlError, usageError } from '../../base/errors.js';
import { countAt } from '../../base/json-fields.js';
import { memberWord } from '../../base/member-id.js';
import type { Member, MemberId, Observation } from '../../model/observation.js';
import { type Download, type SnapshotRequest, type Snapshots, STALE_HINT } from '../snapshots.js';
import type { Api, Call } from './api.js';

/** @param url the server to ask; by default any, which passes the call on */
export async function downloadArchive(api: Api, call: Pick<Call, 'path' | 'needs'>, url?: string): Promise<Download> {
  const cancelled = new AbortController();
  const { body, headers } = await api.download({ ...call, signal: cancelled.signal }, url);
  // Only Nomad announces a hash.
  const digest = /^sha-256=(\S+)$/.exec(String(headers['digest']))?.[1];
  return {
    chunks: body,
    cancel: () => cancelled.abort(),
    sha256: digest && Buffer.from(digest, 'base64').toString('hex'),
    damageHint: `run the command again, and read the log of the ${api.product.name} server`,
  };
}

/**
 * The backups of Nomad and Consul. The leader takes a consistent one, and any server a stale one. Only `--stale` looks
 * at the cluster first, so a token for backups needs no other right.
 */
export function agentSnapshots(
  api: Api,
  observe: () => Promise<Observation>,
  call: Pick<Call, 'path' | 'needs'>,
): Snapshots {
  return {
    identify: async () => ({ product: api.product.name.toLowerCase(), id: undefined }),
    async download({ from, stale, warn }) {
      if (!stale && from !== undefined) {
        const message = `in ${api.product.name}, only the leader takes a snapshot with all writes`;
        throw usageError(message, 'leave out --from, or add --stale');
      }
      if (!stale) return afterMemberChange(api, call, warn).catch((thrown) => explain(thrown, api, STALE_HINT));
      const seen = await orError(observe());
      if (seen instanceof RaftctlError && (from !== undefined || seen.code !== 'E_PERMISSION')) throw seen;
      const source = seen instanceof RaftctlError ? undefined : staleSource(seen, from);
      const hasQuorum = seen instanceof RaftctlError || seen.quorum === 'proven';
      const download = await downloadArchive(api, { ...call, path: `${call.path}?stale` }, source?.address).catch(
        (thrown) => explain(thrown, api, copyHint, hasQuorum),
      );
      return { ...download, source: source?.name };
    },
  };
}

const needsWrite = ({ message }: RaftctlError) => message.includes('wait until the configuration entry');

/**
 * After a member change, the leader takes no snapshot until the next write, and an idle cluster stays in that state.
 * The settings of autopilot are then written back unchanged. The index in `cas` protects a concurrent change.
 */
async function afterMemberChange(api: Api, call: Pick<Call, 'path' | 'needs'>, warn: SnapshotRequest['warn']) {
  const first = await orError(downloadArchive(api, call));
  if (!(first instanceof RaftctlError)) return first;
  if (!needsWrite(first)) throw first;
  const settings = { path: '/v1/operator/autopilot/configuration', needs: 'the right to write as operator' };
  const writeBack = async () => {
    const { json: body } = await api.call(settings);
    const index = countAt(body, 'ModifyIndex');
    if (index === undefined) throw new RaftctlError('E_REFUSED', 'the settings of autopilot have no index');
    await api.call({ ...settings, method: 'PUT', path: `${settings.path}?cas=${index}`, body });
  };
  const failure = await orError(writeBack());
  if (failure instanceof RaftctlError) throw first.with({ facts: [`a write has failed too: ${failure.message}`] });
  const cause = `${api.product.name} takes no snapshot between a member change and the next write`;
  warn('W_SETTINGS_REWRITTEN', `${cause}, so the settings of autopilot were written back unchanged`);
  return downloadArchive(api, call);
}

const copyHint = 'without a quorum, stop a server that survives, and copy its data directory';

/** @param leaderlessHint the advice if there is no leader */
function explain(thrown: unknown, { product }: Api, leaderlessHint: string, hasQuorum = true): never {
  if (thrown instanceof RaftctlError && needsWrite(thrown)) {
    throw new RaftctlError(
      'E_REFUSED',
      `${product.name} takes no snapshot between a member change and the next write`,
      {
        facts: [thrown.message, ...thrown.facts],
        hint: hasQuorum ? `write the same settings again: ${product.tool} operator autopilot set-config` : copyHint,
      },
    );
  }
  if (thrown instanceof RaftctlError && /failed to open snapshot.*no such file/.test(thrown.message))
    throw thrown.with({
      hint: 'the server has discarded its new snapshot, as after raft.db was deleted: raftctl doctor',
    });
  if (!(thrown instanceof RaftctlError && thrown.code === 'E_NO_LEADER')) throw thrown;
  throw thrown.with({ hint: leaderlessHint });
}

/** The named server, or else the one that has applied most, of those that answer this client. */
function staleSource({ members }: Observation, from: MemberId | undefined): Member | undefined {
  const answering = members.filter(({ address, seenBy }) => address !== undefined && seenBy === 'itself');
  if (from === undefined) {
    const known = answering.filter(({ role, applied }) => role !== 'none' && applied !== undefined);
    return known.toSorted((a, b) => b.applied! - a.applied!)[0];
  }
  const source = answering.find(({ id }) => id === from);
  if (source !== undefined) return source;
  throw new RaftctlError('E_CONN_REFUSED', `${memberWord(from, members)} does not answer this client`, {
    hint: 'if it runs, add its HTTP address with -e',
  });
}
