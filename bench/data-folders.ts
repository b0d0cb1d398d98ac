import { mkdirSync, mkdtempSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import "../test/support/managed-process.ts";
import { format } from "./format.ts";

/**
 * The most disk space that a row may need, for all its servers, including logs that are not yet compacted.
 */
const roomBytes = { full: 8 * 1024 ** 3, quick: 1024 ** 3 } as const;

/** Linux magic numbers of the memory-backed file systems tmpfs and ramfs. */
const inMemoryTypes: readonly number[] = [0x01021994, 0x858458f6];

/** The root folders that currently exist. */
const present = new Set<string>();

// Runs after the handler that kills the servers, which the import of managed-process.ts registers. They may
// still be exiting, so removal is retried.
process.once("exit", () => {
  for (const root of present) remove(root);
});

/** Creates the servers' data folders on one file system, and removes them all on disposal. */
export class DataFolders implements Disposable {
  #root: string | undefined;
  #count = 0;

  make(): string {
    if (this.#root === undefined) {
      this.#root = mkdtempSync(join(tmpdir(), "kvorum-bench-"));
      present.add(this.#root);
    }
    const folder = join(this.#root, String(++this.#count));
    mkdirSync(folder);
    return folder;
  }

  [Symbol.dispose](): void {
    if (this.#root === undefined) return;
    remove(this.#root);
    present.delete(this.#root);
    this.#root = undefined;
  }
}

function remove(root: string): void {
  rmSync(root, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
}

export interface FileSystem {
  readonly type: number;
  readonly freeBytes: number;
}

/** Returns why rows that write to disk cannot run here, or undefined if they can. */
export function whyNoData(
  isQuick: boolean,
  fileSystem: FileSystem = fileSystemOf(tmpdir()),
): string | undefined {
  const { type, freeBytes } = fileSystem;
  const elsewhere = "set TMPDIR to another folder, or omit the rows that write to disk";
  if (inMemoryTypes.includes(type)) return `${tmpdir()} is in memory, not on a disk: ${elsewhere}`;
  const needed = isQuick ? roomBytes.quick : roomBytes.full;
  if (freeBytes >= needed) return undefined;
  const [free, wanted] = [freeBytes, needed].map((bytes) => format.count(bytes));
  return `${tmpdir()} has ${free} bytes free, and up to ${wanted} are needed: ${elsewhere}`;
}

function fileSystemOf(folder: string): FileSystem {
  const { type, bavail, frsize } = statfsSync(folder);
  return { type, freeBytes: bavail * frsize };
}
