import { readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { build } from "esbuild";

/**
 * Joins the hundreds of files behind `bin/kvorum.js` to a few in dist/cli. Node.js takes about a millisecond for each file that it
 * loads, so a node starts in half the time, and within a low limit of open files. Packages stay outside.
 */
const output = join(import.meta.dirname, "..");
const folder = join(output, "cli");

const { metafile } = await build({
  entryPoints: [join(output, "src/cli/main.js")],
  outdir: folder,
  bundle: true,
  splitting: true,
  format: "esm",
  platform: "node",
  packages: "external",
  // The global names are getters, which V8 calls at each use.
  banner: { js: "const { Buffer, performance } = globalThis;" },
  metafile: true,
  logLevel: "warning",
});

const written = new Set(Object.keys(metafile.outputs).map((path) => basename(path)));
for (const name of readdirSync(folder)) if (!written.has(name)) rmSync(join(folder, name));
