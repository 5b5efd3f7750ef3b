import { afterThisTest } from '../../clean-up.js';
import { type Peer, poll, type Server, type ServerOptions, Servers } from '../hashicorp/servers.js';

/** Starts a healthy cluster of the vault on the path. @param cleanUp `afterThisFile` to share it between tests */
export function startVault(options: ServerOptions = {}, cleanUp = afterThisTest): Promise<VaultServers> {
  const servers = new VaultServers(options);
  cleanUp(() => servers.stop());
  return servers.bootstrap();
}

export class VaultServers extends Servers {
  unsealKey = '';

  constructor(options: ServerOptions) {
    super('vault', { address: 'VAULT_ADDR', token: 'VAULT_TOKEN', ca: 'VAULT_CACERT' }, options);
  }

  protected configure({ name, url, raftAddress, ports, dataDir }: Server) {
    const { tls } = this.options;
    const security = tls ? { tls_cert_file: 'server.crt', tls_key_file: 'server.key' } : { tls_disable: true };
    const others = this.members.filter((other) => other.name !== name);
    const raft = {
      path: dataDir,
      node_id: name,
      performance_multiplier: '2',
      autopilot_reconcile_interval: '500ms',
      autopilot_update_interval: '500ms',
      retry_join: others.map((other) => ({
        leader_api_addr: other.url,
        ...(tls && { leader_ca_cert_file: 'ca.crt' }),
      })),
    };
    const config = {
      disable_mlock: true,
      api_addr: url,
      cluster_addr: `https://${raftAddress}`,
      listener: [{ tcp: { address: `127.0.0.1:${ports.http}`, cluster_address: raftAddress, ...security } }],
      storage: { raft },
    };
    return { args: ['server', '-config'], config };
  }

  protected async initialize(): Promise<void> {
    const shares = { secret_shares: 1, secret_threshold: 1 };
    const made = await this.api<{ keys: [string]; root_token: string }>('PUT', 'sys/init', shares, 'v1');
    [this.unsealKey, this.token] = [made.keys[0], made.root_token];
    await this.unseal('v1');
    await this.leader();
    const cleanUp = { cleanup_dead_servers: true, min_quorum: 3, dead_server_last_contact_threshold: '1m' };
    const settings = { server_stabilization_time: '1s', ...(this.options.removesDead && cleanUp) };
    await this.api('POST', 'sys/storage/raft/autopilot/configuration', settings, 'v1');
    await Promise.all(this.members.map(({ name }) => this.unseal(name)));
  }

  /** A new server takes the key only after it has found the cluster. */
  async unseal(name: string): Promise<void> {
    await poll(() => this.api('PUT', 'sys/unseal', { key: this.unsealKey }, name).catch(() => false));
    await poll(async () => !(await this.api<{ sealed: boolean }>('GET', 'sys/seal-status', undefined, name)).sealed);
  }

  override async restart(name: string): Promise<void> {
    await super.restart(name);
    await this.unseal(name);
  }

  async peers(): Promise<Peer[]> {
    type Listed = { data: { config: { servers: { node_id: string; voter: boolean; leader: boolean }[] } } };
    const { servers } = (await this.api<Listed>('GET', 'sys/storage/raft/configuration')).data.config;
    return servers.map(({ node_id: id, voter, leader }) => ({ id, name: id, isVoter: voter, isLeader: leader }));
  }

  write(on: string): Promise<unknown> {
    return this.api('PUT', 'sys/policies/acl/filler', { policy: `# ${crypto.randomUUID()}` }, on);
  }

  async tokenWith(rules: string): Promise<string> {
    const name = crypto.randomUUID();
    await this.api('PUT', `sys/policies/acl/${name}`, { policy: rules });
    const made = await this.api<{ auth: { client_token: string } }>('POST', 'auth/token/create', { policies: [name] });
    return made.auth.client_token;
  }
}
