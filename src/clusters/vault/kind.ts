import { RaftctlError } from '../../base/errors.js';
import type { OtherKind } from '../access/choice.js';
import { hashicorpKind } from '../hashicorp/kind.js';
import type { Target } from '../model.js';
import { baoVariables, isOpenBaoOnly, vaultVariables } from './variables.js';

const productOf = async (tool: string) => (await import('./product.js'))[tool === 'bao' ? 'openbao' : 'vault'];

const shared = (tool: string) => ({
  tool,
  product: () => productOf(tool),
  open: async (target: Target) => (await import('./cluster.js')).openCluster(target, await productOf(tool)),
  otherTools: {
    auth: `${tool} token lookup`,
    kv: `${tool} kv -help`,
    'leader prefer': 'raftctl leader step-down',
    'leader transfer': 'the servers choose the next leader themselves: raftctl leader step-down',
    'node drain': 'before you stop the leader: raftctl leader step-down',
  },
});

const ofVault = hashicorpKind({
  ...shared('vault'),
  name: 'vault',
  title: 'a Vault cluster',
  variables: vaultVariables,
});
const ofBao = hashicorpKind({
  ...shared('bao'),
  name: 'openbao',
  title: 'an OpenBao cluster',
  variables: baoVariables,
});

/** Both answer alike, so the variables that are set tell which one is meant. */
export const vault: OtherKind = {
  ...ofVault,
  fromEnvironment: (env) => ({ ...ofVault.fromEnvironment(env), ...(isOpenBaoOnly(env) && { names: [] }) }),
  async recognises(access) {
    const [own = [], other = []] = [vault, openbao].map((kind) => kind.fromEnvironment(access.env).names);
    if (own.length === 0 && other.length > 0) return false;
    const answer = await ofVault.recognises(access);
    if (!answer || other.length === 0) return answer;
    throw new RaftctlError('E_USAGE', 'the endpoints may be Vault or OpenBao, and the variables of both are set', {
      hint: 'choose one: add --kind vault or --kind openbao',
    });
  },
};

export const openbao: OtherKind = {
  ...ofBao,
  recognises: async (access) => ofBao.fromEnvironment(access.env).names.length > 0 && ofBao.recognises(access),
};
