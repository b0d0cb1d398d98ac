import assert from "node:assert/strict";
import { test } from "node:test";
import { type EngineClient, newestClient } from "../../test/support/engine/harness.ts";
import { QueryChecker, revisionParameter } from "./queries.ts";

function storeWith(title: string): EngineClient {
  const client = newestClient();
  client.run("FT.CREATE", "index", "SCHEMA", "title", "TEXT");
  client.run("HSET", "key", "title", title);
  return client;
}

function violationsOf(act: () => void): string {
  const checker = new QueryChecker();
  using _ = checker.observe();
  act();
  return checker
    .finish()
    .map(({ text }) => text)
    .join("\n");
}

test("a query must include the acknowledged revision", () => {
  const client = storeWith("fox");
  const ask = (revision: number) => () =>
    client.run("FT.SEARCH", "index", "fox", "PARAMS", 2, revisionParameter, revision, "DIALECT", 2);
  assert.equal(violationsOf(ask(client.engine.revision)), "");
  assert.match(violationsOf(ask(client.engine.revision + 1)), /^A query saw revision 2/);
});

test("members must give the same reply at the same revision", () => {
  const ask = (titles: readonly string[]) => () => {
    for (const title of titles) storeWith(title).run("FT.SEARCH", "index", "*");
  };
  assert.equal(violationsOf(ask(["fox", "fox"])), "");
  assert.match(violationsOf(ask(["fox", "box"])), /has two replies/);
});

test("an index that has missed a write is reported", () => {
  const client = storeWith("fox");
  const ask = () => client.run("FT.SEARCH", "index", "fox");
  assert.equal(violationsOf(ask), "");
  client.engine.indexes.mark = () => {};
  client.run("HSET", "key", "title", "box");
  assert.match(violationsOf(ask), /^The total is not 0/);
});
