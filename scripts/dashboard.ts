import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Builds dashboard/ into dist/dashboard, from which the node serves it. This runs with every build, so it is skipped
 * if no input has changed: Vite takes a second or two.
 */
const root = join(import.meta.dirname, "../..");
const output = join(root, "dist/dashboard");
const mark = join(root, "dist/.dashboard-built-from");

/**
 * Hashes all inputs of the build: the sources, and the versions of the packages that are bundled or do the
 * bundling.
 */
function hashInputs(): string {
  const hash = createHash("sha256").update(readFileSync(import.meta.filename));
  const names = readdirSync(join(root, "dashboard"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  names.push(join(root, "src/base/health.ts"));
  for (const name of names.sort()) hash.update(name.slice(root.length)).update(readFileSync(name));
  for (const name of ["diff", "preact", "uplot", "vite"])
    hash.update(readFileSync(join(root, "node_modules", name, "package.json")));
  return hash.digest("hex");
}

const from = hashInputs();
if (!existsSync(mark) || readFileSync(mark, "utf8") !== from) {
  const { build } = await import("vite");
  await build({
    ...{ configFile: false, root: join(root, "dashboard"), base: "./", logLevel: "warn" },
    build: {
      ...{ outDir: output, emptyOutDir: true, target: "es2022", modulePreload: false, assetsInlineLimit: 0 },
      rolldownOptions: {
        output: { entryFileNames: "page.js", assetFileNames: "page.[ext]", codeSplitting: false },
      },
    },
  });
  writeFileSync(mark, from);
}
