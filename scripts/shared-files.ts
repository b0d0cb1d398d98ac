import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { pureModules } from "../test/layers.ts";
import { endOfFile } from "./shared-process.ts";
import type { Outcome, TestLocation } from "./test-report.ts";

/**
 * Runs the quick test files of a folder and its subfolders in one process if they leave no state behind, because most of them
 * take less time than starting a process. node:test runs a generated file that imports them, and its events
 * are translated so that the report shows each test file as if it had run alone.
 */
export class SharedFiles implements Disposable {
  readonly #nameOf: (path: string) => string;
  readonly #folder = mkdtempSync(join(tmpdir(), "kvorum-tests-"));
  /** The names of the files that share a process. */
  readonly #sharing = new Set<string>();
  /** Maps the path of each generated file to the name of its folder and the files that it runs. */
  readonly #made = new Map<string, { folder: string; files: readonly string[] }>();

  /** `nameOf` returns the display name of a built file or of its source. */
  constructor(nameOf: (path: string) => string) {
    this.#nameOf = nameOf;
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true });
  }

  /**
   * Returns the files for node:test to run. A generated file takes the position of the first file that it
   * replaces.
   */
  join(files: readonly string[]): string[] {
    const together = new Map<string, string[]>();
    for (const file of files) {
      const key = sharedFolderOf(file, this.#nameOf(file)) ?? file;
      together.set(key, [...(together.get(key) ?? []), file]);
    }
    return [...together].map(([folder, group]) =>
      group.length === 1 ? group[0]! : this.#make(folder, group),
    );
  }

  #make(folder: string, files: readonly string[]): string {
    const path = join(this.#folder, `${folder.replaceAll("/", "-")}.test.js`);
    const runner = pathToFileURL(join(import.meta.dirname, "shared-process.js")).href;
    const lines = [`import { runTogether } from "${runner}";`, `await runTogether(${JSON.stringify(files)});`];
    writeFileSync(join(this.#folder, "package.json"), '{ "type": "module" }');
    writeFileSync(path, `${lines.join("\n")}\n`);
    for (const file of files) this.#sharing.add(this.#nameOf(file));
    this.#made.set(path, { folder, files });
    return path;
  }

  /** Returns the display name of a generated file, which is the folder whose tests it runs. */
  nameOf(path: string): string | undefined {
    return this.#made.get(path)?.folder;
  }

  /** Returns the test files that a result of `join` runs. */
  filesOf(path: string): readonly string[] {
    return this.#made.get(path)?.files ?? [path];
  }

  /**
   * Translates an event to what node:test would emit if its file had run alone. Returns undefined if it would
   * emit nothing.
   */
  alone<E extends TestLocation | Outcome>(event: E): E | undefined {
    if (event.nesting === 0 && event.name === endOfFile) return undefined;
    if (event.nesting === 0 && this.#sharing.has(this.#nameOf(event.name))) {
      const error = "details" in event ? event.details.error : undefined;
      const isOfFile =
        error !== undefined && !("failureType" in error && error.failureType === "subtestsFailed");
      return isOfFile ? { ...event, file: event.name } : undefined;
    }
    if (event.file === undefined || !this.#sharing.has(this.#nameOf(event.file))) return event;
    return { ...event, nesting: event.nesting - 1 };
  }
}

/**
 * Folders whose tests leave no state in their process: no signal handler, open server or changed setting. A
 * file belongs to the first one that contains it.
 */
const sharing = [
  "src/engine/commands",
  ...pureModules.map((module) => `src/${module}`),
  ...[
    "src/cli/shell",
    "src/client",
    "src/etcd",
    "src/log",
    "src/peers",
    "src/replica",
    "src/sentinel",
    "src/server",
  ],
  ...[
    "bench",
    "sim",
    "test/adapters",
    "test/client",
    "test/etcd",
    "test/museum",
    "test/paper",
    "test/replica",
  ],
  ...["test/scripts", "test/server"],
];

/** Returns the folder whose process runs a test file, or undefined if the file needs its own process. */
function sharedFolderOf(file: string, name: string): string | undefined {
  if (file.endsWith(".slow.test.js")) return undefined;
  // A module with top-level await cannot be required.
  if (/^const .* = \(?await /m.test(readFileSync(file, "utf8"))) return undefined;
  return sharing.find((folder) => name.startsWith(`${folder}/`));
}
