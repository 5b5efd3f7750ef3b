/** The table of docs/limits.md. Every number in it comes from the constant that enforces it. */

import { serversMax } from '../../src/base/json-fields.js';
import * as kv from '../../src/base/kv-limits.js';
import { SESSION_RESULTS_MAX, TIMEOUT_MS_MAX } from '../../src/base/limits.js';
import { MEMBERS_WAIT_MS } from '../../src/cli/completion/answer.js';
import { payloadBytesMax } from '../../src/cli/kv/payload.js';
import { bytesMax as txnBytesMax } from '../../src/cli/kv/txn-input.js';
import { bytesMax as recoveryBytesMax } from '../../src/cli/recovery/plan-command.js';
import { DOWNLOAD_PAUSE_MS } from '../../src/clusters/hashicorp/api.js';
import { USAGE_DEPTH_MAX } from '../../src/clusters/keys/usage/prefix-tree.js';
import { USAGE_NAME_BYTES_MAX, USAGE_NAMES_MAX } from '../../src/clusters/keys/usage/tally.js';
import { answerBytesMax } from '../../src/clusters/probing/http.js';
import { documentBytesMax } from '../../src/input/read-file.js';
import { CREDENTIAL_BYTES_MAX } from '../../src/input/read-input.js';
import * as yaml from '../../src/input/yaml-file.js';
import { CENSUS_ROWS_MAX } from '../../src/kubernetes/census.js';
import { TOTAL_OPS_MAX } from '../../src/kv/machine/requests.js';
import { COPIED_BYTES_MAX, RANGE_CHUNK_BYTES } from '../../src/kv/store.js';
import { defaultWatchLimits as watch } from '../../src/kv/watches/watch-hub.js';
import { defaultNodeConfig as node, PROPOSAL_BYTES_LIMIT } from '../../src/node/options.js';
import { HISTORY_EVENTS_MAX } from '../../src/node/state/history-records.js';
import { SESSIONS_MAX } from '../../src/node/state/sessions.js';
import { MEMBERS_MAX } from '../../src/planning/members/target.js';
import { windowBytesMax } from '../../src/proposals/window.js';
import { pendingAuditMax } from '../../src/server/callers/audit-trail.js';
import * as tokens from '../../src/server/callers/tokens.js';
import * as admission from '../../src/server/calls/admission.js';
import { defaultCallLimits as calls } from '../../src/server/calls/dispatcher.js';
import { connectionBytesMax } from '../../src/server/calls/read-turns.js';
import { requestNumbersMax } from '../../src/server/calls/request-checks.js';
import { defaultHttpLimits as http } from '../../src/server/connections/http-connections.js';
import { defaultListenerLimits as listener } from '../../src/server/connections/listener.js';
import * as streams from '../../src/server/connections/receive-window.js';
import { bodyBytesMax } from '../../src/server/etcd/gateway/http-call.js';
import * as json from '../../src/server/etcd/gateway/json.js';
import { ETCD_SNAPSHOTS_MAX } from '../../src/server/etcd/snapshot-stream.js';
import { healthWatchersMax } from '../../src/server/raftctl/health.js';
import { RECORD_BYTES_MAX } from '../../src/snapshots/etcd/bolt-reader.js';
import { COUNTED_KEYS_MAX } from '../../src/snapshots/etcd/key-set.js';
import { FRAME_BYTES_MAX } from '../../src/transport/transport-config.js';

const count = (amount: number) => amount.toLocaleString('en-US');
const time = (ms: number) => (ms < 1000 ? `${ms} ms` : `${count(ms / 1000)} s`);
const size = (bytes: number) =>
  bytes % 2 ** 19 === 0 ? `${count(bytes / 2 ** 20)} MiB` : `${count(bytes / 1024)} KiB`;

const admitted = admission.defaultAdmissionLimits;

/** The limits by topic. Each has the limited thing as its key. */
const topics: Record<string, Record<string, string>> = {
  Data: {
    'a key': size(kv.KV_KEY_BYTES_MAX),
    'a write, or any proposal': `${size(node.proposalBytesMax)} by default, at most ${size(PROPOSAL_BYTES_LIMIT)}`,
    'each list of a transaction': `${count(kv.KV_TXN_OPS_MAX)} items`,
    'a transaction with its nested ones': `${count(TOTAL_OPS_MAX)} items`,
    'keys that one write deletes or compares, or that one lease has': `${count(kv.KV_COMMAND_KEYS_MAX)}; [at times](#large-operations) ${count(kv.KV_COMMAND_KEYS_BASIC_MAX)}`,
    'values that the writes in flight on a node copy with `ignore_value`': size(COPIED_BYTES_MAX),
    "a get, in raftctl's own API": `${count(kv.KV_GET_KEYS_MAX)} keys; it answers the first, and further ones up to ${size(kv.KV_GET_BYTES_MAX)}`,
    "a page of a list, in raftctl's own API": `${count(kv.KV_LIST_LIMIT_MAX)} keys, and about ${size(kv.KV_LIST_BYTES_MAX)}`,
    "a response, in etcd's API": `${size(kv.KV_ANSWER_BYTES_MAX)}; \`RangeStream\` has no limit, and sends chunks of about ${size(RANGE_CHUNK_BYTES)}`,
  },
  Cluster: {
    members: count(MEMBERS_MAX),
    'node ids': '1 to 2^53-1',
    'client sessions': `${count(SESSIONS_MAX)}; the least recently used is evicted`,
    'writes in flight of one Node.js client, or of the relay of a node': `${count(SESSION_RESULTS_MAX)}, and ${size(windowBytesMax)} in batches; further ones wait`,
    'events in the history, with the audit records': count(HISTORY_EVENTS_MAX),
    'audit records of one caller that wait on a node': `${count(pendingAuditMax)}; then its changes are refused`,
    'entries kept when a node compacts its log': `${count(node.keepEntries)} by default`,
    'proposals that wait in a node': `${count(node.inboxItemsMax)} or ${size(node.inboxBytesMax)} by default`,
  },
  'Connections of a node': {
    'with a slot': `${count(listener.connectionsMax)}, and ${listener.reservedMax} more for admins; members have their own`,
    'without a slot': `${count(listener.extraMax)}, for ${time(listener.extraMs)} each; their calls get \`E_OVERLOADED\``,
    'from one IPv4 address or IPv6 /64, except loopback': count(listener.connectionsPerAddressMax),
    'a handshake': time(listener.handshakeMs),
    'an idle connection': `${time(http.idleMs)}; ${time(listener.idleMs)} if a new one needs its slot`,
    'open calls on a connection': `${streams.strangerStreamsMax} until one is authenticated, then ${streams.streamsPerConnectionMax}; ${count(streams.lastingStreamsMax)} after a watch of keys, a keep-alive or a lock; one with HTTP/1.1`,
    'unsent responses on a connection': `${size(connectionBytesMax)}; then its reads wait`,
    'wrong tokens from one address': `${tokens.wrongTokensMax} in ${time(tokens.wrongTokensWindowMs)}; further ones are answered ${time(tokens.lateAnswerMs)} late`,
  },
  'Calls of a node': {
    'open calls of clients': `${count(admitted.callsMax)}, and ${count(admitted.adminCalls)} more for admins`,
    'open calls of unauthenticated callers': `${count(admitted.strangerCallsMax)}; ${count(admitted.loginsMax)} logins and health checks on authenticated connections`,
    'open streams': count(calls.streamsMax),
    'calls of `etcdctl snapshot save`': count(ETCD_SNAPSHOTS_MAX),
    'calls of `Lock`, `Campaign` and `Observe`': `${count(calls.waitsMax)}, with ${size(calls.waitBytesMax)} of requests; they do not count as streams`,
    'watches of keys': `${count(watch.watches.nodeMax)} in ${count(watch.streams.nodeMax)} streams; for one name at one host, ${count(watch.watches.callerMax)} in ${count(watch.streams.callerMax)}`,
    'unsent events': `${size(watch.streamUnsentBytesMax)} on a stream, ${size(watch.unsentBytesMax)} in all; then watches wait, and lose nothing`,
    'health watchers': `${count(healthWatchersMax)}; a new one evicts an old one`,
    'memory for messages': `${size(admitted.messageMemoryMax)}; then reads and writes are refused`,
    'a request': `${size(FRAME_BYTES_MAX)}, and about ${count(requestNumbersMax / 2)} fields; ${size(admission.strangerBytesMax)} for an unauthenticated caller; ${size(admission.openRequestBytesMax)} for a health check or a login`,
    'a JSON body': `${size(bodyBytesMax.unary)}, ${count(json.tokensMax)} tokens and ${json.depthMax} levels; for a stream, ${size(bodyBytesMax.stream)} and ${json.requestsMax} requests`,
    'the metadata of a call': `${admission.metadataKeysMax} keys, ${size(admission.metadataBytesMax)}`,
    'time to send a request': `${time(admitted.requestMs)}; ${time(admitted.strangerRequestMs)} for an unauthenticated caller`,
    'a unary call': `${time(calls.unaryDefaultMs)} without a deadline, at most ${time(calls.unaryMaxMs)}`,
    'time to read a response': `${time(admitted.unreadMs)}; ${time(admitted.shortUnreadMs)} for an unauthenticated caller, or if memory is full; then the connection is closed`,
  },
  'Input of a command': {
    'YAML: members, contexts, settings': `${size(yaml.yamlBytesMax)}, ${count(yaml.tokensMax)} tokens and ${yaml.levelsMax} levels`,
    'a plan of a membership change, a result of `bench run`': size(documentBytesMax),
    'the files of a recovery or a restore': size(recoveryBytesMax),
    'the text of a transaction': size(txnBytesMax),
    'a value, a line of a batch': `${size(payloadBytesMax)}; the limit of a write applies too`,
    'a file with certificates, a key or tokens': size(CREDENTIAL_BYTES_MAX),
    '`kv usage`': `${USAGE_DEPTH_MAX} parts and the first ${size(USAGE_NAME_BYTES_MAX)} of a key; it follows about the ${count(USAGE_NAMES_MAX)} heaviest prefixes, keys and leases`,
    'namespaces of Kubernetes in `kv usage`': `${count(CENSUS_ROWS_MAX)}; further ones share a row`,
    'a snapshot of etcd': `records of ${size(RECORD_BYTES_MAX)}; up to ${count(COUNTED_KEYS_MAX)} keys are counted`,
    'an answer of Vault, Nomad or Consul': `${size(answerBytesMax)}, and ${serversMax} servers`,
    'a pause while Vault, Nomad or Consul sends a snapshot': `${time(DOWNLOAD_PAUSE_MS)}, or a longer \`--timeout\``,
    'the wait of shell completion for the members': time(MEMBERS_WAIT_MS),
    'a timeout': `${TIMEOUT_MS_MAX / 86_400_000} days`,
  },
};

export const limitsTable = [
  '| | limit |',
  '|---|---|',
  ...Object.entries(topics).flatMap(([topic, limits]) => [
    `| **${topic}** | |`,
    ...Object.entries(limits).map(([thing, limit]) => `| ${thing} | ${limit} |`),
  ]),
].join('\n');
