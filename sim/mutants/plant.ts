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
import { pathToFileURL } from "node:url";
import { instrument } from "./instrument.ts";
import type { Patch } from "./mutant.ts";

const built = join(import.meta.dirname, "../..");
/** The simulator, and the generators of commands that it shares with tests. */
const simulatorFolders = ["src", "sim", "test/differential", "test/json", "test/support"];

/**
 * A temporary copy of the build with planted bugs, each inactive until `enableBug` selects it. One process can
 * therefore try all of them without loading and optimizing the code again. Disposal removes the copy.
 */
export class Planted {
  readonly folder: string;

  /** `folders` lists the folders of the build to copy, such as "src/raft" or "sim". */
  constructor(patches: readonly Patch[], folders: readonly string[] = simulatorFolders) {
    this.folder = mkdtempSync(join(tmpdir(), "kvorum-mutant-"));
    try {
      for (const folder of folders) copyCode(join(built, folder), join(this.folder, folder));
      writeFileSync(join(this.folder, "package.json"), '{"type":"module"}');
      symlinkSync(join(built, "../node_modules"), join(this.folder, "node_modules"));
      for (const [file, source] of plantedSources(patches))
        writeFileSync(join(this.folder, "src", file), source);
    } catch (error) {
      this[Symbol.dispose]();
      throw error;
    }
  }

  /** Imports a module of the copy, such as "src/raft/index.js". */
  load<Module>(file: string): Promise<Module> {
    return import(pathToFileURL(join(this.folder, file)).href);
  }

  /** The script of a worker thread that runs seeds on the copy. */
  get seedWorker(): string {
    return join(this.folder, "sim/run/seed-worker.js");
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true });
  }
}

/** Returns the new text of each built file that the patches change. */
export function plantedSources(patches: readonly Patch[]): [file: string, source: string][] {
  return [...new Set(patches.map(({ file }) => file))].map((file) => {
    const own = patches.filter((patch) => patch.file === file);
    return [file, instrument(readFileSync(join(built, "src", file), "utf8"), own)];
  });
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
