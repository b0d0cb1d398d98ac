import assert from "node:assert/strict";
import { test } from "node:test";
import { outcomeOf } from "../../src/client/operations/outcome.ts";
import { ReplyError } from "../../src/protocol/reply.ts";
import * as errors from "../../src/replica/errors.ts";

test("a retry code that a script has returned itself leaves the outcome unknown", () => {
  for (const code of [
    "CLUSTERDOWN",
    "NOREPLICAS",
    "LOADING",
    "MISCONF",
    "READONLY",
    "NOSESSION",
    "NOT_LEADER",
  ])
    assert.equal(outcomeOf(new ReplyError(`${code} sold out`), true).type, "unknown", code);
});

test("the errors of a member mean the same for a script as for any command", () => {
  const texts = Object.values(errors)
    .map((error): unknown => (typeof error === "function" ? Reflect.apply(error, null, [2, 1]) : error))
    .flatMap((error) => (typeof error === "string" ? error : Object.values(error as object)))
    .filter((text) => text !== undefined);
  assert.ok(texts.length > 20);
  for (const text of texts)
    assert.deepEqual(outcomeOf(new ReplyError(text), true), outcomeOf(new ReplyError(text)), text);
});
