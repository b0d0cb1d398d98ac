// Plants random one-line bugs, and reports which of them the tests catch. See test/README.md.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { type Area, areas } from "./areas.ts";
import { BuildCopy } from "./build-copy.ts";
import { type Mutant, mutantsOf } from "./mutants.ts";

interface FileMutant extends Mutant {
  readonly file: string;
  readonly source: string;
}

/** Returns all mutants of an area, in the random order that the seed selects. */
function shuffledMutants({ sources }: Area, seed: string): FileMutant[] {
  const mutants = Object.entries(sources).flatMap(([path, names]) => {
    const file = `src/${path}`;
    const source = readFileSync(file, "utf8");
    return mutantsOf(source, names).map((mutant) => {
      const rank = createHash("sha256")
        .update(JSON.stringify([seed, file, mutant]))
        .digest();
      return { ...mutant, file, source, rank };
    });
  });
  return mutants.sort((a, b) => a.rank.compare(b.rank));
}

function describe({ file, source, start, end, text }: FileMutant): string {
  const lines = source.slice(0, start).split("\n");
  const change = `\`${source.slice(start, end)}\` -> \`${text}\``.replace(/\s+/g, " ");
  return `${file}:${lines.length}:${lines.at(-1)!.length + 1} ${change}`;
}

/** Expands a list such as "1-3,7". */
function parseNumbers(list: string): number[] {
  return list.split(",").flatMap((range) => {
    const [first = 0, last = first] = range.split("-").map(Number);
    assert.ok(first >= 1 && last >= first, `--mutants: expected a list such as 1-3,7, got ${list}`);
    return Array.from({ length: last - first + 1 }, (_, i) => first + i);
  });
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seed: { type: "string", default: "1" }, mutants: { type: "string", default: "1-10" } },
});
const numbers = parseNumbers(values.mutants);
const counts = { caught: 0, survived: 0, timeout: 0 };
using copy = new BuildCopy();
for (const name of positionals.length > 0 ? positionals : Object.keys(areas)) {
  const area = areas[name] ?? assert.fail(`expected one of the areas ${Object.keys(areas).join(", ")}`);
  const mutants = shuffledMutants(area, values.seed);
  for (const file of new Set(mutants.map(({ file }) => file))) copy.replace(file, readFileSync(file, "utf8"));
  const control = await copy.test(area.tests);
  assert.equal(control.verdict, "survived", `the tests fail without a mutant: ${control.detail}`);
  for (const number of numbers) {
    const mutant = mutants[number - 1] ?? assert.fail(`${name} has only ${mutants.length} mutants`);
    const { file, source, start, end, text } = mutant;
    copy.replace(file, source.slice(0, start) + text + source.slice(end));
    const { verdict, detail } = await copy.test(area.tests);
    copy.replace(file, source);
    counts[verdict]++;
    console.log(`${verdict} ${name} ${number}/${mutants.length} ${describe(mutant)} ${detail}`);
  }
}
console.log(`${counts.caught} caught, ${counts.survived} survived, ${counts.timeout} timed out`);
