import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { encodeDump } from "../../../rdb/dump.ts";
import { introducedIn } from "../../version.ts";

const integers = ["9007199254740991", "-9007199254740991", "9007199254740947"];

/** Restores a list whose payload has the integers in binary form, and returns its elements. */
function restored(version: number): string[] {
  const client = new EngineClient();
  client.engine.version = version;
  const payload = encodeDump(11, (value) => {
    value.begin("list", integers.length, false);
    for (const text of integers) value.item(Buffer.from(text), 0, text.length);
    value.end();
  });
  client.run("RESTORE", "list", 0, payload);
  return String(client.reply("LRANGE", "list", 0, -1)).split(",");
}

test("RESTORE keeps the last digit of integers near 2^53", () => {
  assert.deepEqual(restored(introducedIn.exactRestoredIntegers), integers);
});

test("RESTORE in old log entries still rounds integers near 2^53", () => {
  assert.equal(restored(introducedIn.applications)[0], "9007199254740992");
});
