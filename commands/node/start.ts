import type { RaftctlError } from '../../src/base/errors.js';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { checkNodeVariables, nodeFlags, settingsArguments, unparsedSetting } from '../../src/cli/node/start-flags.js';

export default class NodeStart extends BaseCommand<typeof NodeStart> {
  static override summary = 'run a node in the foreground';
  static override description = [
    'Prints one line on stdout when it is serving, and logs to stderr. A new node waits for cluster bootstrap or member add. Each flag has a variable, such as RAFTCTL_NODE_DATA_DIR.',
    'On SIGTERM or SIGINT it gives up leadership and stops cleanly; a second signal stops it at once. SIGHUP reloads certificates and tokens. The node keeps running if it cannot write to stderr. It waits up to a minute for a host name in --listen or --metrics to resolve to this machine.',
  ].join('\n\n');
  static override examples = [
    'raftctl node start --id 1 --data-dir data/1 --listen 127.0.0.1:7401',
    'raftctl node start --id 4 --data-dir data/4 --listen 127.0.0.1:7404 --join 127.0.0.1:7401',
    'raftctl node start --config /etc/raftctl/node.yaml',
  ];
  static override kind = 'Node';
  static override flags = nodeFlags;

  override async init(): Promise<void> {
    const file = unparsedSetting('config', this.argv);
    if (file !== undefined) {
      this.argv.unshift(...(await settingsArguments(file, this.argv)));
    }
    checkNodeVariables(process.env);
    await super.init();
  }

  /** In a JSON log, the error that ends the node is one more line of JSON. */
  protected override async reportThrown(error: RaftctlError, stack: string): Promise<void> {
    if (unparsedSetting('log-format', this.argv) !== 'json') return super.reportThrown(error, stack);
    const { logFatal, makeLogger } = await import('../../src/daemon/index.js');
    // After a failed parse, the id is missing or a negative placeholder.
    const node = Number(this.values['id']) > 0 ? this.values['id'] : undefined;
    const logger = makeLogger({ level: 'error', format: 'json', base: { node } }, process.stderr);
    logFatal(logger, error, this.verbose || error.code === 'E_INTERNAL' ? stack : undefined);
  }

  async execute(): Promise<void> {
    const { flags } = this;
    const { 'tls-cert': cert, 'tls-key': key, 'tls-ca': ca } = flags;
    const { avoidFastCalls, runDaemon } = await import('../../src/daemon/index.js');
    avoidFastCalls();
    await runDaemon({
      ...flags,
      dataDir: flags['data-dir'],
      stateMachine: flags['state-machine'],
      logLevel: flags['log-level'],
      logFormat: flags['log-format'],
      tls: cert !== undefined && key !== undefined && ca !== undefined ? { cert, key, ca } : undefined,
      clientTokens: flags['client-tokens'],
      etcdRole: flags['etcd-role'],
      allowTls12: flags['allow-tls12'],
      config: {
        tickMs: flags.tick,
        electionTicks: flags['election-ticks'],
        heartbeatTicks: flags['heartbeat-ticks'],
        snapshotEntries: flags['snapshot-entries'],
        snapshotLogBytes: flags['snapshot-log-size'],
        snapshotBytesPerSecondMax: flags['snapshot-rate-max'],
        historyMs: flags.history,
        watchProgressMs: flags['watch-progress-interval'],
        keepEntries: flags['keep-entries'],
        proposalBytesMax: flags['proposal-size-max'],
        inboxItemsMax: flags['inbox-max'],
        inboxBytesMax: flags['inbox-size-max'],
        callsMax: flags['calls-max'],
        uncommittedBytesMax: flags['uncommitted-size-max'],
        spaceReserveBytes: flags['space-reserve'],
        appendReserveBytes: flags['append-reserve'],
      },
    });
  }
}
