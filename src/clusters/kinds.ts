import { consul } from './consul/kind.js';
import { etcd } from './etcd/kind.js';
import type { Kind } from './model.js';
import { nomad } from './nomad/kind.js';
import { raftctl } from './raftctl/kind.js';
import { vault } from './vault/kind.js';

/** All kinds of cluster. Every command loads them, so a `kind.ts` loads the rest of its folder only on demand. */
export const kinds: readonly Kind[] = [raftctl, etcd, vault, nomad, consul];

/** The kind of raftctl's own nodes. */
export const ownKind: Kind = raftctl;

export function kindNamed(name: string | undefined): Kind | undefined {
  return kinds.find((kind) => kind.name === name);
}
