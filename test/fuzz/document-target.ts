import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RaftctlError } from '../../src/base/errors.js';
import { readPlanDocument, toSavedPlan } from '../../src/cli/health/saved-plan.js';
import { readJsonLines } from '../../src/cli/kv/payload.js';
import { settingsArguments } from '../../src/cli/node/start-flags.js';
import { findContext } from '../../src/clusters/choosing/contexts.js';
import { toObservation } from '../../src/clusters/raftctl/diagnosis/observation.js';
import { CertificateAuthority, checkCertifiedKey, newToken, tokenLine } from '../../src/credentials/index.js';
import { ChangeMembersRequest, ChangePhase } from '../../src/gen/raftctl/v1/member.js';
import { toChangeData } from '../../src/operations/members/joint/change-data.js';
import { toPlanFile } from '../../src/operations/members/joint/plan-file.js';
import { readSpec, specText } from '../../src/operations/members/member-file.js';
import { parsePlanFile, sealPlan } from '../../src/operations/members/plan-file.js';
import { openDocument, planRecovery, sealDocument } from '../../src/planning/recovery/index.js';
import { TokenTable } from '../../src/server/index.js';
import { verifySnapshotFile } from '../../src/storage/offline/snapshot-file.js';
import { plan as changePlan, event } from '../cli/change-fixture.js';
import { steady } from '../cli/views.js';
import { collected, request as recoveryRequest } from '../planning/recovery/collected.js';
import { snapshotFile } from '../storage/snapshot-bytes.js';
import { Chance } from './chance.js';
import { type Budget, FuzzFailure, Outcomes, type TargetReport } from './fuzzing.js';
import { mutate } from './mutations.js';

/** A file format: a valid sample and its parser. */
interface Kind {
  readonly valid: Buffer;
  /** @param path of a file that holds the same bytes */
  readonly read: (bytes: Buffer, path: string) => unknown;
  /** For a format with a checksum, the only result that the parser may return. */
  readonly said?: string;
}

const text = (bytes: Buffer) => bytes.toString('utf8');
const asJson = (value: unknown) => JSON.stringify(value);

/** All file formats that users pass to commands and nodes. */
async function kindsOf(): Promise<Readonly<Record<string, Kind>>> {
  const request = ChangeMembersRequest.fromPartial({ requestId: 'r', voters: { ids: [1, 3] }, peers: [], maxLag: 10 });
  const plan = toChangeData(changePlan, event(ChangePhase.PLANNED, 'planned'), { dryRun: true });
  const now = new Date(0);
  const planFile = sealPlan(toPlanFile(request, plan, 'ab', 'c'.repeat(32)), now);
  const facts = sealDocument('RecoveryFacts', collected({ id: 1, terms: [1, 1, 2], commit: 2 }));
  const recovery = planRecovery([facts, collected({ id: 2, terms: [1, 1] })], recoveryRequest([3, 4, 5]));
  const sealed = sealDocument('RecoveryPlan', recovery);
  const members = [1, 2, 3].map((id) => ({
    id,
    name: `n${id}`,
    address: `10.0.0.${id}:1`,
    zone: undefined,
    priority: 1,
  }));
  const spec = await specText({ clusterId: 'c'.repeat(32), voters: members, learners: [] });
  const dayMs = 86_400_000;
  const times = { notBefore: new Date(Date.now() - dayMs), notAfter: new Date(Date.now() + dayMs) };
  const { cert, key } = CertificateAuthority.create({ name: 'a', ...times }).issue({ name: 'x', ...times });
  const pem = (bytes: string | Buffer, name: string) => ({ name, bytes: Buffer.from(bytes) });
  const of = (valid: string, read: Kind['read'], said?: string): Kind => ({
    valid: Buffer.from(valid),
    read,
    ...(said === undefined ? {} : { said }),
  });
  const settings = 'id: 3\ndata-dir: /data\nlisten: 10.0.0.3:7400\njoin: [10.0.0.1:7400]\ntick: 50ms\ninsecure: true\n';
  const contexts =
    'currentContext: lab\ncontexts:\n  lab:\n    endpoints: ["127.0.0.1:1"]\n    tls: {mode: required, ca: ca.pem}\n    protected: true\n';
  return {
    plan: of(
      asJson(planFile),
      (bytes) => asJson(inOrder(parsePlanFile('plan', text(bytes)))),
      asJson(inOrder(planFile)),
    ),
    phases: of(asJson(plan), async (_, path) =>
      toSavedPlan(path, await readPlanDocument(path), toObservation(steady())),
    ),
    facts: of(asJson(facts), (bytes) => asJson(openDocument('RecoveryFacts', text(bytes), 'facts')), asJson(facts)),
    recovery: of(asJson(sealed), (bytes) => asJson(openDocument('RecoveryPlan', text(bytes), 'plan')), asJson(sealed)),
    members: of(spec, (_, path) => readSpec(path)),
    contexts: of(contexts, (_, path) => findContext('lab', { own: [path] })),
    settings: of(settings, (_, path) => settingsArguments(path, [])),
    batch: of('{"a":1}\r\n\n[1,2]\n"x"', async (_, path) => {
      for await (const { text } of readJsonLines(path)) JSON.parse(text);
    }),
    tokens: of(tokenLine('admin', 'ops', newToken()), (bytes) => TokenTable.parse(text(bytes), 'tokens')),
    certificate: of(cert, (bytes) => checkCertifiedKey(pem(bytes, 'cert'), pem(key, 'key'), Date.now())),
    key: of(key, (bytes) => checkCertifiedKey(pem(cert, 'cert'), pem(bytes, 'key'), Date.now())),
    snapshot: {
      valid: Buffer.from(snapshotFile({ index: 50, term: 2 }, [])),
      read: (_, path) => verifySnapshotFile(path),
    },
  };
}

function inOrder(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1)));
}

/**
 * Mutates files of every format. Each must be parsed or refused with a `RaftctlError`. A file with a checksum must
 * never give different content.
 */
export async function fuzzDocuments(seed: number, budget: Budget): Promise<TargetReport> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'raftctl-fuzz-'));
  const outcomes = new Outcomes();
  const [first, ...others] = Object.entries(await kindsOf());
  if (first === undefined) throw new Error('there is no kind');
  for (const one of budget.seeds(seed)) {
    const chance = new Chance(one);
    const [name, kind] = chance.pick([first, ...others]);
    const bytes = mutate(kind.valid, chance);
    const path = join(folder.path, name);
    writeFileSync(path, bytes, { mode: 0o600 });
    const outcome = await outcomeOf(kind, bytes, path);
    if (outcome.startsWith('BAD'))
      throw new FuzzFailure(`${name}: ${outcome}: ${bytes.toString('base64').slice(0, 4000)}`, one);
    outcomes.add(`${name} ${outcome}`);
  }
  return outcomes;
}

async function outcomeOf({ read, said, valid }: Kind, bytes: Buffer, path: string): Promise<string> {
  try {
    const parsed = await read(bytes, path);
    const isChanged = !bytes.equals(valid);
    const isOther = said !== undefined && parsed !== said;
    return isChanged && isOther ? 'BAD accepted with changed content' : 'taken';
  } catch (thrown) {
    if (thrown instanceof RaftctlError && thrown.code !== 'E_INTERNAL') return 'refused';
    return `BAD ${thrown instanceof Error ? thrown.stack : String(thrown)}`;
  }
}
