import assert from "node:assert/strict";
import { test } from "node:test";
import { describeFailure } from "./failure.ts";

/** An error with these properties, and without stack frames by default. */
const error = (message: string, fields: object = {}): Error =>
  Object.assign(new Error(message), { stack: "", ...fields });
const causeOf = (fields: object): string | undefined => describeFailure(error("outer", fields))[2];

test("a failure has only the fields that are known", () => {
  assert.deepEqual(describeFailure(error("a", { cause: null, errors: "ab" })), ["Error: a"]);
  assert.deepEqual(describeFailure({ stack: 1 }), ["{ stack: 1 }"]);
  const thrown = error("a", { stack: "Error: a\n at f\n at g" });
  assert.deepEqual(describeFailure(thrown, "handler"), ["Error: a", "stack", "Error: a\n at f\n at g"]);
  assert.deepEqual(describeFailure("a", "handler"), ["a", "stack", "a\n    at handler (<anonymous>)"]);
});

test("a cause is shown with its code, and without properties that may be secret", () => {
  for (const [cause, expected] of [
    ["text", "text"],
    [0, "0"],
    [error("a", { code: "EIO", stack: " at f" }), "Error: a (EIO)\n at f"],
    [error("EIO: a", { code: "EIO" }), "Error: EIO: a"],
    [error("a", { code: 5 }), "Error: a"],
    [{ name: {}, code: "E", status: 401, token: "secret" }, "{ code: 'E', status: 401 }"],
  ])
    assert.equal(causeOf({ cause }), expected);
});

test("the number of causes and the length of each text are limited", () => {
  const numbered = Array.from({ length: 9 }, (_, i) => error(String(i)));
  const chain = numbered.reduceRight((cause, { message }) => error(message, { cause }));
  const firstEight = numbered.slice(0, 8).join("\nCaused by: ");
  assert.deepEqual([causeOf({ errors: numbered }), causeOf({ cause: chain })], [firstEight, firstEight]);
  assert.equal(causeOf({ errors: ["text", numbered[0]] }), "Error: 0");
  const long = error("m".repeat(5_000), { stack: " at f\n".repeat(1_000) });
  const [text, , stack] = describeFailure(long);
  assert.deepEqual([text!.slice(0, 7), stack!.length], ["Error: ", 4_096 + 1 + 4_096]);
  const cause = causeOf({ cause: long })!;
  assert.deepEqual([cause.slice(0, 7), cause.indexOf("\n at f"), cause.length], ["Error: ", 512, 1_024]);
});
