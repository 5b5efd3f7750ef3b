import { features } from '../base/features.js';
import type { NodeAbilities } from '../gen/raftctl/v1/member.js';
import type { NodeOptions } from './options.js';

/** What a node says of itself beside its version. */
export function selfAbilities({ certificate }: Pick<NodeOptions, 'certificate'>): NodeAbilities {
  return { features: [...features], certificateNames: [...(certificate?.names ?? [])] };
}
