import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

/** What users install: npm puts package.json, README.md and LICENSE into every package. */
const root = join(import.meta.dirname, "../..");
const { exports, files, main, scripts, types, typesVersions } = JSON.parse(
  readFileSync(join(root, "package.json"), "utf8"),
);

test("every link of the README leads to a file of the package", () => {
  const links = [...readFileSync(join(root, "README.md"), "utf8").matchAll(/\]\((?!https?:|#)([^)#]+)/g)];
  assert.ok(links.length > 10);
  for (const path of links.map((link) => link[1]!)) {
    assert.ok(existsSync(join(root, path)), `${path} is not there`);
    const isPacked = [...files, "LICENSE"].some((name) => path === name || path.startsWith(`${name}/`));
    assert.ok(isPacked, `${path} is in no entry of "files"`);
  }
});

test("installing the package runs no script", () => {
  // npm also runs `prepare` when a package is installed from a file or from git.
  for (const name of ["preinstall", "install", "postinstall", "prepare"]) assert.ok(!(name in scripts), name);
});

test("compilers that do not read `exports` find the same types", () => {
  const { ".": client, ...others } = exports;
  assert.deepEqual({ types, default: main }, client.require);
  const named = Object.entries(others as Record<string, { require: { types: string } }>);
  assert.deepEqual(typesVersions, {
    "*": Object.fromEntries(named.map(([name, entryPoint]) => [name.slice(2), [entryPoint.require.types]])),
  });
});
