import type { Arena } from "../memory/arena.ts";
import { firstByte } from "../memory/record.ts";
import { isOversized, slotBytes } from "../memory/size-classes.ts";
import { type Pressure, Waste } from "../memory/waste.ts";
import type { Shape } from "./item.ts";
import { Node } from "./node.ts";
import { innerShapes } from "./separator.ts";
import { UnusedSpace } from "./unused-space.ts";

/** Moves some nodes of a tree, and returns its root, which the caller must store. */
export type MoveNodes = (root: number, height: number, shape: Shape) => number;

/** Calls `move` for a few trees from `cursor` on. Returns the next cursor, or -1 after the last tree. The first cursor is 0. */
export type VisitTrees = (cursor: number, move: MoveNodes) => number;

interface NodeSource {
  open(node: Node, handle: number, shape: Shape): void;
}

/** A step ends after this much work, which takes about 30 µs. Moving a node counts its size. */
const bytesPerStep = 1 << 16;
const bytesPerVisit = 64;
const skippedStepsMax = 100;
/** The most memory that a pass takes for new pages before it releases the old ones. */
const newBytesMax = 4 << 20;
/** The fraction of the resident memory in free slots, besides `newBytesMax`, above which no node moves to a smaller slot. */
const trimWasteFraction = 1 / 32;

/**
 * Releases the sparse pages of tree nodes. A node does not know its parent, so a pass selects many pages, walks all trees
 * in small steps, and moves the nodes that are in those pages. Nodes that writes shift past the walk wait for the next pass.
 * A pass also moves the leaves to smaller slots for which `trims` has postponed that.
 */
export class NodeDefragmenter {
  /** How many nodes were moved so far. */
  moves = 0;
  /** The space that the postponed moves of `trims` will free. */
  readonly postponed: UnusedSpace = new UnusedSpace();
  readonly #nodes: NodeSource;
  readonly #arena: Arena;
  readonly #pressure: Pressure;
  readonly #waste: Waste;
  readonly #visit: VisitTrees;
  /** The cursor of `VisitTrees`; -1 if no pass is running. */
  cursor = -1;
  /** The rank at which the next step continues, as if the trees at the cursor were one. */
  #rank = 0;
  #residentBefore = 0;
  #usedBefore = 0;
  /** The steps that were skipped since the last one. */
  #skipped = 0;
  /** Whether the next pass has to look for oversized leaves, and whether the running one does. */
  #hasOversized = false;
  #isTrimming = false;
  /** In the running step: the rank of the next node, the work that is left, and whether it has skipped nodes for lack of that. */
  #passed = 0;
  #bytesLeft = 0;
  #isCutOff = false;

  constructor(nodes: NodeSource, arena: Arena, pressure: Pressure, visit: VisitTrees) {
    this.#nodes = nodes;
    this.#arena = arena;
    this.#pressure = pressure;
    this.#waste = new Waste(arena, pressure);
    this.#visit = visit;
  }

  /** Does one step, and returns whether there was work. Nothing may refer to a node except its parent or `VisitTrees`. */
  step(): boolean {
    this.#skipped = 0;
    if (this.cursor < 0) return (this.#shouldTrim || this.#waste.isHigh()) && this.#begin();
    this.#passed = 0;
    this.#bytesLeft = bytesPerStep;
    this.#isCutOff = false;
    const next = this.#visit(this.cursor, this.#moveTree);
    if (this.#isCutOff) return true;
    this.cursor = next;
    this.#rank = 0;
    if (next >= 0) return true;
    this.#arena.reopenAll();
    if (!this.#hasOversized) this.postponed.clear();
    if (this.#arena.residentBytes < this.#residentBefore || this.#arena.usedBytes < this.#usedBefore)
      return true;
    this.#waste.accept();
    if (this.#isTrimming) {
      this.#hasOversized = false;
      this.postponed.clear();
    }
    return true;
  }

  /**
   * Whether a leaf should move to a smaller slot now. Moves are postponed until memory is tight, and also while too many
   * slots are free, because each frees another one.
   */
  trims({ handle, capacity, size }: Node): boolean {
    if (!isOversized(capacity, size)) return false;
    if (this.#pressure.isTight) {
      const { residentBytes, usedBytes } = this.#arena;
      if (residentBytes - usedBytes < newBytesMax + residentBytes * trimWasteFraction) return true;
      this.postponed.set(handle, capacity, capacity - slotBytes(size));
    }
    this.#hasOversized = true;
    return false;
  }

  get #shouldTrim(): boolean {
    return this.#hasOversized && this.#pressure.isTight;
  }

  /** Called instead of `step` while nodes must not move. A long pause ends the pass, because its pages take no new nodes. */
  skipStep(): void {
    if (++this.#skipped >= skippedStepsMax) this.stop();
  }

  /** Abandons the pass. */
  stop(): void {
    if (this.cursor < 0) return;
    this.#arena.reopenAll();
    this.#hasOversized ||= this.#isTrimming;
    this.cursor = -1;
    this.#rank = 0;
  }

  #begin(): boolean {
    this.#residentBefore = this.#arena.residentBytes;
    this.#usedBefore = this.#arena.usedBytes;
    this.#isTrimming = this.#shouldTrim;
    if (this.#isTrimming) this.#hasOversized = false;
    if (this.#arena.drainSparsest(this.#waste.sparseFraction, newBytesMax) || this.#isTrimming)
      this.cursor = 0;
    else this.#waste.accept();
    return this.cursor === 0;
  }

  readonly #moveTree: MoveNodes = (root, height, shape) =>
    root === 0 || this.#isCutOff ? root : this.#moveBelow(root, height, shape, 1);

  /** Moves a node and those below it, and returns its handle. `count` is the number of elements of a leaf. */
  #moveBelow(handle: number, level: number, shape: Shape, count: number): number {
    cursors[level] ??= new Node();
    const node = cursors[level]!;
    const mayTrim = this.#isTrimming && level === 0;
    if (mayTrim) this.#nodes.open(node, handle, shape);
    let moved = handle;
    if (mayTrim && this.trims(node)) moved = this.#move(handle, node.size);
    else if (this.#arena.isDraining(handle)) moved = this.#move(handle, this.#arena.capacityOf(handle));
    this.#bytesLeft -= mayTrim ? 4 * bytesPerVisit : bytesPerVisit;
    if (level === 0) {
      this.#passed += count;
      return moved;
    }
    this.#nodes.open(node, moved, innerShapes[shape.prefixBytes]);
    for (; node.slot < node.count && !this.#isCutOff; node.forward()) {
      const { child, below } = node;
      if (this.#passed + below <= this.#rank) this.#passed += below;
      else if (this.#bytesLeft > 0 || this.#passed <= this.#rank)
        node.setChild(this.#moveBelow(child, level - 1, shape, below), below);
      else {
        this.#isCutOff = true;
        this.#rank = this.#passed;
      }
    }
    return moved;
  }

  /** Moves the first `bytes` of a node with its header, since the revision there decides whether a later write must copy the node. */
  #move(handle: number, bytes: number): number {
    const arena = this.#arena;
    const moved = arena.allocate(bytes);
    if (moved === 0) return handle;
    const from = firstByte(handle);
    arena.bytes[handle >>> 17]!.copy(arena.bytes[moved >>> 17]!, firstByte(moved), from, from + bytes);
    this.postponed.delete(handle);
    arena.free(handle);
    this.moves++;
    this.#bytesLeft -= bytes;
    return moved;
  }
}

/** The node that the walk has open at each level. */
const cursors: Node[] = [];
