import { ClusterCommand } from '../src/cli/command/cluster-command.js';
import { durationFlag, fileFlag, overwriteFlag, wholeClusterFlags } from '../src/cli/command/flags.js';
import { withCredentials } from '../src/cli/command/hints.js';
import { allContextsFlag } from '../src/cli/context/fleet-flag.js';
import { clocksText, doctorText } from '../src/cli/health/doctor.js';
import { bundleText, writeBundle } from '../src/cli/health/support-bundle.js';
import type { Result } from '../src/cli/results.js';
import { checkSecrets } from '../src/clusters/keys/kubernetes.js';
import type { Cluster } from '../src/clusters/model.js';
import { assess, diagnose, doctorError } from '../src/diagnosis/assess.js';
import type { Observation } from '../src/model/observation.js';
import { measure, WINDOW_MS, withVitals } from '../src/operations/measuring/measure.js';
import { usualWidth } from '../src/output/table.js';
import { refuseToOverwrite } from '../src/output/write-file.js';

export default class Doctor extends ClusterCommand<typeof Doctor> {
  static override summary = 'find what is wrong, why, and what to do next';
  static override description = [
    'Checks leader, quorum, membership changes, node identities, links, replication, disks, clocks, and certificates that expire within 14 days. Then it measures for a few seconds, and names the cause of slowness: disk, network, processor or load. Needs no leader, and changes nothing.',
    'Exits with 5 if a finding is critical ("acts-now" in JSON), and with 0 if there are only warnings and notes. A check that could not run is listed, and does not change the exit code. For --all-contexts and its exit code: raftctl help contexts.',
    'A support bundle has the findings, status and metrics, but no secrets and no values. raftctl’s own nodes add their history and audit trail, and for the role operator their settings and last log lines.',
  ].join('\n\n');
  static override examples = [
    'raftctl doctor',
    'raftctl doctor --all-contexts',
    'raftctl doctor --out case.tar.gz',
    'raftctl doctor --json | jq .data.findings',
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    window: durationFlag({
      description: 'how long to measure the speed; 0 skips speed, restarts and elections',
      default: WINDOW_MS,
      env: 'RAFTCTL_WINDOW',
      range: { least: '0s', most: '5m' },
    }),
    out: fileFlag({ description: 'also write a support bundle, as a .tar.gz file' }),
    overwrite: overwriteFlag,
    'all-contexts': allContextsFlag('out', 'overwrite'),
  };
  static override kind = 'Doctor';

  async execute(): Promise<Result<'Doctor' | 'FleetDoctor'>> {
    if (this.flags['all-contexts']) return this.#fleet();
    const { out, overwrite, window } = this.flags;
    if (out !== undefined) await refuseToOverwrite(out, overwrite);
    const client = await this.cluster();
    const seen = await this.observe({ isThorough: true });
    const measured = window > 0 ? await measure(client.meter, seen, window) : undefined;
    const cluster = assess(await withSecrets(measured ? withVitals(seen, measured) : seen, client), client.advice);
    const data = diagnose(cluster);
    const saved = out === undefined ? null : await writeBundle(out, client, cluster, this.config.version, measured);
    const bundle = saved?.bundle ?? null;
    this.answer(doctorError(data));
    const width = this.tableOptions.width ?? usualWidth;
    const withSteps = (complete: (step: string) => string) => ({
      ...data,
      findings: data.findings.map((finding) => ({ ...finding, next: finding.next.map(complete) })),
    });
    // The text has one reminder of the connection flags. A script runs the steps as they are, so it needs them there.
    const shown = withSteps((step) => withCredentials(step, this.raw, this.context));
    const blocks = [doctorText(shown, this.style, width)];
    if (this.wide && data.reference !== null) blocks.push(await clocksText(data, this.tableOptions));
    if (bundle) blocks.push(bundleText(bundle, width));
    return {
      data: { ...withSteps(this.suggest), bundle },
      text: blocks.join('\n\n'),
      paths: bundle ? [bundle.file] : [],
      ...(saved && { changed: true, written: [saved.written] }),
    };
  }

  async #fleet() {
    const { askFleet } = await import('../src/cli/context/fleet.js');
    this.kind = 'FleetDoctor';
    const { error, ...output } = await askFleet('doctor', this.flags, { ...this.tableOptions, wide: this.wide });
    this.fail(error);
    return output;
  }
}

/** Without a quorum, the operator has more urgent work, and the reads could wait for their timeouts. */
async function withSecrets(seen: Observation, { keys }: Cluster): Promise<Observation> {
  if (keys === undefined || seen.quorum !== 'proven') return seen;
  const { findings, notChecked } = await checkSecrets(keys);
  return { ...seen, findings: [...seen.findings, ...findings], notChecked: [...seen.notChecked, ...notChecked] };
}
