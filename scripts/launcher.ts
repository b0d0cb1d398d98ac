import { type ChunkFunction, type ChunkPlace, type RangeReader, runChunks } from "./chunk-loader.ts";
import { codeCachePath, codeCacheReader } from "./code-cache.ts";

/**
 * Runs the bundled `kvorum` program, with its precompiled bytecode if that was built for this version of
 * Node.js. `bundle.ts` builds this file to dist/cli/main.js.
 */

/** The file name of the bundle, which contains a hash of its contents. It is substituted by the build. */
declare const BUNDLE_NAME: string;
/** Where each chunk is in the bundle, by import specifier. It is substituted by the build. */
declare const CHUNK_PLACES: Readonly<Record<string, ChunkPlace>>;

// An import statement would evaluate the lazy getters of a built-in module, which load further modules.
const { existsSync, openSync, readSync } = process.getBuiltinModule("node:fs");
const { createRequire } = process.getBuiltinModule("node:module");
const { join } = process.getBuiltinModule("node:path");
const { Script } = process.getBuiltinModule("node:vm");

const filename = join(import.meta.dirname, BUNDLE_NAME);
const readSource = open(filename);
const cache = codeCachePath(filename);
const readCache = existsSync(cache) && codeCacheReader(open(cache), Object.keys(CHUNK_PLACES).length);
const require = createRequire(filename);
runChunks(
  "./main.js",
  compile,
  (name) => process.getBuiltinModule(name) ?? require(name),
  import.meta.dirname,
);

function compile(name: string): ChunkFunction {
  const { index, start, end, lineOffset } = CHUNK_PLACES[name]!;
  return new Script(readSource(start, end).toString("latin1"), {
    filename,
    lineOffset,
    ...(readCache && { cachedData: readCache(index) }),
  }).runInThisContext();
}

/** Opens a file for the lifetime of the process, which can thus load a chunk after an upgrade has deleted the file. */
function open(path: string): RangeReader {
  const descriptor = openSync(path, "r");
  return (start, end) => {
    const bytes = Buffer.allocUnsafe(end - start);
    if (readSync(descriptor, bytes, 0, bytes.length, start) < bytes.length)
      throw new Error(`${path} is truncated: install kvorum again`);
    return bytes;
  };
}
