import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import { bundle, output, replaceFolder, toAscii } from "./bundling.ts";
import { codeCachePath } from "./code-cache.ts";
import { linkChunks } from "./link-chunks.ts";

/**
 * Bundles the hundreds of modules of the `kvorum` program into one script in dist/cli, and compiles it to V8
 * bytecode. Loading and compiling modules would otherwise take most of a node's startup time. Modules behind
 * `import()` are still evaluated on first use. Packages are not bundled.
 *
 * The bytecode fits only the Node.js that has built it, so the npm package omits it. deploy/Dockerfile copies it.
 */
const folder = join(output, "cli");

const chunks = await bundle({
  entryPoints: ["src/cli/main.js"],
  splitting: true,
  define: { "import.meta.dirname": "__dirname" },
});
// `vm` has a stable code cache only for scripts, so the bundle is a function that `launcher.ts` calls.
const source = toAscii(await linkChunks(chunks, "main.js"));
const name = `kvorum-${createHash("sha256").update(source).digest("hex").slice(0, 8)}.js`;
const [launcher] = await bundle({
  entryPoints: ["scripts/launcher.js"],
  define: { BUNDLE_NAME: JSON.stringify(name) },
});
// The liveness thread has a bundle of its own, so that it loads only the little that it needs.
const [worker] = await bundle({ entryPoints: ["src/peers/liveness/liveness-worker.js"] });

const program = join(folder, name);
const cache = codeCachePath(program);
replaceFolder(
  folder,
  new Map<string, string | Buffer>([
    [name, source],
    [codeCachePath(name), existsSync(cache) ? readFileSync(cache) : compile(source, program)],
    ["liveness-worker.js", worker.text],
    ["main.js", launcher.text],
  ]),
);

/** Returns the bytecode of all functions of a script. By default, V8 compiles each on its first call. */
function compile(source: string, filename: string): Buffer {
  setFlagsFromString("--no-lazy");
  const script = new Script(source, { filename });
  // The cache records the flags, and a process with different flags rejects it.
  setFlagsFromString("--lazy");
  return script.createCachedData();
}
