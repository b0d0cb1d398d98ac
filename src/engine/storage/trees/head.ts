import type { Keyspace } from "../keys/keyspace.ts";
import type { Arena } from "../memory/arena.ts";
import { bytesOf, isCollection, valueLength, valueStart, viewOfPage } from "../memory/record.ts";
import type { Shape } from "./item.ts";
import type { MoveNodes } from "./node-defragmenter.ts";
import type { Nodes } from "./nodes.ts";
import type { Tree } from "./tree.ts";

/**
 * The kinds of value, which ../../types defines. A contiguous string has no header. The header of any other value
 * stores 1 to 6 in the 3 bits of a tag. A contiguous value stores 8 to 31 in a type byte after `typedTag`. A tree stores
 * them as `formOfKind` does, and has the layout of the kind in their lowest 3 bits (`layoutOf`).
 */
export const kinds = {
  string: 0,
  list: 1,
  set: 2,
  hash: 3,
  zset: 4,
  stream: 5,
  chunked: 6,
  json: 8,
  bloom: 14,
} as const;
export type Kind = (typeof kinds)[keyof typeof kinds];

/**
 * The size of a small collection's header. The header layouts, by byte offset in the record's value:
 *
 *     all     0  u8   kind 3 bits | is a tree 1 bit | encoding 2 bits (for OBJECT ENCODING) | upper 2 bits of the kind
 *
 *     small   1  u16  number of elements
 *             3  …    the elements, stored contiguously (pack.ts)
 *
 *     tree    1  u32  number of elements
 *             5  u8   height           ┐ first tree: the elements in order
 *             6  u32  root             ┘
 *            10  u8   height           ┐ second tree: a sorted set's members by hash, with their scores,
 *            11  u32  root             ┘ or a hash's expiring fields by deadline
 *            15  u32  number of fields with a TTL (hashes only)
 *          last  f64  total bytes of the first tree's items; not in snapshots, but recomputed on load
 *
 * A stream is always a tree, even when empty. It counts rows instead of elements, and its metadata is stored
 * before the height (structures/streams/metadata.ts). A chunked string (structures/strings) is always a tree too,
 * and has its length there as a u32. Its first byte begins no number or HyperLogLog, so their parsers reject it.
 * A Bloom filter (structures/bloom) has the same layout, with a length of 0.
 */
export const smallHeadBytes = 3;
export const treeBit = 8;
export const encodingShift = 4;

/**
 * The size of the header of a kind above 7. Such a value is contiguous, and only its type interprets it:
 *
 *     0  u8  `typedTag`
 *     1  u8  kind
 *     2  …   the value
 */
export const typedHeadBytes = 2;
/** The tag that means "a type byte follows". */
const typedTag = 7;

/** Writes the header of a kind above 7 into a record that has `collectionFlag`. */
export function writeTypedHead(arena: Arena, handle: number, kind: Kind): void {
  viewOfPage(arena, handle).setUint16(valueStart(arena, handle), typedTag | (kind << 8), true);
}

/** The item layouts of small collections, indexed by kind. */
export const smallShapes: readonly Shape[] = [
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 0, isValued: true },
  { prefixBytes: 8, isValued: false },
];

/**
 * The item layouts of large collections, indexed by kind. Sets and hashes are ordered by element hash, which
 * is the cursor of SSCAN and HSCAN.
 */
export const treeShapes: readonly Shape[] = [
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 4, isValued: false },
  { prefixBytes: 4, isValued: true },
  { prefixBytes: 8, isValued: false },
  { prefixBytes: 4, isValued: true, growsAtEnds: true },
  { prefixBytes: 4, isValued: true },
];

/**
 * The item layouts of secondary trees, indexed by kind. A sorted set indexes its members by hash, with the
 * encoded score as value. A hash indexes its expiring fields by deadline.
 */
export const secondShapes: readonly (Shape | undefined)[] = [
  undefined,
  undefined,
  undefined,
  { prefixBytes: 8, isValued: false },
  { prefixBytes: 4, isValued: true },
];

/** The size of a large collection's header in bytes. The header is the record's entire value. */
export function treeHeadBytes(kind: number): number {
  return kind === kinds.stream ? savedTreeBytes(kind) + 5 : itemBytesAt(kind) + 8;
}

/** The offset, in the header of a large collection, of the total size of its items. Not for streams. */
export function itemBytesAt(kind: number): number {
  if (secondShapes[kind] === undefined) return savedTreeBytes(kind) + 5;
  return kind === kinds.hash ? 19 : 15;
}

/** The root node, height and element count that identify a tree. */
export interface TreeRoot {
  readonly root: number;
  readonly height: number;
  readonly count: number;
}

/** Opens the first or second tree of the large collection whose header starts at `start`. */
export function openTree(tree: Tree, nodes: Nodes, view: DataView, start: number, isSecond = false): void {
  const kind = view.getUint8(start) & 7;
  const count = view.getUint32(start + (isSecond && kind === kinds.hash ? 15 : 1), true);
  const at = start + (isSecond ? 10 : savedTreeBytes(kind));
  const shape = (isSecond ? secondShapes : treeShapes)[kind]!;
  tree.open(nodes, shape, view.getUint32(at + 1, true), view.getUint8(at), count);
}

/**
 * Writes the header of a large collection, except for the first byte. `second` is used only for sorted sets
 * and hashes.
 */
export function writeTrees(
  arena: Arena,
  handle: number,
  kind: number,
  { root, height, count }: TreeRoot,
  second: TreeRoot,
  itemBytes: number,
): void {
  const view = viewOfPage(arena, handle);
  const start = valueStart(arena, handle);
  view.setUint32(start + 1, count, true);
  const at = start + savedTreeBytes(kind);
  view.setUint8(at, height);
  view.setUint32(at + 1, root, true);
  view.setFloat64(start + itemBytesAt(kind), itemBytes, true);
  if (secondShapes[kind] === undefined) return;
  view.setUint8(start + 10, second.height);
  view.setUint32(start + 11, second.root, true);
  if (kind === kinds.hash) view.setUint32(start + 15, second.count, true);
}

/** The number of header bytes that a snapshot stores for a large collection: those before the height. */
export function savedTreeBytes(kind: number): number {
  const layout = kind & 7;
  if (layout < kinds.stream) return 5;
  return 5 + (layout === kinds.stream ? streamMetadataBytes : 4);
}

/** The size of a stream's metadata in bytes. See structures/streams/metadata.ts. */
const streamMetadataBytes = 52;

/** Returns the first header byte of a collection: its kind, tree bit and encoding. */
function formOf(arena: Arena, handle: number): number {
  return viewOfPage(arena, handle).getUint8(valueStart(arena, handle));
}

/** Returns the kind of a record's value. */
export function kindOf(arena: Arena, handle: number): Kind {
  if (!isCollection(arena, handle)) return kinds.string;
  return kindAt(bytesOf(arena, handle), valueStart(arena, handle)) as Kind;
}

/** Returns the kind in the header at `start`. */
export function kindAt(bytes: Buffer, start: number): number {
  const form = bytes[start]!;
  return (form & 7) === typedTag ? bytes[start + 1]! : kindOfForm(form);
}

/** Encodes a kind in the lowest 3 and the highest 2 bits of a byte. */
export function formOfKind(kind: Kind): number {
  return (kind & 7) | ((kind >>> 3) << 6);
}

export function kindOfForm(form: number): number {
  return (form & 7) | ((form >>> 6) << 3);
}

/** Returns the kind whose header and shapes the trees of a record have. */
export function layoutOf(arena: Arena, handle: number): Kind {
  return (formOf(arena, handle) & 7) as Kind;
}

/** Returns the type that clients see: like `kindOf`, but `kinds.string` for every string. */
export function typeOf(arena: Arena, handle: number): Kind {
  const kind = kindOf(arena, handle);
  return kind === kinds.chunked ? kinds.string : kind;
}

/** Whether a record holds a chunked string. False for handle 0. */
export function isChunked(arena: Arena, handle: number): boolean {
  return handle !== 0 && kindOf(arena, handle) === kinds.chunked;
}

/** The length of a record's string in bytes; 0 for another type and for handle 0. */
export function stringLength(arena: Arena, handle: number): number {
  if (handle === 0) return 0;
  if (!isCollection(arena, handle)) return valueLength(arena, handle);
  return isChunked(arena, handle)
    ? viewOfPage(arena, handle).getUint32(valueStart(arena, handle) + 5, true)
    : 0;
}

/** Writes the parts of the header of a chunked string or Bloom filter that `writeTrees` does not. */
export function writeChunkedHead(
  arena: Arena,
  handle: number,
  length: number,
  kind: Kind = kinds.chunked,
): void {
  const view = viewOfPage(arena, handle);
  const start = valueStart(arena, handle);
  view.setUint8(start, formOfKind(kind) | treeBit);
  view.setUint32(start + 5, length, true);
}

/** The number of elements of a collection. */
export function countOf(arena: Arena, handle: number): number {
  const view = viewOfPage(arena, handle);
  const start = valueStart(arena, handle) + 1;
  return isTree(arena, handle) ? view.getUint32(start, true) : view.getUint16(start, true);
}

/** The total stored size of a collection's elements in bytes. Not for streams. */
export function itemBytesOf(arena: Arena, handle: number): number {
  if (!isTree(arena, handle)) return valueLength(arena, handle) - smallHeadBytes;
  const at = valueStart(arena, handle) + itemBytesAt(layoutOf(arena, handle));
  return viewOfPage(arena, handle).getFloat64(at, true);
}

/** The bit of a hash's encoding that is set when a field gets a TTL. As in Redis, it is never cleared. */
export const timedEncoding = 2;

/** Whether a key holds a hash of which some fields may expire. */
export function mayHaveFieldTtls(arena: Arena, handle: number): boolean {
  if (!isCollection(arena, handle)) return false;
  const form = formOf(arena, handle);
  return (form & 7) === kinds.hash && (form & (timedEncoding << encodingShift)) !== 0;
}

/** Whether a key holds a collection whose elements are in a tree. */
export function isTree(arena: Arena, handle: number): boolean {
  return isCollection(arena, handle) && (formOf(arena, handle) & treeBit) !== 0;
}

/**
 * Frees the tree nodes of a collection whose record is about to be removed. A hash with field TTLs is also
 * removed from the expiry index `Keyspace.expiring`.
 */
export function dropNodes(keyspace: Keyspace, handle: number): void {
  const { arena, nodes } = keyspace;
  if (mayHaveFieldTtls(arena, handle)) keyspace.expiring.leave(handle);
  const form = formOf(arena, handle);
  if ((form & treeBit) === 0) return;
  const view = viewOfPage(arena, handle);
  const start = valueStart(arena, handle);
  const kind = form & 7;
  const height = start + savedTreeBytes(kind);
  nodes.drop(view.getUint32(height + 1, true), view.getUint8(height), treeShapes[kind]!);
  // Like any string, a chunked one returns its memory at once. It has few nodes for its size, and most are leaves.
  if (kind === kinds.chunked) nodes.expedite(2 * countOf(arena, handle));
  const second = secondShapes[kind];
  if (second !== undefined) nodes.drop(view.getUint32(start + 11, true), view.getUint8(start + 10), second);
}

/** Lets `move` move the tree nodes of a record, if it has any. */
export function moveNodesOf(arena: Arena, handle: number, move: MoveNodes): void {
  if (!isTree(arena, handle)) return;
  const view = viewOfPage(arena, handle);
  const start = valueStart(arena, handle);
  const kind = layoutOf(arena, handle);
  const moveTree = (at: number, shape: Shape | undefined): void => {
    if (shape) view.setUint32(at + 1, move(view.getUint32(at + 1, true), view.getUint8(at), shape), true);
  };
  moveTree(start + savedTreeBytes(kind), treeShapes[kind]);
  moveTree(start + 10, secondShapes[kind]);
}
