/**
 * Writes a little-endian bbolt database as a stream. Each node comes after its children, so the writer holds only one
 * unfinished node for each level of a tree, and the root of the database is the last node.
 *
 * The meta pages come first, but name that root and the number of pages. So the records are read twice: once to count
 * the pages, and once to write them.
 */
import { assert } from '../../base/assert.js';
import { type Bytes, copyBytes } from '../../wire/index.js';
import {
  BUCKET_FLAG,
  branchElement,
  bucketHeader,
  ELEMENT_BYTES,
  header,
  leafElement,
  MAGIC,
  meta,
  metaSum,
  NO_FREE_LIST,
  PageType,
  VERSION,
} from './bolt-layout.js';

const PAGE_BYTES = 4096;
const META_PAGES = 2;
/** Nodes of one page would be half empty with values of 2 KiB. bbolt splits a node when it changes it. */
const NODE_BYTES = 4 * PAGE_BYTES;

export interface NewRecord {
  readonly key: Uint8Array;
  readonly value: Bytes;
}

export interface NewBucket {
  readonly name: string;
  /** Batches in key order, which may be empty. Each call must give the same records. */
  records(): AsyncIterable<NewRecord[]> | Iterable<NewRecord[]>;
}

/** A database whose size is known. */
export interface NewDatabase {
  readonly bytes: number;
  /** Whole pages, in chunks of about the size of a batch. */
  chunks(): AsyncGenerator<Buffer>;
}

/** Reads the records once, to find the size of their database. @param buckets in the order of their names */
export async function planDatabase(buckets: readonly NewBucket[]): Promise<NewDatabase> {
  let last: TreeNode | undefined;
  for await (const nodes of nodesOf(buckets)) last = nodes.at(-1);
  assert(last !== undefined, 'a database has a root');
  const root = last.id;
  const pages = root + last.pages;
  async function* chunks() {
    yield Buffer.concat([metaPage(0, root, pages), metaPage(1, root, pages)]);
    let written = META_PAGES;
    for await (const nodes of nodesOf(buckets)) {
      const chunk = Buffer.alloc(nodes.reduce((sum, node) => sum + node.pages, 0) * PAGE_BYTES);
      for (const node of nodes) writeNode(node, chunk.subarray((node.id - written) * PAGE_BYTES));
      written += chunk.length / PAGE_BYTES;
      yield chunk;
    }
    assert(written === pages, 'both passes read the same records');
  }
  return { bytes: pages * PAGE_BYTES, chunks };
}

/** An element of a leaf has a value, and an element of a branch has the id of a child. */
type Element = { readonly key: Uint8Array } & (
  | { readonly value: Bytes; readonly flags?: number }
  | { readonly child: number }
);

interface TreeNode {
  readonly id: number;
  readonly pages: number;
  readonly isLeaf: boolean;
  readonly elements: readonly Element[];
}

/** Yields the nodes of all trees in the order of the file, in batches that are never empty. */
async function* nodesOf(buckets: readonly NewBucket[]): AsyncGenerator<TreeNode[]> {
  const file: Layout = { nextId: META_PAGES, finished: [] };
  const names = new TreeBuilder(file);
  for (const { name, records } of buckets) {
    const tree = new TreeBuilder(file);
    for await (const batch of records()) {
      for (const record of batch) tree.add(record);
      if (file.finished.length > 0) yield file.finished.splice(0);
    }
    const value = Buffer.alloc(bucketHeader.bytes);
    value.writeBigUInt64LE(BigInt(tree.end()), bucketHeader.root);
    names.add({ key: Buffer.from(name), value, flags: BUCKET_FLAG });
  }
  names.end();
  yield file.finished;
}

/** The part of the file that all trees share. */
interface Layout {
  nextId: number;
  /** The nodes that have their place, and are not yielded yet. */
  readonly finished: TreeNode[];
}

/** Builds a tree from ascending keys. Level 0 has the leaves. */
class TreeBuilder {
  readonly #levels: { readonly elements: Element[]; bytes: number }[] = [{ elements: [], bytes: header.bytes }];

  constructor(private readonly file: Layout) {}

  add(element: Element, depth = 0): void {
    this.#levels[depth] ??= { elements: [], bytes: header.bytes };
    const level = this.#levels[depth];
    level.elements.push(element);
    level.bytes += bytesOf(element);
    // These begin the next node. bbolt panics if it must merge the only child of a branch.
    const kept = depth === 0 ? 1 : 2;
    if (level.bytes > NODE_BYTES && level.elements.length >= 2 * kept) this.#passUp(depth, kept);
  }

  /** Finishes all nodes, and returns the id of the root. */
  end(): number {
    let depth = 0;
    while (depth < this.#levels.length - 1) this.#passUp(depth++, 0);
    return this.#finishNode(depth, 0).id;
  }

  #passUp(depth: number, kept: number): void {
    const { id, elements } = this.#finishNode(depth, kept);
    this.add({ key: Uint8Array.from(elements[0]!.key), child: id }, depth + 1);
  }

  /** Makes a node of all but the last `kept` elements of a level. */
  #finishNode(depth: number, kept: number): TreeNode {
    const level = this.#levels[depth]!;
    const elements = level.elements.splice(0, level.elements.length - kept);
    const bytes = elements.reduce((sum, element) => sum + bytesOf(element), 0);
    level.bytes -= bytes;
    const pages = Math.ceil((header.bytes + bytes) / PAGE_BYTES);
    const node = { id: this.file.nextId, pages, isLeaf: depth === 0, elements };
    this.file.nextId += pages;
    this.file.finished.push(node);
    return node;
  }
}

function bytesOf(element: Element): number {
  return ELEMENT_BYTES + element.key.length + ('value' in element ? element.value.length : 0);
}

/** @param target zeroed bytes that begin with the node's pages */
function writeNode({ id, pages, isLeaf, elements }: TreeNode, target: Buffer): void {
  target.writeBigUInt64LE(BigInt(id), header.id);
  target.writeUInt16LE(isLeaf ? PageType.leaf : PageType.branch, header.type);
  target.writeUInt16LE(elements.length, header.count);
  target.writeUInt32LE(pages - 1, header.overflow);
  const fields = isLeaf ? leafElement : branchElement;
  let at = header.bytes;
  let end = at + elements.length * ELEMENT_BYTES;
  for (const element of elements) {
    target.writeUInt32LE(end - at, at + fields.position);
    target.writeUInt32LE(element.key.length, at + fields.keyBytes);
    end = copyBytes(element.key, target, end);
    if ('value' in element) {
      target.writeUInt32LE(element.flags ?? 0, at + leafElement.flags);
      target.writeUInt32LE(element.value.length, at + leafElement.valueBytes);
      end = copyBytes(element.value, target, end);
    } else {
      target.writeBigUInt64LE(BigInt(element.child), at + branchElement.child);
    }
    at += ELEMENT_BYTES;
  }
}

/** A transaction writes the meta page of its id modulo 2. Like etcd on Linux, this one stores no free list. */
function metaPage(id: number, root: number, pages: number): Buffer {
  const page = Buffer.alloc(PAGE_BYTES);
  page.writeBigUInt64LE(BigInt(id), header.id);
  page.writeUInt16LE(PageType.meta, header.type);
  page.writeUInt32LE(MAGIC, meta.magic);
  page.writeUInt32LE(VERSION, meta.version);
  page.writeUInt32LE(PAGE_BYTES, meta.pageSize);
  page.writeBigUInt64LE(BigInt(root), meta.root);
  page.writeBigUInt64LE(NO_FREE_LIST, meta.freeList);
  page.writeBigUInt64LE(BigInt(pages), meta.pages);
  page.writeBigUInt64LE(BigInt(id), meta.txId);
  page.writeBigUInt64LE(metaSum(page), meta.sum);
  return page;
}
