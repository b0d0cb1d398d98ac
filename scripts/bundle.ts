import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import { type BuildOptions, build, type OutputFile } from "esbuild";
import { codeCachePath } from "./code-cache.ts";
import { linkChunks } from "./link-chunks.ts";

/**
 * Bundles the hundreds of modules of the `kvorum` program into one script in dist/cli, and compiles it to V8
 * bytecode. Loading and compiling modules would otherwise take most of a node's startup time. Modules behind
 * `import()` are still evaluated on first use. Packages are not bundled.
 */
const output = join(import.meta.dirname, "..");
const folder = join(output, "cli");

const chunks = await bundle("src/cli/main.js", {
  entryNames: "main",
  splitting: true,
  define: { "import.meta.dirname": "__dirname" },
});
// Node.js 20 has a code cache only for scripts, so the bundle is a function that `launcher.ts` calls.
const source = toAscii(await linkChunks(chunks, "main.js"));
const program = join(folder, `kvorum-${createHash("sha256").update(source).digest("hex").slice(0, 8)}.js`);
const [launcher] = await bundle("scripts/launcher.js", {
  entryNames: "main",
  define: { BUNDLE_NAME: JSON.stringify(basename(program)) },
});
// The liveness thread has a bundle of its own, so that it loads only the little that it needs.
const [worker] = await bundle("src/peers/liveness/liveness-worker.js");

mkdirSync(folder, { recursive: true });
const cache = codeCachePath(program);
if (!existsSync(cache) || !existsSync(program)) {
  replaceFile(program, source);
  replaceFile(cache, compile(source, program));
}
replaceFile(worker.path, worker.text);
replaceFile(launcher.path, launcher.text);

const current = new Set([program, cache, worker.path, launcher.path].map((path) => basename(path)));
for (const name of readdirSync(folder)) if (!current.has(name)) rmSync(join(folder, name));

async function bundle(entry: string, options: BuildOptions = {}): Promise<[OutputFile, ...OutputFile[]]> {
  const { outputFiles } = await build({
    entryPoints: [join(output, entry)],
    outdir: folder,
    bundle: true,
    format: "esm",
    platform: "node",
    packages: "external",
    logLevel: "warning",
    ...options,
    write: false,
  });
  return [outputFiles[0]!, ...outputFiles.slice(1)];
}

/**
 * Escapes the non-ASCII characters that esbuild leaves in comments and regular expressions. V8 keeps the
 * source in memory, and a single such character would double its size.
 */
function toAscii(source: string): string {
  return source.replace(/[\u0080-\uffff]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Returns the bytecode of all functions of a script. By default, V8 compiles each on its first call. */
function compile(source: string, filename: string): Buffer {
  setFlagsFromString("--no-lazy");
  const script = new Script(source, { filename });
  // The cache records the flags, and a process with different flags rejects it.
  setFlagsFromString("--lazy");
  return script.createCachedData();
}

/** Writes a file atomically, so that a program that starts during the build never reads a partial one. */
function replaceFile(path: string, contents: string | Buffer): void {
  writeFileSync(`${path}.tmp`, contents);
  renameSync(`${path}.tmp`, path);
}
