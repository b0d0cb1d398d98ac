import assert from "node:assert/strict";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Patch } from "./mutant.ts";

const built = join(import.meta.dirname, "../..");
/** The simulator, and the generators of commands that it shares with tests. */
const simulatorFolders = ["src", "sim", "test/differential", "test/json", "test/support"];

/**
 * A temporary copy of the build with one bug planted, so that production code needs no switch for it. Without
 * a patch, the copy equals the original. Disposal removes the folder.
 */
export class Planted {
  readonly folder: string;

  /** `rooms` lists the folders of the build to copy, such as "src/raft" or "sim". */
  constructor(patch: Patch | undefined, rooms: readonly string[] = simulatorFolders) {
    this.folder = mkdtempSync(join(tmpdir(), "kvorum-mutant-"));
    try {
      for (const room of rooms) copyCode(join(built, room), join(this.folder, room));
      writeFileSync(join(this.folder, "package.json"), '{"type":"module"}');
      symlinkSync(join(built, "../node_modules"), join(this.folder, "node_modules"));
      if (patch !== undefined) writeFileSync(this.pathOf(patch.file), this.patched(patch));
    } catch (error) {
      this[Symbol.dispose]();
      throw error;
    }
  }

  /** Returns the path in the copy of a built source file such as "raft/raft.js". */
  pathOf(file: string): string {
    return join(this.folder, "src", file);
  }

  /** Returns the text of the patch's file with the bug applied. */
  patched(patch: Patch): string {
    const { file, also } = patch;
    let source = readFileSync(this.pathOf(file), "utf8");
    for (const { right, wrong } of also === undefined ? [patch] : [patch, also]) {
      assert.equal(source.split(right).length - 1, 1, `the bug finds its place in ${file} once: ${right}`);
      source = source.replace(right, () => wrong);
    }
    return source;
  }

  /** The script of a worker thread that runs seeds on the copy. */
  get seedWorker(): string {
    return join(this.folder, "sim/run/seed-worker.js");
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true });
  }
}

/**
 * Copies the code in a folder recursively. `cpSync` truncates each new file, which makes ext4 write it to disk
 * immediately, and removing the copy then takes seconds.
 */
function copyCode(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) copyCode(source, target);
    else if (isCode(source)) writeFileSync(target, readFileSync(source));
  }
}

function isCode(path: string): boolean {
  return !/\.(?:d\.ts|map|test\.js)$/.test(path);
}
