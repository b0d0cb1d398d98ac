import type { Keyspace } from "../keys/keyspace.ts";
import type { Arena } from "../memory/arena.ts";
import { isCollection, valueLength, valueStart, viewOfPage } from "../memory/record.ts";
import type { Shape } from "./item.ts";
import type { Nodes } from "./nodes.ts";
import type { Tree } from "./tree.ts";

/** The types of value other than string. These numbers are stored in memory and in snapshots. */
export const kinds = { list: 1, set: 2, hash: 3, zset: 4, stream: 5 } as const;
export type Kind = (typeof kinds)[keyof typeof kinds];

/** The name of a kind in TYPE and SCAN … TYPE. */
export const kindNames: readonly string[] = ["string", "list", "set", "hash", "zset", "stream"];

/**
 * The header of a collection's value:
 *
 *     0  u8   kind 3 bits | tree 1 bit | encoding 2 bits: Redis' reply to OBJECT ENCODING
 *
 *     small   1  u16  number of elements
 *             3  …    elements: a pack
 *
 *     tree    1  u32  number of elements
 *             5  u8   height           ┐ elements in order
 *             6  u32  root             ┘
 *            10  u8   height           ┐ of a sorted set: its members by hash, with their scores
 *            11  u32  root             ┘ of a hash: its fields that expire, by deadline
 *            15  u32  number of fields that expire: only of a hash
 *          last  f64  bytes of the items in the first tree. Snapshots lack them: a member counts them while it loads
 *
 * A stream is always a tree, even when empty. Its rows are counted instead of elements, and its metadata is stored
 * before the height (streams/metadata.ts).
 */
export const smallHeadBytes = 3;
export const treeBit = 8;
export const encodingShift = 4;

/** The shapes of small collections, by kind. */
export const smallShapes: readonly Shape[] = [
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 0, isValued: true },
  { prefixBytes: 8, isValued: false },
];

/**
 * The shapes of trees, by kind. Sets and hashes are ordered by element hash, which is the cursor of SSCAN and
 * HSCAN.
 */
export const treeShapes: readonly Shape[] = [
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 0, isValued: false },
  { prefixBytes: 4, isValued: false },
  { prefixBytes: 4, isValued: true },
  { prefixBytes: 8, isValued: false },
  { prefixBytes: 4, isValued: true, growsAtEnds: true },
];

/**
 * The shapes of second trees, by kind. A sorted set has its members by hash, each with its score in the form
 * of the first tree. A hash has its fields by deadline.
 */
export const secondShapes: readonly (Shape | undefined)[] = [
  undefined,
  undefined,
  undefined,
  { prefixBytes: 8, isValued: false },
  { prefixBytes: 4, isValued: true },
];

/** Bytes of the value of a collection that is a tree. */
export function treeHeadBytes(kind: number): number {
  return kind === kinds.stream ? savedTreeBytes(kind) + 5 : itemBytesAt(kind) + 8;
}

/** The offset, in the header of a large collection, of the total size of its items. Not for streams. */
export function itemBytesAt(kind: number): number {
  if (secondShapes[kind] === undefined) return 10;
  return kind === kinds.hash ? 19 : 15;
}

/** What identifies a tree, apart from its nodes. */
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
 * Writes the header of a large collection, except for the first byte. `second` is the tree that only some
 * kinds have.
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
  view.setUint8(start + 5, height);
  view.setUint32(start + 6, root, true);
  view.setFloat64(start + itemBytesAt(kind), itemBytes, true);
  if (secondShapes[kind] === undefined) return;
  view.setUint8(start + 10, second.height);
  view.setUint32(start + 11, second.root, true);
  if (kind === kinds.hash) view.setUint32(start + 15, second.count, true);
}

/** Bytes of a tree's header that a snapshot stores: those before the height and the root. */
export function savedTreeBytes(kind: number): number {
  return kind === kinds.stream ? 5 + streamFactsBytes : 5;
}

/** Bytes of a stream's metadata. See streams/metadata.ts. */
const streamFactsBytes = 52;

/** The first byte of a collection's value. */
function formOf(arena: Arena, handle: number): number {
  return viewOfPage(arena, handle).getUint8(valueStart(arena, handle));
}

/** What a key holds: 0 for a string, else one of `kinds`. */
export function kindOf(arena: Arena, handle: number): number {
  return isCollection(arena, handle) ? formOf(arena, handle) & 7 : 0;
}

/** The number of elements of a collection. */
export function countOf(arena: Arena, handle: number): number {
  const view = viewOfPage(arena, handle);
  const start = valueStart(arena, handle) + 1;
  return isTree(arena, handle) ? view.getUint32(start, true) : view.getUint16(start, true);
}

/** Bytes of a collection's items as they are stored in its packs. Not for streams. */
export function itemBytesOf(arena: Arena, handle: number): number {
  if (!isTree(arena, handle)) return valueLength(arena, handle) - smallHeadBytes;
  const at = valueStart(arena, handle) + itemBytesAt(kindOf(arena, handle));
  return viewOfPage(arena, handle).getFloat64(at, true);
}

/**
 * Redis' reply to OBJECT ENCODING under its default thresholds, except for long lists. See
 * collections/encodings.ts.
 */
export function collectionEncodingOf(arena: Arena, handle: number): string {
  const form = formOf(arena, handle);
  return encodings[form & 7]![form >>> encodingShift]!;
}

/**
 * Redis' names for the encodings of each kind, smallest first. The class of each kind applies Redis'
 * thresholds.
 */
const encodings: readonly (readonly string[])[] = [
  [],
  ["listpack"],
  ["intset", "listpack", "hashtable"],
  ["listpack", "hashtable", "listpackex", "hashtable"],
  ["listpack", "skiplist"],
  ["stream"],
];

/**
 * The bit of a hash's encoding that is set when a field gets a TTL. It is never cleared, as with Redis' own
 * encoding for that.
 */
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

/** Whether bytes from a snapshot can be the value of a collection. */
export function isCollectionHead(bytes: Buffer, from: number, to: number): boolean {
  const form = bytes[from]!;
  const kind = form & 7;
  if (kind < kinds.list || kind > kinds.stream) return false;
  if ((form & treeBit) !== 0) return to - from === savedTreeBytes(kind);
  return kind !== kinds.stream && to - from > smallHeadBytes;
}

/**
 * Frees the tree nodes of a collection whose record is about to be removed, and removes it from
 * `Keyspace.expiring`.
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
  const second = secondShapes[kind];
  if (second !== undefined) nodes.drop(view.getUint32(start + 11, true), view.getUint8(start + 10), second);
}
