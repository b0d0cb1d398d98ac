import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { type BuildOptions, build } from "esbuild";
import { PackageProject } from "../support/package-project.ts";
import { type Program, requireProgram } from "../support/programs.ts";
import { withAnyTimers, withRealTimers } from "./scenarios.ts";

/** Runs scenarios.ts against the packed tarball in each test runner and bundle format. */
const root = join(import.meta.dirname, "../../..");
const jest = requireProgram("jest");
const bun = requireProgram("bun");
const node: Program = { path: process.execPath, skip: false };
const vitest = ["node_modules/vitest/vitest.mjs", "run"];
const project = new PackageProject();
const libraries = ["etcd3", "express-session", "ioredis", "keyv", "unstorage"];
const testCount = 2 * Object.keys(withAnyTimers).length + Object.keys(withRealTimers).length;

/** Registers the scenarios with a runner. `timers` is the name of its object that has `useFakeTimers`. */
function testFile(imports: string, timers: string): string {
  return `${imports}
    for (const [name, run] of Object.entries({ ...scenarios.withAnyTimers, ...scenarios.withRealTimers }))
      test(name, run, 30_000);
    for (const [name, run] of Object.entries(scenarios.withAnyTimers))
      test(name + ", with fake timers", () => {
        ${timers}.useFakeTimers();
        return run().finally(() => ${timers}.useRealTimers());
      }, 30_000);`;
}

function earlyImport(runner: string): string {
  return `import { test, vi } from "${runner}";
    vi.useFakeTimers();
    const { withAnyTimers } = await import("./scenarios.mjs");`;
}

async function bundle(entry: string, outfile: string, options: BuildOptions): Promise<void> {
  const common = { absWorkingDir: project.path, bundle: true, platform: "node" } as const;
  const { warnings } = await build({ ...common, entryPoints: [entry], outfile, ...options });
  assert.deepEqual(warnings, []);
}

before(async () => {
  await project.install([...libraries, "@types/express-session", "vitest"]);
  const scenarios = join(import.meta.dirname, "scenarios.js");
  await bundle(scenarios, "scenarios.cjs", { format: "cjs", packages: "external" });
  await bundle(scenarios, "scenarios.mjs", { format: "esm", packages: "external" });
  const imports = 'import * as scenarios from "./scenarios.mjs";';
  const guide = readFileSync(join(root, "docs/guides/runtimes.md"), "utf8");
  project.write("guide.test.cjs", /^```js\n(.*?)^```/ms.exec(guide)![1]!);
  project.write("jest.test.cjs", testFile('const scenarios = require("./scenarios.cjs");', "jest"));
  project.write("vitest.test.mjs", testFile(`${imports} import { test, vi } from "vitest";`, "vi"));
  project.write("bun.test.mjs", testFile(`${imports} import { jest, test } from "bun:test";`, "jest"));
  project.write(
    "program.mjs",
    `${imports}
    (async () => {
      for (const run of Object.values({ ...scenarios.withAnyTimers, ...scenarios.withRealTimers })) await run();
      console.log("done");
    })();`,
  );
});
after(() => project[Symbol.dispose]());

for (const environment of ["node", "jsdom"])
  test(`Jest with the ${environment} environment`, jest, async () => {
    // etcd3 needs `setImmediate`, which jsdom lacks.
    const exclusions = environment === "jsdom" ? ["--testNamePattern=^(?!.*etcd3)"] : [];
    const output = await project.run(jest.path, [`--env=${environment}`, ...exclusions, "jest.test"]);
    assert.match(output, new RegExp(`Tests:.* ${testCount - exclusions.length} passed`));
    assert.doesNotMatch(output, /did not exit|torn down/);
  });

for (const [name, runner, ...args] of [
  ["Jest", jest],
  ["Bun", bun, "test"],
] as const)
  test(`the guide's file passes in ${name}`, runner, async () => {
    assert.match(await project.run(runner.path, [...args, "./guide.test.cjs"]), / 1 pass/);
  });

for (const [name, runner, file, args, source] of [
  [
    "Jest",
    jest,
    "early.test.cjs",
    [],
    'jest.useFakeTimers(); const { withAnyTimers } = require("./scenarios.cjs");',
  ],
  ["Vitest", node, "early.test.mjs", vitest, earlyImport("vitest")],
  ["Bun", bun, "early.test.mjs", ["test"], earlyImport("bun:test")],
] as const)
  test(`${name} with fake timers before the import`, runner, async () => {
    project.write(file, `${source} test("advanceTime", withAnyTimers.advanceTime, 30_000);`);
    assert.match(await project.run(runner.path, [...args, `./${file}`]), / 1 pass/);
  });

test("Vitest", async () => {
  const output = await project.run(process.execPath, [...vitest, "vitest.test"]);
  assert.match(output, new RegExp(`Tests +${testCount} passed`));
});

test("Bun", bun, async () => {
  assert.match(await project.run(bun.path, ["test", "./bun.test.mjs"]), new RegExp(` ${testCount} pass`));
});

for (const [file, options] of Object.entries<BuildOptions>({
  "bundle.cjs": { format: "cjs" },
  "minified.mjs": { format: "esm", minify: true },
}))
  test(`a bundle: ${file}`, async () => {
    await bundle("program.mjs", file, { ...options, external: libraries });
    assert.equal(await project.run(process.execPath, [file]), "done\n");
  });

test("import and require return the same exports, and classes have their names", async () => {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const names = Object.keys(exports).map((path) => `kvorum${path.slice(1)}`);
  project.write(
    "identity.cjs",
    `const assert = require("node:assert/strict");
    for (const name of ${JSON.stringify(names)})
      import(name).then((imported) => {
        assert.deepEqual({ ...imported }, require(name));
        for (const [key, value] of Object.entries(imported)) if (/^class/.test(value)) assert.equal(value.name, key);
      });`,
  );
  await project.run(process.execPath, ["--no-experimental-require-module", "identity.cjs"]);
});

test("import and require have the same types", async () => {
  const uses = `
    import session from "express-session";
    import { Keyv } from "keyv";
    import { KvClient } from "kvorum";
    import { KvorumStore } from "kvorum/express-session";
    import { KvorumKeyv } from "kvorum/keyv";
    import { kvorumDriver } from "kvorum/unstorage";
    import { startNode } from "kvorum/server";
    import { createStorage } from "unstorage";
    export { RawNode } from "kvorum/raft";
    export const keys = new KvClient();
    session({ store: new KvorumStore({ keys }), secret: "" });
    new Keyv({ store: new KvorumKeyv(keys) });
    createStorage({ driver: kvorumDriver({ keys }) });
    // @ts-expect-error
    startNode({ maxclients: "many" });`;
  project.write("required.cts", uses);
  project.write("imported.mts", `${uses}\n(await import("./required.cjs")).keys satisfies KvClient;`);
  const compiler = join(root, "node_modules/typescript/bin/tsc");
  const flags = "--noEmit --strict --skipLibCheck --target es2023 --types node imported.mts".split(" ");
  // "preserve" implies the module resolution "bundler".
  for (const module of ["node16", "preserve"])
    await project.run(process.execPath, [compiler, ...flags, "--module", module]);
});
