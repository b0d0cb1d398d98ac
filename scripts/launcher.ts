import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { Script } from "node:vm";
import { codeCachePath } from "./code-cache.ts";

/**
 * Runs the bundled `kvorum` program, with its precompiled bytecode if that was built for this version of
 * Node.js. `bundle.ts` builds this file to dist/cli/main.js.
 */

/** The file name of the bundle, which contains a hash of its contents. It is substituted by the build. */
declare const BUNDLE_NAME: string;

// Commander imports "node:process", and that import reads every enumerable property of `process`. Accessing `stdin`
// makes a pipe non-blocking, so a shell that shares the pipe would fail with EAGAIN.
Object.defineProperty(process, "stdin", { enumerable: false });

const filename = join(import.meta.dirname, BUNDLE_NAME);
const cache = codeCachePath(filename);
const program = new Script(readFileSync(filename, "latin1"), {
  filename,
  ...(existsSync(cache) ? { cachedData: readFileSync(cache) } : {}),
}).runInThisContext();
program(createRequire(filename), import.meta.dirname);
