import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const root = join(import.meta.dirname, "../../..");

test("the examples in docs/guides/adapters.md type-check", () => {
  const page = readFileSync(join(root, "docs/guides/adapters.md"), "utf8");
  const snippets = [...page.matchAll(/^```js\n(.*?)^```/gms)].map((match) => match[1]!);
  assert.equal(snippets.length, 3);
  // The directory is inside the package, next to node_modules, so that `kvorum` resolves to this package.
  const folder = mkdtempSync(join(root, "dist/docs-"));
  try {
    for (const [i, snippet] of snippets.entries()) writeFileSync(join(folder, `${i}.js`), snippet);
    const tsconfig = {
      extends: join(root, "tsconfig.json"),
      compilerOptions: {
        noEmit: true,
        allowJs: true,
        checkJs: true,
        isolatedDeclarations: false,
        declaration: false,
      },
      include: ["*.js"],
      exclude: [],
    };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(tsconfig));
    const { stdout, status } = spawnSync("npx", ["tsc", "-p", folder], { cwd: root, encoding: "utf8" });
    assert.equal(stdout, "");
    assert.equal(status, 0);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
