import { assert } from "../../src/base/assert.ts";
import { KvorumError } from "../../src/base/errors.ts";
import { systemClock } from "../../src/platform/clock.ts";
import {
  type Disk,
  type DiskCall,
  DiskError,
  type DiskFile,
  type DiskLock,
  isSystemEntry,
  type OpenOptions,
} from "../../src/platform/disk/disk.ts";
import { Prng } from "../prng.ts";
import { type CallHook, Calls, type DiskFault, type Turns } from "./calls.ts";
import type { CrashKind, CrashOptions } from "./crash.ts";
import { SimFile } from "./disk-file.ts";
import { FileState } from "./file-state.ts";
import { Folder, type NameChange, type Node, namesOf } from "./names.ts";
import { Volume } from "./volume.ts";

export interface SimDiskOptions {
  /** The seed that decides what survives a crash. Defaults to 1. */
  readonly seed?: number;
  /**
   * Schedules the completion of calls. By default they complete in a microtask, and delays take real time.
   */
  readonly turns?: Turns;
}

/**
 * An in-memory disk, as seen by one process. It preserves exactly what the Disk contract promises, and fails
 * on demand. The same seed and the same calls give the same result.
 *
 *     const disk = new SimDisk({ seed });
 *     disk.onCall = (number) => { if (number === 17) after = disk.crash("torn"); };
 *     …run something on `disk`, then recover from `after`
 *
 * A process and its disk object die together: `crash` disables this object and returns the disk that the next
 * process finds. A dead disk never calls its callbacks or settles its promises, since no code of a dead
 * process runs, so a test that awaits such code must also wait for the crash. `afterCrash` returns the same
 * result but keeps this object alive, so that every kind of crash can be tried at one point of one run.
 */
export class SimDisk implements Disk {
  readonly #volume: Volume;
  readonly #calls: Calls;
  readonly #turns: Turns;
  readonly #random: Prng;
  readonly #locked = new Set<Folder>();
  /** The disks of all live processes that use the volume, including this one. */
  #users = new Set<SimDisk>([this]);

  constructor(options: SimDiskOptions = {}, volume: Volume = new Volume()) {
    this.#turns = options.turns ?? microtasks;
    this.#random = new Prng(options.seed ?? 1);
    this.#calls = new Calls(this.#turns);
    this.#volume = volume;
  }

  /** Creates a disk that durably contains these files and their parent directories. */
  static fromFiles(files: ReadonlyMap<string, Uint8Array>, options: SimDiskOptions = {}): SimDisk {
    const disk = new SimDisk(options);
    for (const [path, bytes] of files) {
      disk.#makeDirectory(namesOf(path).slice(0, -1).join("/"));
      disk.put(path, bytes);
    }
    disk.#volume.syncWay("");
    return disk;
  }

  /**
   * Returns the visible contents of each file, by absolute path such as "/data/wal/…". Empty directories are
   * omitted.
   */
  snapshotFiles(): Map<string, Buffer> {
    const files = new Map<string, Buffer>();
    for (const [path, file] of this.#volume.names.files()) files.set(path, file.current.toBuffer());
    return files;
  }

  /** Returns a cheap copy of the disk, including unsynced changes but not calls in flight. */
  fork(turns: Turns = this.#turns): SimDisk {
    return new SimDisk({ seed: this.#random.uint32(), turns }, this.#volume.copy());
  }

  /** Returns the same volume as another process sees it. It has its own calls, faults and locks, and `crash` kills both. */
  share(turns: Turns): SimDisk {
    const disk = new SimDisk({ seed: this.#random.uint32(), turns }, this.#volume);
    disk.#users = this.#users.add(disk);
    return disk;
  }

  /** Ends the process of a shared disk. Its calls in flight have no effect, and its locks are released. */
  detach(): void {
    this.#calls.kill();
    this.#users.delete(this);
  }

  /** Returns the visible contents of a file without a call; undefined if it does not exist. */
  peek(path: string): Buffer | undefined {
    const node = this.#volume.names.at(path);
    return node instanceof FileState ? node.current.toBuffer() : undefined;
  }

  /** Simulates a crash of the process and returns the disk that the next process finds. */
  crash(kind: CrashKind, options: CrashOptions = {}): SimDisk {
    const next = this.afterCrash(kind, options);
    for (const user of this.#users) user.#calls.kill();
    return next;
  }

  /** Returns what `crash` would return, without disabling this disk. */
  afterCrash(kind: CrashKind, { seed, tornAt }: CrashOptions = {}): SimDisk {
    const random = new Prng(seed ?? this.#random.uint32());
    const inFlight = [...this.#users].flatMap((user) => user.#calls.inFlight);
    const volume = this.#volume.afterCrash({ kind, random, tornAt }, inFlight);
    return this.#next(volume, random.uint32());
  }

  #next(volume: Volume, seed: number): SimDisk {
    return new SimDisk({ seed, turns: this.#turns }, volume);
  }

  // Faults.

  /**
   * A hook that is called when each call starts. The call is already in flight, so a crash inside the hook
   * may leave it complete, partial or without effect.
   */
  set onCall(hook: CallHook | undefined) {
    this.#calls.onCall = hook;
  }

  /** The number of calls so far. */
  get calls(): number {
    return this.#calls.count;
  }

  inject(fault: DiskFault): void {
    this.#calls.inject(fault);
  }

  /** The capacity in bytes, unlimited by default. It persists across crashes. */
  set capacityBytes(bytes: number) {
    this.#volume.capacityBytes = bytes;
  }

  /** Whether overwriting also needs free space, as on btrfs and ZFS. It persists across crashes. */
  set copiesOnWrite(copiesOnWrite: boolean) {
    this.#volume.copiesOnWrite = copiesOnWrite;
  }

  /** Whether creating files fails regardless of free space. It persists across crashes. */
  set isOutOfInodes(isOutOfInodes: boolean) {
    this.#volume.isOutOfInodes = isOutOfInodes;
  }

  /** The total size of all files. */
  get usedBytes(): number {
    return this.#volume.usedBytes;
  }

  /** Whether every change fails with EROFS. A crash resets it. */
  set isReadOnly(isReadOnly: boolean) {
    this.#volume.isReadOnly = isReadOnly;
  }

  /** Flips a bit of a file, in both its durable and its visible contents. Bit 9 is bit 1 of byte 1. */
  flipBit(path: string, bit: number): void {
    const file = this.#volume.file(path, "open");
    assert(bit < file.current.size * 8, "the bit is in the file");
    file.flipBit(bit);
  }

  /** Creates or replaces a file from outside the process. */
  put(path: string, bytes: Uint8Array): void {
    const file = new FileState();
    file.change({ position: 0, bytes: Buffer.from(bytes), isDurable: true });
    this.#volume.change({ node: file, to: this.#volume.place(path, "open"), waitsFor: new Set() });
  }

  // The Disk interface.

  list(directory: string): Promise<string[]> {
    return this.#promise("list", directory, () =>
      this.#volume.names.list(this.#volume.folder(directory, "list")).filter((name) => !isSystemEntry(name)),
    );
  }

  makeDirectory(path: string): Promise<void> {
    return this.#calls.promise({
      call: "makeDirectory",
      path,
      land: () => this.#makeDirectory(path),
      names: () => this.#missingDirectories(path),
    });
  }

  #makeDirectory(path: string): void {
    for (const change of this.#missingDirectories(path)) this.#volume.change(change);
    this.#volume.syncWay(path);
  }

  #missingDirectories(path: string): NameChange[] {
    const changes: NameChange[] = [];
    let node: Node = this.#volume.names.root;
    for (const name of namesOf(path)) {
      const folder: Node = node;
      if (!(folder instanceof Folder)) throw new DiskError("ENOTDIR", "makeDirectory", path);
      node = this.#volume.names.in(folder, name) ?? new Folder();
      if (this.#volume.names.placeOf(node) !== undefined) continue;
      this.#volume.refuseWhenReadOnly("makeDirectory", path);
      this.#volume.refuseWithoutRoom("makeDirectory", path, true);
      changes.push(this.#volume.planned(node, { folder, name }));
    }
    if (!(node instanceof Folder)) throw new DiskError("ENOTDIR", "makeDirectory", path);
    return changes;
  }

  open(path: string, options: OpenOptions): Promise<DiskFile> {
    if (options.mode === "create") return this.#create(path, options);
    return this.#promise("open", path, () => {
      const state = this.#volume.file(path, "open");
      if (options.mode !== "read") this.#volume.refuseWhenReadOnly("open", path);
      return this.#fileOf(path, options, state);
    });
  }

  #create(path: string, options: OpenOptions): Promise<DiskFile> {
    const state = new FileState();
    const names = () => {
      const place = this.#volume.place(path, "open");
      if (this.#volume.names.in(place.folder, place.name)) throw new DiskError("EEXIST", "open", path);
      this.#volume.refuseWhenReadOnly("open", path);
      this.#volume.refuseWithoutRoom("open", path, true);
      return [this.#volume.planned(state, place)];
    };
    const land = () => {
      for (const change of names()) this.#volume.change(change);
      return this.#fileOf(path, options, state);
    };
    return this.#calls.promise<DiskFile>({ call: "open", path, land, names });
  }

  #fileOf(path: string, options: OpenOptions, state: FileState): DiskFile {
    return new SimFile(path, options, state, this.#volume, this.#calls);
  }

  rename(from: string, to: string): Promise<void> {
    return this.#changeNames("rename", from, () => {
      const file = this.#volume.file(from, "rename");
      const place = this.#volume.place(to, "rename");
      const there = this.#volume.names.in(place.folder, place.name);
      if (there instanceof Folder) throw new DiskError("EISDIR", "rename", from);
      this.#volume.refuseWithoutRoom("rename", from, false);
      return this.#volume.planned(file, place);
    });
  }

  remove(path: string): Promise<void> {
    return this.#changeNames("remove", path, () =>
      this.#volume.planned(this.#volume.file(path, "remove"), undefined),
    );
  }

  #changeNames(call: DiskCall, path: string, plan: () => NameChange): Promise<void> {
    const names = () => {
      const change = plan();
      this.#volume.refuseWhenReadOnly(call, path);
      return [change];
    };
    const land = () => {
      for (const change of names()) this.#volume.change(change);
    };
    return this.#calls.promise({ call, path, land, names });
  }

  syncDirectory(path: string): Promise<void> {
    const node = this.#volume.names.at(path);
    const changes = node instanceof Folder ? this.#volume.unsynced(node) : [];
    const land = () => {
      this.#volume.synced(this.#volume.folder(path, "syncDirectory"), changes);
    };
    const fail = () => {
      for (const change of changes) change.isForgotten = true;
    };
    return this.#calls.promise({ call: "syncDirectory", path, land, fail });
  }

  freeBytes(directory: string): Promise<number> {
    return this.#promise("freeBytes", directory, () => {
      this.#volume.folder(directory, "freeBytes");
      return this.#volume.freeBytes;
    });
  }

  async lock(directory: string): Promise<DiskLock> {
    const folder = await this.#promise("lock", directory, () => this.#volume.folder(directory, "lock")).catch(
      (error: DiskError) => {
        throw new KvorumError("ERR", `cannot lock ${directory}: ${error.code}`, { cause: error });
      },
    );
    if ([...this.#users].some((user) => user.#locked.has(folder))) {
      const reason = `${directory} is in use by process 1 (remove nothing: stop that process first)`;
      throw new KvorumError("ERR", reason);
    }
    this.#locked.add(folder);
    return { release: async () => void this.#locked.delete(folder) };
  }

  #promise<T>(call: DiskCall, path: string, land: () => T): Promise<T> {
    return this.#calls.promise({ call, path, land });
  }
}

export const microtasks: Turns = {
  nextTurn: (task) => queueMicrotask(task),
  after: (delayMs, task) => systemClock.after(delayMs, task),
};
