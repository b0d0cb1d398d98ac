import type { Keyspace } from "../../../src/engine/storage/keys/keyspace.ts";
import type { Arena } from "../../../src/engine/storage/memory/arena.ts";
import { firstByte } from "../../../src/engine/storage/memory/record.ts";
import { moveNodesOf } from "../../../src/engine/storage/trees/head.ts";
import type { Shape } from "../../../src/engine/storage/trees/item.ts";
import { Node } from "../../../src/engine/storage/trees/node.ts";
import type { Nodes } from "../../../src/engine/storage/trees/nodes.ts";
import { innerShapes } from "../../../src/engine/storage/trees/separator.ts";
import type { SideTree } from "../../../src/engine/storage/trees/side-tree.ts";
import { privateField } from "../census.ts";

/** Recounted memory, in bytes. */
export interface Recount {
  readonly resident: number;
  /** The slots that the data references. */
  readonly used: number;
  /** The part of `resident` that is free for new data. */
  readonly gaps: number;
}

export interface KeyspaceRecount extends Recount {
  /** The part of `used` that holds no current data. */
  readonly loose: number;
}

type Segments = readonly (Int32Array | undefined)[] | undefined;

/** Recounts a database by walking its index, and the trees of its collections. */
export function recountKeyspace(keyspace: Keyspace): KeyspaceRecount {
  const { arena, store, nodes, deadlines, order } = keyspace;
  const handles: number[] = [];
  const roots: Root[] = [];
  const addRoot = (root: number, height: number, { prefixBytes }: Shape): number => {
    roots.push([root, height, prefixBytes]);
    return root;
  };
  // An index that has no memory has no entries either, and scanning all empty databases would be slow.
  const indexBytes = bytesOfIndex(store.index);
  if (indexBytes > 0)
    keyspace.walk(0, Number.POSITIVE_INFINITY, (handle) => {
      handles.push(handle);
      moveNodesOf(arena, handle, addRoot);
    });
  keyspace.expiring.moveNodes(addRoot);
  const records = recountArena(arena, handles);
  const trees = recountNodes(nodes, roots);
  const ordered = order === undefined ? { resident: 0, gaps: 0 } : recountSideTree(order);
  const ttlBytes = sum(["#relative", "#absolute"], (name) =>
    bytesOfSegments(privateField(privateField(deadlines, name), "#chunks")),
  );
  return {
    resident: records.resident + trees.resident + ordered.resident + indexBytes + ttlBytes,
    used: records.used + trees.used,
    gaps: records.gaps + trees.gaps + ordered.gaps,
    loose: trees.loose,
  };
}

/** Recounts the tree in the field `#side` of `owner`. */
export function recountSideTree(owner: object): Recount {
  const side = privateField<SideTree>(owner, "#side");
  const { prefixBytes } = privateField<Shape>(side, "#shape");
  return recountNodes(privateField(side, "#nodes"), [[side.tree.root, side.tree.height, prefixBytes]]);
}

type Root = readonly [handle: number, height: number, prefixBytes: number];

/** Recounts the nodes of some trees, of the trees that wait to be freed, and those that a snapshot or a read retains. */
function recountNodes(nodes: Nodes, roots: readonly Root[]): KeyspaceRecount {
  const arena = privateField<Arena>(nodes, "#arena");
  const garbage = privateField<number[]>(nodes, "#garbage");
  const pending = [...roots];
  for (let at = 0; at < garbage.length; at += 3)
    pending.push([garbage[at]!, garbage[at + 1]!, garbage[at + 2]!]);
  const reached = nodesBelow(nodes, pending);
  const retained = [
    ...privateField<number[]>(nodes, "#heldBySnapshot"),
    ...privateField<number[]>(privateField(nodes, "#held"), "#waiting"),
  ];
  const { postponed } = privateField<{ postponed: object }>(nodes, "#defragmenter");
  const unusedByPage = privateField<(Uint8Array | undefined)[]>(postponed, "#pages");
  const unusedBytes = sum(
    reached,
    (handle) => 8 * (unusedByPage[handle >>> 17]?.[firstByte(handle) >> 8] ?? 0),
  );
  const loose = sum(retained, (handle) => arena.capacityOf(handle)) + unusedBytes;
  return { ...recountArena(arena, [...reached, ...retained]), loose };
}

/** Returns the handles of all nodes of some trees. */
export function nodesBelow(nodes: Nodes, roots: readonly Root[]): number[] {
  const pending = [...roots];
  const reached: number[] = [];
  for (const [handle, height, prefixBytes] of pending) {
    if (handle === 0) continue;
    reached.push(handle);
    if (height === 0) continue;
    nodes.open(parent, handle, innerShapes[prefixBytes as Shape["prefixBytes"]]);
    for (; parent.slot < parent.count; parent.forward())
      pending.push([parent.child, height - 1, prefixBytes]);
  }
  return reached;
}

export function recountArena(arena: Arena, handles: readonly number[]): Recount {
  const pages = privateField<readonly { sizeClass: number; top: number }[]>(arena, "#pages");
  let resident = 0;
  for (const [number, { sizeClass, top }] of pages.entries())
    if (sizeClass >= 0) resident += arena.isLarge(number << 17) ? arena.bytes[number]!.length : top;
  const used = sum(handles, (handle) => arena.capacityOf(handle));
  return { resident, used, gaps: resident - used };
}

/** Returns the memory of an `Index`, which has two hash tables while it is resized. */
export function bytesOfIndex(index: object): number {
  return sum(["#current", "#next"], (name) => tableBytes(privateField(index, name)));
}

/** Returns the memory of a hash table, with its LRU or LFU statistics. */
function tableBytes(table: object | undefined): number {
  return table === undefined
    ? 0
    : sum(["#segments", "#uses"], (name) => bytesOfSegments(privateField(table, name)));
}

export function bytesOfSegments(segments: Segments): number {
  return sum(segments ?? [], (segment) => segment?.byteLength ?? 0);
}

export function sum<Item>(items: Iterable<Item>, bytesOf: (item: Item) => number): number {
  let bytes = 0;
  for (const item of items) bytes += bytesOf(item);
  return bytes;
}

const parent = new Node();
