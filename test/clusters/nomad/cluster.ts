import { afterThisTest } from '../../clean-up.js';
import { type Peer, poll, type Server, type ServerOptions, Servers } from '../hashicorp/servers.js';

/** Starts a healthy cluster of the nomad on the path. @param cleanUp `afterThisFile` to share it between tests */
export function startNomad(options: ServerOptions = {}, cleanUp = afterThisTest): Promise<NomadServers> {
  const servers = new NomadServers(options);
  cleanUp(() => servers.stop());
  return servers.bootstrap();
}

export class NomadServers extends Servers {
  constructor(options: ServerOptions) {
    super('nomad', { address: 'NOMAD_ADDR', token: 'NOMAD_TOKEN', ca: 'NOMAD_CACERT' }, options);
  }

  protected configure({ name, ports, dataDir }: Server) {
    const { members = 3, tls, acl = false, removesDead = false } = this.options;
    const host = '127.0.0.1';
    const files = { ca_file: 'ca.crt', cert_file: 'server.crt', key_file: 'server.key' };
    const config = {
      name,
      data_dir: dataDir,
      bind_addr: host,
      disable_update_check: true,
      ports: { http: ports.http, rpc: ports.raft, serf: ports.gossip },
      advertise: { http: host, rpc: host, serf: host },
      client: { enabled: false },
      // Without this, Nomad looks for a Consul agent on this machine.
      consul: {
        address: `unix://${dataDir}/none`,
        auto_advertise: false,
        server_auto_join: false,
        client_auto_join: false,
      },
      acl: { enabled: acl },
      autopilot: { cleanup_dead_servers: removesDead, server_stabilization_time: '1s', last_contact_threshold: '2s' },
      server: {
        enabled: true,
        bootstrap_expect: members,
        num_schedulers: 1,
        encrypt: this.gossipKeys.get(name),
        server_join: { retry_join: this.members.map((other) => `${host}:${other.ports.gossip}`), retry_interval: '1s' },
      },
      ...(tls && { tls: { http: true, rpc: true, ...files } }),
    };
    return { args: ['agent', '-config'], config };
  }

  protected async initialize(): Promise<void> {
    if (!this.options.acl) return;
    const bootstrap = () => this.api<{ SecretID: string }>('POST', 'acl/bootstrap').catch(() => undefined);
    this.token = (await poll(bootstrap)).SecretID;
  }

  async peers(): Promise<Peer[]> {
    type Listed = { Servers: { ID: string; Node: string; Voter: boolean; Leader: boolean }[] };
    return (await this.api<Listed>('GET', 'operator/raft/configuration')).Servers.map(
      ({ ID, Node, Voter, Leader }) => ({
        id: ID,
        name: Node.replace('.global', ''),
        isVoter: Voter,
        isLeader: Leader,
      }),
    );
  }

  write(on: string): Promise<unknown> {
    return this.api('PUT', 'var/filler', { Items: { value: crypto.randomUUID() } }, on);
  }

  async tokenWith(rules: string): Promise<string> {
    const name = crypto.randomUUID();
    await this.api('POST', `acl/policy/${name}`, { Name: name, Rules: rules });
    return (await this.api<{ SecretID: string }>('POST', 'acl/token', { Type: 'client', Policies: [name] })).SecretID;
  }
}
