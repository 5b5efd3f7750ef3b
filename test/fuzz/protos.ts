import type { DescMethod } from '@bufbuild/protobuf';
import { methods } from '../../src/server/schema.js';

/** A method, by its path as `/raftctl.v1.KvService/Get`. */
export interface Method {
  readonly path: string;
  readonly descriptor: DescMethod;
}

/** All methods that a node serves, sorted by path. */
export function allMethods(): Method[] {
  return [...methods].map(([path, descriptor]) => ({ path, descriptor })).sort((a, b) => (a.path < b.path ? -1 : 1));
}
