import { hashicorpKind } from '../hashicorp/kind.js';
import type { VariableNames } from '../hashicorp/variables.js';

/** Raft belongs to no namespace, so that variable has no effect, as in `nomad operator raft`. */
const variables: VariableNames = {
  prefix: 'NOMAD_',
  address: 'NOMAD_ADDR',
  defaultUrl: 'http://127.0.0.1:4646',
  token: 'NOMAD_TOKEN',
  login: 'NOMAD_HTTP_AUTH',
  skipsVerify: 'NOMAD_SKIP_VERIFY',
  region: 'NOMAD_REGION',
  caFile: 'NOMAD_CACERT',
  caFolder: 'NOMAD_CAPATH',
  cert: 'NOMAD_CLIENT_CERT',
  key: 'NOMAD_CLIENT_KEY',
  serverName: 'NOMAD_TLS_SERVER_NAME',
};

export const nomad = hashicorpKind({
  name: 'nomad',
  title: 'a Nomad cluster',
  tool: 'nomad',
  variables: () => variables,
  product: async () => (await import('./product.js')).nomad,
  open: async (target) => (await import('./cluster.js')).openCluster(target),
  otherTools: {
    auth: 'nomad acl token self',
    kv: 'nomad var -help',
    'leader prefer': 'raftctl leader transfer NAME',
    'node drain': 'before you stop the leader: raftctl leader transfer. For a client node: nomad node drain',
  },
});
