import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { TemporaryFolder } from "./temporary-folder.ts";

const built = join(import.meta.dirname, "../..");

/**
 * Bundles built modules into one program, which executes them in order, and returns its path. The bundle exists until
 * this process exits. A program that tests start many times would otherwise spend most of its time loading modules.
 *
 * `dirname` replaces `import.meta.dirname`. The default suits variants of the `kvorum` program, which find the liveness
 * thread there.
 */
export function bundled(modules: readonly string[], dirname: string = join(built, "cli")): string {
  const folder = new TemporaryFolder();
  process.once("exit", () => folder[Symbol.dispose]());
  symlinkSync(join(built, "../node_modules"), join(folder.path, "node_modules"));
  buildSync({
    stdin: { contents: modules.map((path) => `import ${JSON.stringify(path)};`).join(""), resolveDir: built },
    entryNames: "main",
    outdir: folder.path,
    outExtension: { ".js": ".mjs" },
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    packages: "external",
    define: { "import.meta.dirname": JSON.stringify(dirname) },
  });
  return join(folder.path, "main.mjs");
}
