import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { pureModules } from "../test/layers.ts";
import type { Outcome, TestLocation } from "./test-report.ts";

/**
 * Runs the quick test files of a folder in one process if they leave no state behind, because most of them
 * take less time than starting a process. node:test runs a generated file that imports them, and its events
 * are translated so that the report shows each test file as if it had run alone.
 */
export class SharedFiles implements Disposable {
  readonly #nameOf: (path: string) => string;
  readonly #folder = mkdtempSync(join(tmpdir(), "kvorum-tests-"));
  /** The names of the files that share a process. */
  readonly #sharing = new Set<string>();
  /** Maps the path of each generated file to the name of its folder. */
  readonly #made = new Map<string, string>();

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
      const folder = dirname(this.#nameOf(file));
      const key = mayShare(file, folder) ? folder : file;
      together.set(key, [...(together.get(key) ?? []), file]);
    }
    return [...together].map(([folder, group]) =>
      group.length === 1 ? group[0]! : this.#make(folder, group),
    );
  }

  #make(folder: string, files: readonly string[]): string {
    const path = join(this.#folder, `${folder.replaceAll("/", "-")}.test.js`);
    const runner = pathToFileURL(join(import.meta.dirname, "shared-process.js")).href;
    const lines = [`import { runTogether } from "${runner}";`, `runTogether(${JSON.stringify(files)});`];
    writeFileSync(path, `${lines.join("\n")}\n`);
    for (const file of files) this.#sharing.add(this.#nameOf(file));
    this.#made.set(path, folder);
    return path;
  }

  /** Returns the display name of a generated file, which is the folder whose tests it runs. */
  nameOf(path: string): string | undefined {
    return this.#made.get(path);
  }

  /**
   * Translates an event to what node:test would emit if its file had run alone. Returns undefined if it would
   * emit nothing.
   */
  alone<E extends TestLocation | Outcome>(event: E): E | undefined {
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
 * Folders whose tests leave no state in their process: no signal handler, server or changed setting. Other
 * tests that start servers run in their own process, so that one that hangs does not block the others.
 */
const sharing = [
  ...pureModules.map((module) => `src/${module}`),
  ...["src/cli/shell", "src/client/operations", "src/log", "src/peers", "src/replica", "src/server/commands"],
  ...["bench", "sim", "test/adapters", "test/client", "test/museum", "test/paper"],
];

function mayShare(file: string, folder: string): boolean {
  if (file.endsWith(".slow.test.js") || !sharing.some((one) => `${folder}/`.startsWith(`${one}/`)))
    return false;
  // A test that uses `await import` first changes global state that other tests depend on, such as the
  // command table.
  return !/^const .* = await import\(/m.test(readFileSync(file, "utf8"));
}
