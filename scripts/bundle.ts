import { readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { build } from "esbuild";

/**
 * Bundles the hundreds of modules that `bin/kvorum.js` loads into a few files in dist/cli. Node.js takes
 * about a millisecond to load each file, so a bundled node starts in half the time and under a low limit of
 * open files. Packages are not bundled.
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
  // These globals are getters, which V8 would otherwise call on every use.
  banner: { js: "const { Buffer, performance } = globalThis;" },
  metafile: true,
  logLevel: "warning",
});

const written = new Set(Object.keys(metafile.outputs).map((path) => basename(path)));
for (const name of readdirSync(folder)) if (!written.has(name)) rmSync(join(folder, name));
