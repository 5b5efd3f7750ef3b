import { hashicorpKind } from '../hashicorp/kind.js';
import type { VariableNames } from '../hashicorp/variables.js';

/** Raft belongs to no namespace, so that variable has no effect, as in `consul operator raft`. */
const variables: VariableNames = {
  prefix: 'CONSUL_',
  address: 'CONSUL_HTTP_ADDR',
  defaultUrl: 'http://127.0.0.1:8500',
  token: 'CONSUL_HTTP_TOKEN',
  tokenFile: 'CONSUL_HTTP_TOKEN_FILE',
  login: 'CONSUL_HTTP_AUTH',
  usesTls: 'CONSUL_HTTP_SSL',
  verifies: 'CONSUL_HTTP_SSL_VERIFY',
  caFile: 'CONSUL_CACERT',
  caFolder: 'CONSUL_CAPATH',
  cert: 'CONSUL_CLIENT_CERT',
  key: 'CONSUL_CLIENT_KEY',
  serverName: 'CONSUL_TLS_SERVER_NAME',
};

export const consul = hashicorpKind({
  name: 'consul',
  title: 'a Consul cluster',
  tool: 'consul',
  variables: () => variables,
  product: async () => (await import('./product.js')).consul,
  open: async (target) => (await import('./cluster.js')).openCluster(target),
  otherTools: {
    auth: 'consul acl token read -self',
    kv: 'consul kv -help',
    'leader prefer': 'raftctl leader transfer NAME',
    'node drain': 'before you stop the leader: raftctl leader transfer',
  },
});
