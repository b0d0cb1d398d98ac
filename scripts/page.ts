import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Builds the page of the cluster (page/) into dist/page, where the node finds it. What has not changed since the last time is not
 * built again: that takes a second or two, and this runs with each build.
 */
const root = join(import.meta.dirname, "../..");
const output = join(root, "dist/page");
const mark = join(root, "dist/.page-built-from");

/** Names everything that the result depends on: the sources, and the versions of the packages that go in or build it. */
function origin(): string {
  const hash = createHash("sha256").update(readFileSync(import.meta.filename));
  const names = readdirSync(join(root, "page"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  names.push(join(root, "src/base/health.ts"));
  for (const name of names.sort()) hash.update(name.slice(root.length)).update(readFileSync(name));
  for (const name of ["preact", "uplot", "vite"])
    hash.update(readFileSync(join(root, "node_modules", name, "package.json")));
  return hash.digest("hex");
}

const from = origin();
if (!existsSync(mark) || readFileSync(mark, "utf8") !== from) {
  const { build } = await import("vite");
  await build({
    ...{ configFile: false, root: join(root, "page"), base: "./", logLevel: "warn" },
    esbuild: { jsx: "automatic", jsxImportSource: "preact" },
    build: {
      ...{ outDir: output, emptyOutDir: true, target: "es2022", modulePreload: false, assetsInlineLimit: 0 },
      rollupOptions: {
        output: { entryFileNames: "page.js", assetFileNames: "page.[ext]", inlineDynamicImports: true },
      },
    },
  });
  writeFileSync(mark, from);
}
