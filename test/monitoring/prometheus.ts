import { spawn } from 'node:child_process';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { binary, killAtExit } from '../harness/binary.js';

const contrib = join(binary, '../../contrib/monitoring');
export const rules = readFileSync(join(contrib, 'alerts.yml'), 'utf8');
export const alertNames = rules.match(/(?<=alert: Raftctl)\w+/g) ?? [];

const dashboard: { panels: { targets?: { expr: string }[] }[] } = JSON.parse(
  readFileSync(join(contrib, 'dashboard.json'), 'utf8'),
);

/** The queries of all panels, with values for Grafana's variables. */
export const dashboardQueries = dashboard.panels
  .flatMap(({ targets = [] }) => targets)
  .map(({ expr }) =>
    expr
      .replaceAll('$job', 'raftctl')
      .replaceAll('$namespace', '.*')
      .replace(/\$__(range|rate_interval)/g, '10s'),
  );

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [time: number, value: string];
}

/** A real Prometheus with the alert rules, in which every minute lasts a second. Thresholds are unchanged. */
export class Prometheus {
  constructor(
    private readonly address: string,
    private readonly folder: string,
    private readonly targets: readonly string[],
  ) {
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['alerts.yml'],
      scrape_configs: [{ job_name: 'raftctl', file_sd_configs: [{ files: ['targets.json'] }] }],
    };
    this.listTargets(true);
    writeFileSync(join(folder, 'alerts.yml'), rules.replace(/\b(\d+)m\b/g, '$1s'));
    writeFileSync(join(folder, 'prometheus.yml'), JSON.stringify(config));
    const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=series', '--log.level=error'];
    killAtExit(spawn('prometheus', [...flags, `--web.listen-address=${address}`], { cwd: folder, stdio: 'inherit' }));
  }

  /** Puts all nodes into the file of the service discovery, or none. */
  listTargets(areListed: boolean): void {
    // Prometheus watches the file, and would read it while it is still empty.
    const path = join(this.folder, 'targets.json');
    writeFileSync(`${path}.new`, JSON.stringify([{ targets: areListed ? this.targets : [] }]));
    renameSync(`${path}.new`, path);
  }

  /** @throws Error if the query is invalid, or Prometheus has not started yet */
  async query(query: string): Promise<Sample[]> {
    const response = await fetch(`http://${this.address}/api/v1/query?${new URLSearchParams({ query })}`);
    if (!response.ok) throw new Error(`${query}: ${await response.text()}`);
    return ((await response.json()) as { data: { result: Sample[] } }).data.result;
  }

  /** The names of the alerts in a state, without their prefix. */
  async alerts(state: 'firing' | 'firing|pending'): Promise<string[]> {
    const samples = await this.query(`count by (alertname) (ALERTS{alertstate=~"${state}"})`);
    return samples.map(({ metric }) => String(metric['alertname']).replace('Raftctl', ''));
  }
}
