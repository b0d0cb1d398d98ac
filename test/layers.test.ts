import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { readEntryPoints } from "../scripts/entry-points.ts";
import {
  crowdedFolders,
  importsOf,
  largeCycles,
  layerViolations,
  pureModules,
  runtimeCycles,
  type Sources,
} from "./layers.ts";

const root = join(import.meta.dirname, "../..");
const entryPoints = readEntryPoints().map(({ module }) => `${module}.ts`);
const sources = readSources();

function readSources(): Sources {
  const files = readdirSync(join(root, "src"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => `src/${name.replaceAll("\\", "/")}`);
  return new Map(files.map((file) => [file, readFileSync(join(root, file), "utf8")]));
}

test("every file of src imports only lower layers", () => {
  assert.ok(sources.size > 10, "the sources were found");
  const found = [...sources].flatMap(([file, source]) =>
    layerViolations(file, source, entryPoints).map((message) => `${file}: ${message}`),
  );
  assert.deepEqual(found, []);
});

test("no import cycle has more than 20 files", () => {
  assert.deepEqual(largeCycles(sources), []);
});

test("no import cycle exists at run time", () => {
  assert.deepEqual(runtimeCycles(sources), []);
});

test("no folder has more than 25 source files", () => {
  assert.deepEqual(crowdedFolders(sources), []);
});

/** `count` files in one folder, each of which imports the next with `statement`. The last imports the first. */
function ring(count: number, statement: string): Sources {
  return new Map(
    Array.from({ length: count }, (_, i) => [
      `src/log/${i}.ts`,
      `${statement} from "./${(i + 1) % count}.ts";`,
    ]),
  );
}

test("the checker finds cycles and crowded folders", () => {
  assert.deepEqual(largeCycles(ring(20, "import type { A }")), []);
  assert.equal(largeCycles(ring(21, "import type { A }"))[0]?.length, 21);
  assert.deepEqual(runtimeCycles(ring(2, "import type { A }")), []);
  // With verbatimModuleSyntax, an import whose names are all marked `type` still loads the file.
  for (const statement of ["import { a }", "import { type A }", "export *"])
    assert.deepEqual(runtimeCycles(ring(2, statement)), [["src/log/0.ts", "src/log/1.ts"]]);
  assert.deepEqual(crowdedFolders(new Map([...ring(25, "import a"), ["src/log/0.test.ts", ""]])), []);
  assert.deepEqual(crowdedFolders(ring(26, "import a")), ["src/log"]);
});

test("bin imports nothing but the command line", () => {
  const imports = importsOf(readFileSync(join(root, "bin/kvorum.js"), "utf8"));
  assert.deepEqual(
    imports.filter((target) => !target.startsWith("node:")),
    ["../dist/cli/main.js"],
  );
});

test("every form of import is found, and none in a comment or a string", () => {
  const source = `
    import one from "./one.ts";
    import { a,
      b } from './two.ts';
    import type { C } from "./three.ts";
    import "./four.ts";
    export { d } from "./five.ts";
    export * from "./six.ts";
    const seven = await import("./seven.ts");
    // import no from "./no.ts";
    /* import no from "./no.ts"; */
    const text = 'see // import'; import eight from "./eight.ts";
    const quote = /["']/; // import no from "./no.ts";
  `;
  assert.deepEqual(
    importsOf(source).sort(),
    ["eight", "five", "four", "one", "seven", "six", "three", "two"].map((name) => `./${name}.ts`),
  );
});

/** Sample sources, each with the one message that the checker must report. */
const violations: readonly (readonly [file: string, source: string, message: string])[] = [
  [
    "src/engine/engine.ts",
    'import { a } from "../platform/clock.ts";',
    "engine imports src/platform/clock.ts, which is not in a lower layer",
  ],
  [
    "src/raft/x.ts",
    'export * from "../protocol/y.ts";',
    "raft imports src/protocol/y.ts, which is not in a lower layer",
  ],
  [
    "src/base/x.ts",
    'import type { A } from "../engine/a.ts";',
    "base imports src/engine/a.ts, which is not in a lower layer",
  ],
  [
    "src/engine/x.test.ts",
    'import { a } from "../server/a.ts";',
    "engine imports src/server/a.ts, which is not in a lower layer",
  ],
  ["src/client/x.ts", 'import { a } from "../replica/a.ts";', "client imports src/replica/a.ts"],
  ["src/client/x.ts", 'import { a } from "../engine/a.ts";', "client imports src/engine/a.ts"],
  ["src/client/x.ts", 'import { a } from "../server/a.ts";', "client imports src/server/a.ts"],
  ["src/adapters/x.ts", 'import { a } from "../protocol/a.ts";', "adapters imports src/protocol/a.ts"],
  ["src/server/x.ts", 'import net from "node:net";', "only platform imports node:net"],
  ["src/cli/x.ts", 'import { open } from "node:fs/promises";', "only platform imports node:fs/promises"],
  ["src/cli/x.ts", 'const fs = await import("node:fs");', "only platform imports node:fs"],
  ...(
    [
      ["src/cli/x.ts", "await systemDisk.rename(a, b);", "systemDisk.rename"],
      ["src/log/x.ts", 'await disk.open(a, { mode: "create" });', 'mode: "create"'],
      ["src/platform/disk/files.ts", "writeFileSync(a, b);", "writeFileSync"],
      ["src/platform/x.ts", "await rename(a, b);", "rename"],
    ] as const
  ).map(
    ([file, source, call]) =>
      [file, source, `a power cut can undo ${call}: use log/replace-file.ts`] as const,
  ),
  ["src/log/x.ts", 'import fs from "fs";', "imports fs without node:"],
  [
    "src/cli/x.ts",
    'import { a } from "../node/index.ts";',
    "imports the public entry point src/node/index.ts",
  ],
  ["src/cli/x.ts", 'import { a } from "kvorum/server";', "imports the public entry point kvorum/server"],
  ["src/cli/x.ts", 'import { a } from "../../scripts/a.ts";', "imports scripts/a.ts, which is not in src"],
  ["src/engine/engine.ts", 'import { a } from "node:crypto";', "a pure module imports node:crypto"],
  ["src/engine/engine.ts", 'import { stem } from "porter2";', "a pure module imports porter2"],
  ["src/search/x.ts", 'import { parse } from "yaml";', "a pure module imports yaml"],
  ["src/protocol/x.ts", 'import slot from "cluster-key-slot";', "a pure module imports cluster-key-slot"],
  [
    "src/engine/storage/x.ts",
    'import type { State } from "../state/state.ts";',
    "storage imports src/engine/state/state.ts, which is not in a lower layer",
  ],
  [
    "src/engine/executor/x.ts",
    'import { a } from "../commands/index.ts";',
    "executor imports src/engine/commands/index.ts, which is not in a lower layer",
  ],
  [
    "src/engine/commands/x.ts",
    'import type { Engine } from "../engine.ts";',
    "commands imports src/engine/engine.ts, which is not in a lower layer",
  ],
  ["src/engine/attic/x.ts", "", "is in no layer: add its folder to test/layers.ts"],
  ["src/attic/x.ts", "", "is in no layer: add its folder to test/layers.ts"],
  ["src/x.ts", "", "is in no layer: add its folder to test/layers.ts"],
  ["src/engine/engine.ts", "const now = Date.now();", "a pure module uses Date"],
  ["src/engine/engine.ts", "const now = `at $" + "{Date.now()}`;", "a pure module uses Date"],
  ["src/base/x.ts", "const random = Math.random();", "a pure module uses Math.random"],
  ["src/raft/x.ts", "async function f() {}", "a pure module uses async"],
  ["src/raft/x.ts", "let done: Promise<void>;", "a pure module uses Promise"],
  ["src/protocol/x.ts", "setTimeout(f, 1);", "a pure module uses setTimeout"],
  ["src/protocol/x.ts", "if (a.localeCompare(b) < 0) f();", "a pure module uses .localeCompare"],
];

test("the checker catches each kind of violation", () => {
  for (const [file, source, message] of violations) {
    assert.deepEqual(layerViolations(file, source, ["src/node/index.ts"]), [message], `${file}: ${source}`);
  }
});

test("the checker accepts valid sources", () => {
  const valid = [
    [
      "src/server/x.ts",
      'import type { Replica } from "../replica/contract.ts"; import { readFile } from "./y.ts";',
    ],
    ["src/platform/net/net-system.ts", 'import net from "node:net"; const now = new Date(0);'],
    [
      "src/engine/engine.ts",
      'import { assert } from "../base/assert.ts"; // not a Date\nconst f = { flag: "async" };',
    ],
    [
      "src/engine/engine.ts",
      "this.process = a.performance; const slashed = /\"Date'/; const updatedDate = 1;",
    ],
    ["src/base/x.test.ts", 'import { test } from "node:test"; import fs from "node:fs"; await test("x");'],
  ] as const;
  for (const [file, source] of valid) assert.deepEqual(layerViolations(file, source, []), [], source);
});

test("the pure tsconfig includes all pure modules", () => {
  const text = readFileSync(join(root, "tsconfig.pure.json"), "utf8");
  for (const module of pureModules) assert.ok(text.includes(`"src/${module}"`), module);
});

test("the pure tsconfig sees nothing of Node.js but Buffer", () => {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-pure-"));
  try {
    const source = `
      import { readFileSync } from "node:fs";
      export const seen = [readFileSync, setTimeout, process, performance, console, Buffer.alloc(1)];
    `;
    writeFileSync(join(folder, "x.ts"), source);
    const config = {
      extends: join(root, "tsconfig.pure.json"),
      compilerOptions: { rootDir: "/" },
      files: ["x.ts", join(root, "types/pure.d.ts")],
      include: [],
    };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
    const { stdout } = spawnSync(
      process.execPath,
      [join(root, "node_modules/typescript/bin/tsc"), "-p", folder],
      { encoding: "utf8" },
    );
    const unknown = [...stdout.matchAll(/Cannot find (?:name|module) '([^']+)'/g)].map((match) => match[1]);
    assert.deepEqual(unknown, ["node:fs", "setTimeout", "process", "performance", "console"], stdout);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("source files ask for named rules instead of comparing engine versions", () => {
  const comparison = /[<>]=? introducedIn\.|(?:state|engine|store)\.version [<>]=? \d/;
  const found = [...sources].filter(
    ([file, source]) => !file.endsWith(".test.ts") && comparison.test(source),
  );
  assert.deepEqual(
    found.map(([file]) => file),
    [],
  );
});
