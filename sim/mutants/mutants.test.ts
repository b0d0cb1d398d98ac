import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { TemporaryFolder } from "../../test/support/temporary-folder.ts";
import { readCatches, recordCatch } from "./catches.ts";
import { mutants, mutantsFoundBy } from "./index.ts";
import { instrument } from "./instrument.ts";
import { plantedSources } from "./plant.ts";
import { scenarios } from "./scenarios/index.ts";
import { enableBug } from "./switch.ts";

const checklistPoints = 25;

test("each bug has a unique name and one place in the built code", () => {
  assert.equal(new Set(mutants.map(({ name }) => name)).size, mutants.length);
  assert.doesNotThrow(() => plantedSources(mutants));
});

test("the simulator has bugs for all points of the checklist", () => {
  const points = mutantsFoundBy("simulator").map(({ point }) => point);
  for (let point = 1; point <= checklistPoints; point++) assert.ok(points.includes(point), `point ${point}`);
});

test("the recorded catches name exactly the simulator's bugs and the scenarios", () => {
  const catches = readCatches();
  assert.deepEqual(
    new Set(Object.keys(catches)),
    new Set(mutantsFoundBy("simulator").map(({ name }) => name)),
  );
  assert.deepEqual(
    new Set(Object.values(catches).map(({ scenario }) => scenario)),
    new Set(Object.keys(scenarios)),
  );
});

test("recording a catch keeps those of other bugs", () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "catches.json");
  const [old, found] = [
    { scenario: "busy", schedule: 1 },
    { scenario: "crashes", schedule: 7 },
  ];
  writeFileSync(file, JSON.stringify({ a: old, b: old }));
  for (const bug of ["b", "c"]) recordCatch(bug, found, file);
  assert.deepEqual(readCatches(file), { a: old, b: found, c: found });
});

const source =
  "const base = 10; function f(out) { out.push(base + 1); out.push(g(3)); } const g = (x) => x * 2;";

test("only the enabled bug changes the behavior", () => {
  const [sum, product] = [
    { right: "+ 1", wrong: "- 1" },
    { right: "* 2", wrong: "* 20" },
  ];
  const patches = [
    { name: "block", ...sum },
    { name: "expression", ...product },
    { name: "both", ...sum, also: product },
    { name: "signature", right: "f(out) {", wrong: "f(out) { return;" },
  ].map((patch) => ({ ...patch, file: "f.js" }));
  const run = new Function(`${instrument(source, patches)} const out = []; f(out); return out.join();`);
  const results = patches.map(({ name }) => {
    using _ = enableBug(name);
    return run();
  });
  assert.deepEqual([...results, run()], ["9,6", "11,60", "9,60", "", "11,6"]);
});

test("a text that is missing, ambiguous or outside a function is rejected", () => {
  const plant = (right: string) => () => instrument(source, [{ name: "x", file: "f.js", right, wrong: "" }]);
  assert.throws(plant("absent"), /must occur once/);
  assert.throws(plant("push"), /must occur once/);
  assert.throws(plant("10"), /must be inside a function body/);
});
