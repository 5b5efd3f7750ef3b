import { afterThisTest } from '../../clean-up.js';
import { type Peer, type Server, type ServerOptions, Servers } from '../hashicorp/servers.js';

/** Starts a healthy cluster of the consul on the path. @param cleanUp `afterThisFile` to share it between tests */
export function startConsul(options: ServerOptions = {}, cleanUp = afterThisTest): Promise<ConsulServers> {
  const servers = new ConsulServers(options);
  cleanUp(() => servers.stop());
  return servers.bootstrap();
}

export class ConsulServers extends Servers {
  readonly #clients = new Set<string>();

  constructor(options: ServerOptions) {
    super('consul', { address: 'CONSUL_HTTP_ADDR', token: 'CONSUL_HTTP_TOKEN', ca: 'CONSUL_CACERT' }, options);
    if (options.acl) this.token = crypto.randomUUID();
  }

  protected configure({ name, ports, dataDir }: Server) {
    const { members = 3, tls, acl, removesDead = false } = this.options;
    const host = '127.0.0.1';
    const api = tls ? { http: -1, https: ports.http } : { http: ports.http };
    const tokens = { master: this.token, agent: this.token };
    const config = {
      node_name: name,
      data_dir: dataDir,
      ...(!this.#clients.has(name) && { server: true, bootstrap_expect: members }),
      disable_update_check: true,
      bind_addr: host,
      client_addr: host,
      advertise_addr: host,
      ports: { ...api, server: ports.raft, serf_lan: ports.gossip, serf_wan: -1, dns: -1, grpc: -1 },
      retry_join: this.members.map((other) => `${host}:${other.ports.gossip}`),
      retry_interval: '1s',
      encrypt: this.gossipKeys.get(name),
      performance: { raft_multiplier: 1 },
      autopilot: { cleanup_dead_servers: removesDead, server_stabilization_time: '1s', last_contact_threshold: '2s' },
      ...(tls && { ca_file: 'ca.crt', cert_file: 'server.crt', key_file: 'server.key', verify_outgoing: true }),
      ...(acl && { primary_datacenter: 'dc1', acl: { enabled: true, default_policy: 'deny', tokens } }),
    };
    return { args: ['agent', '-config-file'], config };
  }

  /** Starts an agent that is not a server. */
  async startClient(name: string): Promise<Server> {
    this.#clients.add(name);
    const client = await this.reserve(name);
    await this.start(name);
    return client;
  }

  protected async initialize(): Promise<void> {
    await this.leader();
  }

  async peers(): Promise<Peer[]> {
    type Listed = { Servers: { ID: string; Node: string; Voter: boolean; Leader: boolean }[] };
    return (await this.api<Listed>('GET', 'operator/raft/configuration')).Servers.map(
      ({ ID, Node, Voter, Leader }) => ({ id: ID, name: Node, isVoter: Voter, isLeader: Leader }),
    );
  }

  write(on: string): Promise<unknown> {
    return this.api('PUT', 'kv/filler', crypto.randomUUID(), on);
  }

  async tokenWith(rules: string): Promise<string> {
    const Name = crypto.randomUUID();
    await this.api('PUT', 'acl/policy', { Name, Rules: rules });
    return (await this.api<{ SecretID: string }>('PUT', 'acl/token', { Policies: [{ Name }] })).SecretID;
  }
}
