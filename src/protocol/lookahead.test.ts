import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/fast-check.ts";
import { Lookahead, lookaheadMax } from "./lookahead.ts";

function encode(...words: string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}

function scan(input: string, at = 0, end = input.length): { keys: string[]; next: number } {
  const lookahead = new Lookahead();
  const next = lookahead.scan(Buffer.from(input, "latin1"), at, end);
  const keys = Array.from({ length: lookahead.count }, (_, i) => {
    assert.ok(
      at <= lookahead.start[i]! && lookahead.start[i]! <= lookahead.end[i]! && lookahead.end[i]! <= end,
    );
    return input.slice(lookahead.start[i], lookahead.end[i]);
  });
  return { keys, next };
}

test("finds the first argument of each command, unless it is very long", () => {
  const input =
    encode("SET", "a", "*1\r\n") + encode("PING") + encode("GET", "k".repeat(500)) + encode("GET", "b");
  assert.deepEqual(scan(input), { keys: ["a", "b"], next: input.length });
});

test("continues a long pipeline in the next call", () => {
  const command = encode("GET", "a");
  const input = command.repeat(lookaheadMax) + encode("GET", "last");
  const { keys, next } = scan(input);
  assert.deepEqual([keys.length, next], [lookaheadMax, lookaheadMax * command.length]);
  assert.deepEqual(scan(input, next).keys, ["last"]);
});

test("skips the database byte between the commands of a log entry", () => {
  const input = Buffer.from(`${encode("GET", "a")}\0${encode("GET", "b")}`);
  const lookahead = new Lookahead();
  assert.equal(lookahead.scan(input, 0, input.length, 1), input.length);
  assert.deepEqual(
    [lookahead.count, input.toString("latin1", lookahead.start[1], lookahead.end[1])],
    [2, "b"],
  );
});

test("stays within its range and makes progress, whatever the input", async () => {
  const piece = fc.constantFrom(
    "*2\r\n",
    "$1\r\n",
    "a\r\n",
    "*",
    "$",
    "-1",
    "9999999999",
    "\xff",
    encode("GET", "a"),
  );
  await fc.assert(
    fc.property(fc.array(piece, { minLength: 1, maxLength: 60 }), fc.nat(), (pieces, cut) => {
      const input = pieces.join("");
      const end = 1 + (cut % input.length);
      const { next } = scan(input, 0, end);
      assert.ok(next > 0 && next <= end);
    }),
  );
});
