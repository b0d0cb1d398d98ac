import { basename, dirname, resolve } from "node:path";
import { assert } from "../../base/assert.ts";
import { KvorumError } from "../../base/errors.ts";
import type { Clock } from "../clock.ts";
import {
  type Disk,
  type DiskCall,
  type DiskDone,
  DiskError,
  type DiskFile,
  type DiskLock,
  isSystemEntry,
  type OpenOptions,
} from "./disk.ts";
import { SparseBuffer } from "./sparse-buffer.ts";

/** A directory, which maps names to files and subdirectories. */
type Entries = Map<string, Entries | SparseBuffer>;

/** A Disk that keeps its files in memory. They outlive the node that wrote them, but not this object. */
export class MemoryDisk implements Disk {
  readonly #clock: Clock;
  readonly #root: Entries = new Map();
  readonly #locked = new Set<Entries>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async list(directory: string): Promise<string[]> {
    return [...this.#directory(directory, "list", directory).keys()].filter((name) => !isSystemEntry(name));
  }

  async makeDirectory(path: string): Promise<void> {
    this.#directory(path, "makeDirectory", path);
  }

  async open(path: string, { mode }: OpenOptions): Promise<DiskFile> {
    const parent = this.#directory(dirname(path), "open", path);
    if (mode === "create") {
      if (parent.has(basename(path))) throw new DiskError("EEXIST", "open", path);
      parent.set(basename(path), new SparseBuffer());
    }
    return new MemoryFile(path, fileIn(parent, "open", path), mode !== "read", this.#clock);
  }

  async rename(from: string, to: string): Promise<void> {
    const source = this.#directory(dirname(from), "rename", from);
    const target = this.#directory(dirname(to), "rename", from);
    const file = fileIn(source, "rename", from);
    if (target.get(basename(to)) instanceof Map) throw new DiskError("EISDIR", "rename", from);
    source.delete(basename(from));
    target.set(basename(to), file);
  }

  async remove(path: string): Promise<void> {
    const parent = this.#directory(dirname(path), "remove", path);
    fileIn(parent, "remove", path);
    parent.delete(basename(path));
  }

  async syncDirectory(path: string): Promise<void> {
    this.#directory(path, "syncDirectory", path);
  }

  async freeBytes(directory: string): Promise<number> {
    this.#directory(directory, "freeBytes", directory);
    return Number.MAX_SAFE_INTEGER;
  }

  async lock(directory: string): Promise<DiskLock> {
    let entries: Entries;
    try {
      entries = this.#directory(directory, "lock", directory);
    } catch (error) {
      throw new KvorumError("ERR", `cannot lock ${directory}: ${(error as Error).message}`, { cause: error });
    }
    if (this.#locked.has(entries))
      throw new KvorumError(
        "ERR",
        `${directory} is in use by process ${process.pid} (remove nothing: stop that process first)`,
      );
    this.#locked.add(entries);
    return { release: async () => void this.#locked.delete(entries) };
  }

  /** Looks up a directory for `call` on `path`, which errors name. "makeDirectory" creates what is missing. */
  #directory(directory: string, call: DiskCall, path: string): Entries {
    const absolute = resolve(directory);
    if (dirname(absolute) === absolute) return this.#root;
    const parent = this.#directory(dirname(absolute), call, path);
    const name = basename(absolute);
    if (call === "makeDirectory" && !parent.has(name)) parent.set(name, new Map());
    const found = parent.get(name);
    if (found instanceof Map) return found;
    throw new DiskError(found === undefined ? "ENOENT" : "ENOTDIR", call, path);
  }
}

function fileIn(parent: Entries, call: DiskCall, path: string): SparseBuffer {
  const found = parent.get(basename(path));
  if (found instanceof SparseBuffer) return found;
  throw new DiskError(found === undefined ? "ENOENT" : "EISDIR", call, path);
}

class MemoryFile implements DiskFile {
  readonly path: string;
  readonly #contents: SparseBuffer;
  readonly #isWritable: boolean;
  readonly #clock: Clock;
  #isOpen = true;
  #isWriting = false;
  #isSyncing = false;

  constructor(path: string, contents: SparseBuffer, isWritable: boolean, clock: Clock) {
    this.path = path;
    this.#contents = contents;
    this.#isWritable = isWritable;
    this.#clock = clock;
  }

  async size(): Promise<number> {
    assert(this.#isOpen, "the file must be open to get its size");
    return this.#contents.length;
  }

  read(into: Buffer, at: number, length: number, position: number): Promise<number> {
    assert(this.#isOpen, "the file must be open for reading");
    const count = this.#contents.read(into.subarray(at, at + length), position);
    // Resolving in a later iteration keeps a loop of reads from blocking the event loop.
    return new Promise((done) => this.#clock.nextTurn(() => done(count)));
  }

  write(parts: readonly Buffer[], position: number, done: DiskDone): void {
    assert(this.#isOpen && this.#isWritable, "the file must be open for writing");
    assert(!this.#isWriting, "one write at a time");
    let at = position;
    for (const part of parts) {
      this.#contents.write(part, at);
      at += part.length;
    }
    this.#isWriting = true;
    this.#clock.nextTurn(() => {
      this.#isWriting = false;
      done(undefined);
    });
  }

  sync(done: DiskDone): void {
    assert(this.#isOpen, "the file must be open to sync");
    assert(!this.#isSyncing, "one sync at a time");
    this.#isSyncing = true;
    this.#clock.nextTurn(() => {
      this.#isSyncing = false;
      done(undefined);
    });
  }

  truncate(size: number): Promise<void> {
    assert(this.#isOpen && this.#isWritable, "the file must be open for writing to truncate");
    assert(!this.#isWriting, "no truncate during a write");
    this.#contents.resize(size);
    return Promise.resolve();
  }

  close(): Promise<void> {
    assert(this.#isOpen, "a file is closed once");
    assert(!this.#isWriting && !this.#isSyncing, "no close during a write or sync");
    this.#isOpen = false;
    return Promise.resolve();
  }
}
