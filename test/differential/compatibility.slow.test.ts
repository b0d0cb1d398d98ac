import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { commandNamed } from "../../src/protocol/commands/table.ts";
import { redis8 } from "../support/redis-server.ts";
import { step } from "./conversation.ts";
import { differencesElsewhere, knownDifferences } from "./differences.ts";
import { masks, omissions } from "./exceptions.ts";
import { lastWordOf } from "./known.ts";
import { type OpenPair, openPair } from "./pair.ts";
import type { System } from "./system.ts";

const root = join(import.meta.dirname, "../../..");
const document = readFileSync(join(root, "docs/reference/compatibility.md"), "utf8");
const limitsPage = readFileSync(join(root, "docs/reference/limits.md"), "utf8");
const readme = readFileSync(join(root, "test/differential/README.md"), "utf8");
const unsupported = namesIn(section("Unsupported commands"));

describe("the intentional differences exist", redis8, () => {
  let pair: OpenPair;
  before(async () => {
    pair = await openPair();
  });
  after(() => pair[Symbol.asyncDispose]());

  for (const { title, conversation, redis, kvorum } of knownDifferences) {
    test(title, async () => {
      assert.equal(await lastWordOf(pair.reference, conversation), redis, "Redis");
      assert.equal(await lastWordOf(pair.subject, conversation), kvorum, "kvorum");
    });
  }

  test("the document lists the unsupported Redis commands", async () => {
    assert.deepEqual(unsupported, (await commandsOf(pair.reference)).filter(isMissing));
  });
});

for (const { title, file, test: name } of differencesElsewhere) {
  test(`a test covers: ${title}`, () => {
    const source = readFileSync(join(root, file), "utf8");
    assert.ok(source.includes(`test("${name}"`), `${file} has no test "${name}"`);
  });
}

test("the document has a row for each difference, and no other", () => {
  const titles = [...knownDifferences, ...differencesElsewhere].map(({ title }) => title);
  const tables = section("Differences").match(/^\| Case \|.*(?:\n\|.*)*/gm)!;
  const rows = [section("Redis commands", limitsPage), ...tables].flatMap(rowsOf);
  assert.deepEqual(rows.sort(), titles.sort());
});

test("the document lists every exception that the random conversations ignore", () => {
  const compared = rowsOf(section("Replies that are compared loosely", readme));
  assert.deepEqual(compared.sort(), [...new Set(masks.map(({ title }) => title))].sort());
  const omitted = rowsOf(section("Commands that are not generated", readme));
  assert.deepEqual(omitted.sort(), omissions.map(({ title }) => title).sort());
});

async function commandsOf(system: System): Promise<string[]> {
  const { elements } = await system.ask(0, step("COMMAND", "LIST"));
  return elements.map(({ bytes }) => bytes!.toString().toUpperCase()).sort();
}

/** Subcommands of a missing command need not be listed. */
function isMissing(name: string): boolean {
  const isKnown = (each: string): boolean => commandNamed(each.toLowerCase()) !== undefined;
  return !isKnown(name) && (!name.includes("|") || isKnown(name.split("|")[0]!));
}

function section(head: string, page = document): string {
  const start = page.indexOf(`\n## ${head}\n`);
  assert.ok(start >= 0, `there is no section ${head}`);
  const end = page.indexOf("\n## ", start + 1);
  return page.slice(start, end < 0 ? page.length : end);
}

/** First cells of the table's rows. */
function rowsOf(text: string): string[] {
  return [...text.matchAll(/^\| (.+?) \|/gm)]
    .map((match) => match[1]!)
    .filter((cell) => cell !== "Case" && cell !== "---");
}

/** Names of commands in the list's items, after their colons. */
function namesIn(text: string): string[] {
  const items = text.slice(text.indexOf("\n- ")).replaceAll(/^- [^:]+:/gm, "");
  return items
    .split(/\s+/)
    .filter((word) => word !== "")
    .sort();
}
