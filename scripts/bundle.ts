import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import { bundle, output, replaceFolder, toAscii } from "./bundling.ts";
import type { ChunkPlace } from "./chunk-loader.ts";
import { codeCachePath, joinCodeCaches } from "./code-cache.ts";
import { toScript } from "./link-chunks.ts";

/**
 * Bundles the hundreds of modules of the `kvorum` program into one file in dist/cli, and compiles it to V8
 * bytecode. Loading and compiling modules would otherwise take most of a node's startup time. The file is a series of
 * scripts, each of which is read when it is first imported, so that a client command does not load the server.
 *
 * The bytecode fits only the Node.js that has built it, so the npm package omits it. deploy/Dockerfile copies it.
 */
const folder = join(output, "cli");
/** Every command needs these packages, and Node.js takes longer to load them than a command takes to run. */
const bundledPackages = ["commander", "picocolors"];

const chunks = await bundle({
  entryPoints: ["src/cli/main.js"],
  splitting: true,
  alias: Object.fromEntries(bundledPackages.map((name) => [name, fileURLToPath(import.meta.resolve(name))])),
  define: { "import.meta.dirname": "__dirname" },
});
const scripts = await Promise.all(chunks.map(async ({ text }) => toAscii(await toScript(text))));
const source = scripts.join("");
const places = placesOf(scripts);
const placeByName = Object.fromEntries(
  chunks.map(({ path }, index) => [`./${basename(path)}`, places[index]]),
);
const name = `kvorum-${createHash("sha256").update(source).digest("hex").slice(0, 8)}.js`;
const [launcher] = await bundle({
  entryPoints: ["scripts/launcher.js"],
  define: { BUNDLE_NAME: JSON.stringify(name), CHUNK_PLACES: JSON.stringify(placeByName) },
});
// The liveness thread has a bundle of its own, so that it loads only the little that it needs.
const [worker] = await bundle({ entryPoints: ["src/peers/liveness/liveness-worker.js"] });

const program = join(folder, name);
const cache = codeCachePath(program);
replaceFolder(
  folder,
  new Map<string, string | Buffer>([
    [name, source],
    [codeCachePath(name), existsSync(cache) ? readFileSync(cache) : compile()],
    ["LICENSES.txt", bundledPackages.map(licenseOf).join("\n")],
    ["liveness-worker.js", worker.text],
    ["main.js", launcher.text],
  ]),
);

function licenseOf(name: string): string {
  return `${name}\n\n${readFileSync(new URL("LICENSE", import.meta.resolve(name)), "utf8")}`;
}

function placesOf(parts: readonly string[]): ChunkPlace[] {
  let [end, lines] = [0, 0];
  return parts.map((part, index) => {
    const place = { index, start: end, end: end + part.length, lineOffset: lines };
    end = place.end;
    lines += part.split("\n").length - 1;
    return place;
  });
}

/** Returns the bytecode of all functions of the scripts. By default, V8 compiles each on its first call. */
function compile(): Buffer {
  setFlagsFromString("--no-lazy");
  const compiled = places.map(
    ({ index, lineOffset }) => new Script(scripts[index]!, { filename: program, lineOffset }),
  );
  // The cache records the flags, and a process with different flags rejects it.
  setFlagsFromString("--lazy");
  return joinCodeCaches(compiled.map((script) => script.createCachedData()));
}
