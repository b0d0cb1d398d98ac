import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { compileFunction, runInThisContext } from "node:vm";
import { type ChunkFunction, runChunks } from "../scripts/chunk-loader.ts";
import { exportedNames, restoreClassNames, toCommonJs, toScript } from "../scripts/link-chunks.ts";

/** Runs the chunk main.js, and returns the names of the chunks that have been compiled so far. */
async function run(
  chunks: Readonly<Record<string, string>>,
  require: (name: string) => object,
): Promise<string[]> {
  const scripts = new Map<string, string>();
  for (const [name, text] of Object.entries(chunks)) scripts.set(`./${name}`, await toScript(text));
  const compiled: string[] = [];
  const compile = (name: string): ChunkFunction => {
    compiled.push(name);
    return runInThisContext(scripts.get(name)!);
  };
  runChunks("./main.js", compile, require, "/out");
  return compiled;
}

test("a chunk is compiled and evaluated once, when it is first imported", async () => {
  const chunks = {
    "main.js": [
      'import {\n  note as log\n} from "./shared.js";',
      'import path, { sep } from "node:path";',
      'log(path.join("a", "b") === `a` + sep + `b`);',
      'import("./lazy.js").then(({ finish }) => finish());',
    ].join("\n"),
    "shared.js": "var notes = [];\nvar add = (x) => notes.push(x);\nexport {\n  add as note,\n  notes\n};",
    "lazy.js": [
      'import { note, notes } from "./shared.js";',
      'import { report } from "test";',
      'note("lazy");',
      "var finish = () => report(notes);",
      "export {\n  finish\n};",
    ].join("\n"),
    "unused.js": 'throw new Error("evaluated");',
  };
  const require = createRequire(import.meta.url);
  const { promise: notes, resolve: report } = Promise.withResolvers();
  const compiled = await run(chunks, (name) => (name === "test" ? { report } : require(name)));
  assert.deepEqual(await notes, [true, "lazy"]);
  assert.deepEqual(compiled, ["./main.js", "./shared.js", "./lazy.js"]);
});

test("a dynamic import of a package has a default export, and evaluates none of its lazy getters", async () => {
  const text = 'import("lazy").then((lazy) => lazy.report([lazy.name, lazy.default.name]));';
  const names = await new Promise((report) => {
    void run({ "main.js": text }, () => ({
      name: "lazy",
      report,
      get costly() {
        return report("evaluated");
      },
    }));
  });
  assert.deepEqual(names, ["lazy", "lazy"]);
});

test("only variables that are never reassigned become constants", async () => {
  const source = await toScript("var max = 3;\nvar count = 0;\nfunction add() {\n  count++;\n}");
  assert.match(source, /^const max = 3;\nvar count = 0;$/m);
});

test("an exported variable that is reassigned fails the build, since importers would miss the change", async () => {
  const text = "var count = 0;\nfunction add() {\n  count++;\n}\nexport {\n  add,\n  count\n};";
  await assert.rejects(toScript(text), /variable count is reassigned/);
});

test("a CommonJS chunk requires other chunks when they are imported, and keeps its class names", async () => {
  const chunk = [
    'import { basename } from "node:path";',
    "var Key = class _Key {\n  static first = new _Key();\n};",
    'var load2 = () => import("./lazy.js").then(basename);',
    "export {\n  Key,\n  load2 as load\n};",
  ].join("\n");
  const source = await toCommonJs(restoreClassNames(chunk));
  const required: string[] = [];
  const require = (name: string): string => {
    required.push(name);
    return name;
  };
  const { Key, load } = compileFunction(`${source} return module.exports;`, ["require", "module"])(
    require,
    {},
  );
  assert.deepEqual([exportedNames(chunk), Key.name, required], [["Key", "load"], "Key", []]);
  assert.equal(await load(), "lazy.cjs");
});
