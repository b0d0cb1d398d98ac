import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { mutantsFoundBy } from "./index.ts";
import { isOutdatedPatch } from "./mutant.ts";
import { Planted } from "./plant.ts";
import { enableBug } from "./switch.ts";

type PaperTest = readonly [name: string, body: () => unknown];

const mutants = mutantsFoundBy("paper");
const planted = new Planted(mutants, ["src", "sim", "test/support", "test/paper"]);
const paperTests = await collectTests();
after(() => planted[Symbol.dispose]());

/** Loads test/paper into the copy, with a `test` function that collects the tests so that they can run repeatedly. */
async function collectTests(): Promise<readonly PaperTest[]> {
  const [from, to] = [join(import.meta.dirname, "../../test/paper"), join(planted.folder, "test/paper")];
  writeFileSync(join(to, "collect.js"), "export const all = [], test = (...args) => all.push(args);");
  for (const file of readdirSync(from).filter((name) => name.endsWith(".js"))) {
    const source = readFileSync(join(from, file), "utf8")
      .replace('"node:test"', '"./collect.js"')
      .replaceAll("import.meta.dirname", JSON.stringify(from));
    writeFileSync(join(to, file), source);
  }
  for (const file of readdirSync(to)) await planted.load(`test/paper/${file}`);
  return (await planted.load<{ all: PaperTest[] }>("test/paper/collect.js")).all;
}

async function firstFailure(bug: string): Promise<PaperTest> {
  using _ = enableBug(bug);
  for (const [name, body] of paperTests) {
    try {
      await body();
    } catch (error) {
      assert.ok(!isOutdatedPatch(error), `update the patch: ${error}`);
      return [name, body];
    }
  }
  return assert.fail(`all ${paperTests.length} tests pass with the bug`);
}

for (const { name } of mutants)
  test(`the paper tests find ${name}`, async (context) => {
    const [title, body] = await firstFailure(name);
    context.diagnostic(title);
    await assert.doesNotReject(async () => body(), "the control run fails too");
  });
