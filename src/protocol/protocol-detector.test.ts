import assert from "node:assert/strict";
import { test } from "node:test";
import { ProtocolDetector } from "./protocol-detector.ts";

function detect(line: string): string | undefined {
  return new ProtocolDetector(() => false).next(Buffer.from(line), 0, line.length);
}

test("a SET with a condition or an expiry selects Redis", () => {
  for (const line of [
    "SET a b EX 60\n",
    'set a "b c" nx px 500\r\n',
    "SET a b NX\n",
    "SET a b GET KEEPTTL\n",
  ])
    assert.equal(detect(line), "redis", line);
});

test("a value that only resembles such an option selects no protocol", () => {
  for (const line of ["SET a NX\n", "SET a EX 60\n", "SET a please get\n", "SET a size is XX\n"])
    assert.equal(detect(line), undefined, line);
});
