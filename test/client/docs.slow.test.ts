import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { ownNames } from "../../src/client/options/options.ts";
import { sameAs } from "../../src/client/options/other-clients.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";

const root = join(import.meta.dirname, "../../..");
const entryPoint = join(import.meta.dirname, "../../src/client/index.js");
const page = readFileSync(join(root, "docs/guides/client.md"), "utf8");
const examples = [...page.matchAll(/```ts\n([\s\S]*?)```/g)].map((match) => match[1]!);

test("every example of docs/guides/client.md runs, and prints what it says", async () => {
  assert.equal(examples.length, 8);
  await using node = await SpawnedNode.start();
  for (const example of examples) {
    const address = `127.0.0.1:${node.port}`;
    const program = withoutTypes(example)
      .replace('"kvorum"', JSON.stringify(entryPoint))
      .replace("new KvClient()", `new KvClient("${address}")`)
      .replace("new KvClient({", `new KvClient({ addresses: ["${address}"],`)
      .replace(/127\.0\.0\.1:63(79|80)/g, address);
    const arguments_ = ["--input-type=module", "-e", program];
    const { stdout } = await promisify(execFile)(process.execPath, arguments_, { timeout: 60_000 });
    assert.deepEqual(stdout.trim().split("\n").sort(), expected(example).sort());
  }
});

/**
 * Node.js 20 cannot run TypeScript, so this strips interfaces, type arguments such as `hash<User>(…)`, and
 * `!` after a name.
 */
function withoutTypes(example: string): string {
  return example
    .replace(/^interface [\s\S]*?^}\n/gm, "")
    .replace(/(\.\w+)<[\w<>, ]+>\(/g, "$1(")
    .replace(/(\w)! /g, "$1 ");
}

/** The expected output, from the comments after console.log. */
function expected(example: string): string[] {
  return [...example.matchAll(/console\.log\(.*\/\/ (.*)/g)].flatMap((match) =>
    match[1]!.replace(/: in any order$/, "").split(", "),
  );
}

test("docs/guides/client.md lists every option, and no others", () => {
  assert.deepEqual(wordsIn("Options").sort(), [...ownNames].sort());
});

test("docs/guides/client.md gives the equivalents of other clients' options", () => {
  const words = wordsIn("Coming from ioredis or node-redis");
  for (const name of Object.keys(sameAs)) assert.ok(words.includes(name), name);
});

/** The code spans in the first column of a section's tables. */
function wordsIn(title: string): string[] {
  const section = page.split(/^## /m).find((text) => text.startsWith(`${title}\n`))!;
  const cells = [...section.matchAll(/^\| (`.*?) \|/gm)].map((match) => match[1]!);
  return cells.flatMap((cell) => [...cell.matchAll(/`(.*?)`/g)].map((match) => match[1]!));
}
