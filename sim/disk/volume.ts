import { assert } from "../../src/base/assert.ts";
import { type DiskCall, DiskError } from "../../src/platform/disk/disk.ts";
import type { Flight } from "./calls.ts";
import { type Crash, survival, tornBytes } from "./crash.ts";
import { FileState } from "./file-state.ts";
import { Folder, type NameChange, Names, type Node, namesOf, type Place } from "./names.ts";

/**
 * A file system: directory entries, files, and which parts of both are durable. Unsynced directory changes
 * are kept in order. Each becomes durable once the directories that it affects are synced and all earlier
 * changes are durable.
 */
export class Volume {
  /** The capacity in bytes. Files count with their current sizes. */
  capacityBytes: number = Number.POSITIVE_INFINITY;
  /** Whether overwrites and new directory entries need free space, as on btrfs and ZFS. */
  copiesOnWrite = false;
  /** Refuses new files and directories with ENOSPC, however many bytes are free. */
  isOutOfInodes = false;
  /** Refuses every change with EROFS. */
  isReadOnly = false;
  readonly names: Names;
  readonly #durable: Names;
  #changes: NameChange[] = [];

  /** If only `names` is given, all of it is durable. */
  constructor(names: Names = new Names(), durable: Names = names.copy()) {
    this.names = names;
    this.#durable = durable;
  }

  get freeBytes(): number {
    if (this.capacityBytes === Number.POSITIVE_INFINITY) return Number.MAX_SAFE_INTEGER;
    return Math.max(0, this.capacityBytes - this.usedBytes);
  }

  get usedBytes(): number {
    let used = 0;
    for (const [, file] of this.names.files()) used += file.current.size;
    return used;
  }

  // Paths.

  file(path: string, call: DiskCall): FileState {
    const node = this.names.at(path);
    if (node === undefined) throw new DiskError("ENOENT", call, path);
    if (node instanceof Folder) throw new DiskError("EISDIR", call, path);
    return node;
  }

  folder(path: string, call: DiskCall): Folder {
    const node = this.names.at(path);
    if (node === undefined) throw new DiskError("ENOENT", call, path);
    if (!(node instanceof Folder)) throw new DiskError("ENOTDIR", call, path);
    return node;
  }

  /** Returns the directory entry that a file with this path has or would have. */
  place(path: string, call: DiskCall): Place {
    const names = namesOf(path);
    const name = names.pop();
    if (name === undefined) throw new DiskError("EISDIR", call, path);
    const folder = this.names.at(names.join("/"));
    if (folder === undefined) throw new DiskError("ENOENT", call, path);
    if (!(folder instanceof Folder)) throw new DiskError("ENOTDIR", call, path);
    return { folder, name };
  }

  refuseWhenReadOnly(call: DiskCall, path: string): void {
    if (this.isReadOnly) throw new DiskError("EROFS", call, path);
  }

  /** Throws ENOSPC if there is no space for a new directory entry or a new file. */
  refuseWithoutRoom(call: DiskCall, path: string, isNewFile: boolean): void {
    const isFull = this.copiesOnWrite && this.freeBytes < nameBytes;
    if (isFull || (isNewFile && this.isOutOfInodes)) throw new DiskError("ENOSPC", call, path);
  }

  // Directory changes.

  /** Builds a directory change without applying it. */
  planned(node: Node, to: Place | undefined): NameChange {
    const from = this.names.placeOf(node);
    const folders = [from?.folder, to?.folder].filter((folder) => folder !== undefined);
    return { node, to, waitsFor: new Set(folders) };
  }

  change(change: NameChange): void {
    this.names.place(change.node, change.to);
    this.#changes.push(change);
  }

  /** Returns the changes that a sync of this directory starting now will make durable. */
  unsynced(folder: Folder): NameChange[] {
    return this.#changes.filter(({ waitsFor, isForgotten }) => waitsFor.has(folder) && isForgotten !== true);
  }

  synced(folder: Folder, changes: readonly NameChange[]): void {
    for (const { waitsFor } of changes) waitsFor.delete(folder);
    this.#settle();
  }

  /** Makes every directory on this path durable. */
  syncWay(path: string): void {
    let node: Node | undefined = this.names.root;
    for (const name of namesOf(path)) {
      node = this.names.in(node as Folder, name);
      for (const change of this.#changes) if (change.node === node) change.waitsFor.clear();
    }
    this.#settle();
  }

  #settle(): void {
    let settled = 0;
    for (; this.#changes[settled]?.waitsFor.size === 0; settled++) {
      const { node, to } = this.#changes[settled]!;
      this.#durable.place(node, to);
    }
    if (settled > 0) this.#changes.splice(0, settled);
  }

  // Copies.

  /** Returns an independent copy, including the changes that are not durable. */
  copy(): Volume {
    return this.#copy(twins((file) => file.copy()));
  }

  #copy(twinOf: TwinOf): Volume {
    const copy = new Volume(this.names.copy(twinOf), this.#durable.copy(twinOf));
    copy.capacityBytes = this.capacityBytes;
    copy.copiesOnWrite = this.copiesOnWrite;
    copy.isOutOfInodes = this.isOutOfInodes;
    copy.isReadOnly = this.isReadOnly;
    copy.#changes = this.#changes.map((change) => twinChange(change, twinOf));
    return copy;
  }

  /** Returns what the next process finds if this one dies with these calls in flight. */
  afterCrash(crash: Crash, flights: readonly Flight[]): Volume {
    const found =
      crash.kind === "process" ? this.#afterKill(crash, flights) : this.#afterStop(crash, flights);
    found.capacityBytes = this.capacityBytes;
    found.copiesOnWrite = this.copiesOnWrite;
    found.isOutOfInodes = this.isOutOfInodes;
    found.isReadOnly = false;
    return found;
  }

  #afterKill(crash: Crash, flights: readonly Flight[]): Volume {
    const twinOf = twins((file) => file.copy());
    const found = this.#copy(twinOf);
    for (const flight of flights) {
      for (const change of namesInFlight(flight)) {
        if (crash.random.chance(0.5)) found.change(twinChange(change, twinOf));
      }
      if (flight.write === undefined) continue;
      const { file, change } = flight.write;
      const { position, bytes } = change;
      if (bytes !== undefined) {
        const count = tornBytes(crash, bytes.length);
        if (count > 0) twinOf(file).change({ position, bytes: bytes.subarray(0, count) });
      } else if (crash.random.chance(0.5)) twinOf(file).change({ position, bytes });
    }
    return found;
  }

  #afterStop(crash: Crash, flights: readonly Flight[]): Volume {
    const names = this.#durable.copy();
    const survives = survival(crash);
    for (const { node, to, waitsFor } of [...this.#changes, ...flights.flatMap(namesInFlight)]) {
      if (waitsFor.size === 0 || survives()) names.place(node, to);
    }
    const twinOf = twins((file) => file.afterCrash(crash, changesInFlight(file, flights)));
    return new Volume(names.copy(twinOf));
  }
}

/** The free space that a copy-on-write volume needs for a directory change. */
const nameBytes = 4_096;

type TwinOf = <T extends Node>(node: T) => T;

/** Returns a memoized function that maps each node to its copy. */
function twins(fileTwin: (file: FileState) => FileState): TwinOf {
  const known = new Map<Node, Node>();
  return <T extends Node>(node: T): T => {
    let twin = known.get(node);
    if (twin === undefined) {
      twin = node instanceof FileState ? fileTwin(node) : new Folder();
      known.set(node, twin);
    }
    return twin as T;
  };
}

function twinChange({ node, to, waitsFor, isForgotten }: NameChange, twinOf: TwinOf): NameChange {
  return {
    node: twinOf(node),
    to: to && { folder: twinOf(to.folder), name: to.name },
    waitsFor: new Set([...waitsFor].map(twinOf)),
    isForgotten: isForgotten ?? false,
  };
}

function changesInFlight(file: FileState, flights: readonly Flight[]) {
  return flights.flatMap(({ write }) => (write?.file === file ? [write.change] : []));
}

/** Returns the directory changes that a call in flight would make, or none if it would fail. */
function namesInFlight(flight: Flight): NameChange[] {
  try {
    return flight.names?.() ?? [];
  } catch (error) {
    assert(error instanceof DiskError, "a call is refused with DiskError");
    return [];
  }
}
