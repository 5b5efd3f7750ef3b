import type { Kind, OtherKind } from '../access/choice.js';
import { consul } from '../consul/kind.js';
import { etcd } from '../etcd/kind.js';
import { nomad } from '../nomad/kind.js';
import { raftctl } from '../raftctl/kind.js';
import { openbao, vault } from '../vault/kind.js';

/** The kind of raftctl's own nodes. */
export const ownKind: Kind = raftctl;

/** The other products, in the order in which unknown endpoints are tested for them. */
export const otherKinds: readonly OtherKind[] = [etcd, vault, openbao, nomad, consul];

export const kinds: readonly Kind[] = [ownKind, ...otherKinds];
