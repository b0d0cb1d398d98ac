import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { parseSync } from "oxc-parser";
import { fifthRelease, releaseFolder, releases, sixthRelease } from "../../support/old-release.ts";
import { needsHistory } from "./declare-tests.ts";
import { checkWithCurrentTypes, manifestOf, root } from "./released-tests.ts";

/** Returns the names that a TypeScript module exports. A value is also listed as "value NAME". */
function exportsOf(path: string): string[] {
  const { staticExports } = parseSync(path, readFileSync(path, "utf8")).module;
  return staticExports
    .flatMap(({ entries }) => entries)
    .flatMap(({ exportName, moduleRequest, isType }) => {
      const name = exportName.name ?? "default";
      const names =
        exportName.kind === "None"
          ? exportsOf(join(dirname(path), moduleRequest!.value))
          : [name, `value ${name}`];
      return names.filter((one) => !(isType && one.startsWith("value ")));
    });
}

function publicNamesOf(folder: string): string[] {
  return Object.entries(manifestOf(folder).exports).flatMap(([entryPoint, conditions]) => {
    const source = conditions["kvorum-source"] ?? conditions.default!.replace(/dist\/(.*)js$/, "$1ts");
    return exportsOf(join(folder, source)).map((name) => `${join("kvorum", entryPoint)}: ${name}`);
  });
}

for (const { commit } of releases)
  test(`the package exports every value and type of release ${commit}`, needsHistory, () => {
    const [released, current] = [publicNamesOf(releaseFolder(commit)), publicNamesOf(root)];
    assert.ok(released.includes("kvorum: value KvClient"));
    assert.deepEqual(
      released.filter((name) => !current.includes(name)),
      [],
    );
  });

for (const release of [fifthRelease, sixthRelease])
  test(
    `the client tests of release ${release} compile with the current declarations`,
    needsHistory,
    async () => {
      const { code, stdout, stderr } = await checkWithCurrentTypes(release);
      assert.equal(code, 0, stdout + stderr);
    },
  );
