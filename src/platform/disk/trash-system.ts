import {
  type FileHandle,
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  rename,
  rm,
  statfs,
  truncate,
} from "node:fs/promises";
import { dirname, join } from "node:path";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../clock.ts";
import { trashPrefix } from "./disk.ts";
import { noTrash, type Trash } from "./trash.ts";
import { unlinkUnshared } from "./unlink-unshared.ts";
import { volumeSpace } from "./volume-space.ts";

/** The type that statfs reports for ext4. Other file systems may have readers that the kernel does not know. */
const ext4 = 0xef53;

/** See `Disk.openTrash`. */
export async function openTrash(directory: string, clock: Clock): Promise<Trash> {
  for (const name of await readdir(directory).catch(() => []))
    if (name.startsWith(trashPrefix)) await removeFolder(join(directory, name));
  const volume = await statfs(directory).catch(ignore);
  return process.platform === "linux" && volume?.type === ext4 ? new SystemTrash(directory, clock) : noTrash;
}

/**
 * Moves each file to a folder of its own, and then unlinks and truncates one file at a time. A file that another
 * program may be reading is only unlinked, and so is any file after an error.
 */
class SystemTrash implements Trash {
  readonly #directory: string;
  readonly #clock: Clock;
  /** The folders whose files are still to be freed gradually. */
  readonly #paced = new Set<string>();
  #queue: Promise<void> = Promise.resolve();
  #isLowOnSpace = false;
  #isClosed = false;

  constructor(directory: string, clock: Clock) {
    this.#directory = directory;
    this.#clock = clock;
  }

  /** Truncating a file to its own size sets its ctime and mtime to the same value. */
  async renamed(path: string): Promise<void> {
    const stats = await lstat(path).catch(ignore);
    if (stats?.isFile() && stats.size >= limits.trashFileBytesMin)
      await truncate(path, stats.size).catch(ignore);
  }

  async move(from: string, to: string, moveFile: () => Promise<void>): Promise<void> {
    const stats = await lstat(from, { bigint: true }).catch(ignore);
    await moveFile();
    if (stats !== undefined && stats.ctimeNs === stats.mtimeNs) await this.renamed(to);
  }

  async discard(path: string, remove: () => Promise<void>): Promise<void> {
    const folder = await this.#createFolderFor(path).catch(ignore);
    if (folder === undefined) return remove();
    await mkdir(dirname(fileIn(folder)))
      .then(() => rename(path, fileIn(folder)))
      .catch(ignore);
    try {
      await remove();
      if (this.#isPacing) this.#paced.add(folder);
    } finally {
      if (this.#paced.has(folder)) this.#queue = this.#queue.then(() => this.#free(folder));
      else await removeFolder(folder);
    }
  }

  flush(): Promise<void> {
    this.#paced.clear();
    return this.#queue;
  }

  setLowOnSpace(isLow: boolean): void {
    this.#isLowOnSpace = isLow;
    if (isLow) void this.flush();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.flush();
  }

  get #isPacing(): boolean {
    return !this.#isLowOnSpace && !this.#isClosed;
  }

  /** Resolves with undefined if the file must be freed at once. */
  async #createFolderFor(path: string): Promise<string | undefined> {
    if (!this.#isPacing) return undefined;
    const { size, ctimeNs, mtimeNs } = await lstat(path, { bigint: true });
    // A different ctime can mean that the file had a hard link, whose readers `unlinkUnshared` cannot detect.
    if (size < limits.trashFileBytesMin || ctimeNs !== mtimeNs || !(await this.#hasSpace())) return undefined;
    return mkdtemp(join(this.#directory, trashPrefix));
  }

  async #hasSpace(): Promise<boolean> {
    return (await volumeSpace(this.#directory)).freeBytes >= limits.trashFreeBytesMin;
  }

  async #free(folder: string): Promise<void> {
    const file = this.#paced.has(folder) ? await unlinkUnshared(fileIn(folder)).catch(ignore) : undefined;
    await removeFolder(folder);
    if (file !== undefined) await this.#shrink(file, folder).catch(ignore);
    await file?.close().catch(ignore);
    this.#paced.delete(folder);
  }

  /** The size follows the clock, so that a busy node still frees space faster than it uses it. */
  async #shrink(file: FileHandle, folder: string): Promise<void> {
    const { trashStepBytes, trashStepMs } = limits;
    const steps = Math.ceil((await file.stat()).size / trashStepBytes);
    const startMs = this.#clock.monotonicMs();
    for (let done = 0; done < steps && this.#paced.has(folder) && (await this.#hasSpace());) {
      done = Math.max(done + 1, Math.floor((this.#clock.monotonicMs() - startMs) / trashStepMs));
      await file.truncate(Math.max(0, steps - done) * trashStepBytes);
      await new Promise<void>((resolve) => this.#clock.after(trashStepMs, resolve, true));
    }
  }
}

function fileIn(folder: string): string {
  return join(folder, "removed", "file");
}

/** If this fails, the next start removes the folder. */
function removeFolder(folder: string): Promise<void> {
  return rm(folder, { recursive: true, force: true }).catch(ignore);
}

function ignore(): undefined {
  return undefined;
}
