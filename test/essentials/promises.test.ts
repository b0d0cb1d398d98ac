import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { fixedLimitsWithin } from "../../src/engine/replicated-limits.ts";
import { fixedLists, listOf } from "../lists.ts";

const root = join(import.meta.dirname, "../../..");
const read = (path: string): string => readFileSync(join(root, path), "utf8");
/** Removes link targets, emphasis and line breaks. */
const plain = (markdown: string): string => markdown.replace(/\]\(.*?\)|\[|\*\*/g, "").replace(/\s+/g, " ");

const readme = read("README.md");
const rows = [...read("test/essentials/README.md").matchAll(/^\| "(.+)".*\|(.*)\|$/gm)].map(
  ([, quote, files]) => ({
    quote: quote!,
    files: files!.split(",").map((name) => `${name.replace(/[` ]/g, "")}.test.ts`),
  }),
);

test("the table of promises quotes the README, and each of its features and limits", () => {
  const text = plain(readme);
  assert.deepEqual(
    rows.filter(({ quote }) => !text.includes(quote)),
    [],
  );
  const bullets = readme.match(/^- .*(?:\n {2}.*)*/gm)!.map(plain);
  const unquoted = bullets.filter((bullet) => !rows.some(({ quote }) => bullet.includes(quote)));
  // No test can show that the project is young.
  assert.deepEqual(
    unquoted.filter((bullet) => !bullet.startsWith("- kvorum is young")),
    [],
  );
});

test("the tests of each promise exist, and .ci/run always runs them", () => {
  const isFixed = (name: string): boolean =>
    existsSync(join(root, name)) && fixedLists.includes(listOf(name)!);
  assert.deepEqual(
    rows.flatMap(({ files }) => files.filter((name) => !isFixed(name))),
    [],
  );
});

test("the sizes in the README are the limits", () => {
  const MiB = 2 ** 20;
  const small = fixedLimitsWithin({ processBytes: 512 * MiB, heapBytes: 256 * MiB });
  const text = plain(readme).replace(/(?<=\d),(?=\d)/g, "");
  for (const [words, ...sizes] of [
    ["A key can be up to # bytes", limits.keyBytesMax],
    [
      "document or collection element # MiB",
      limits.valueBytesMax,
      limits.documentBytesMax,
      limits.elementBytesMax,
    ],
    ["a bitmap or reply # MiB", limits.stringBytesMax, limits.listingBytesMax],
    ["a command or transaction # GiB", limits.commandBytesMax, limits.transactionBytesMax],
    [
      "of 512 MiB, a reply or a large write can have # MiB",
      small.listingBytesMax,
      small.longArgumentsBytesMax,
    ],
  ] as const)
    for (const size of sizes) {
      const unit = words.endsWith("GiB") ? 1_024 * MiB : words.endsWith("MiB") ? MiB : 1;
      const sentence = words.replace("#", Math.round(size / unit).toString());
      assert.ok(text.includes(sentence), sentence);
    }
});
