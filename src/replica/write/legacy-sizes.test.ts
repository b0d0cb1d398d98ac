import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { introducedIn } from "../../engine/version.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { versionForSize } from "./legacy-sizes.ts";

test("a RESTORE payload that is longer than a value waits until all members are upgraded", () => {
  const words = ["RESTORE", "k", "0"].map((word) => Buffer.from(word));
  const args = encodeArguments([...words, Buffer.alloc(limits.valueBytesMax + 1)]);
  assert.equal(versionForSize(commandOf(args), args), introducedIn.longCommands);
  args.end[3]!--;
  assert.equal(versionForSize(commandOf(args), args), introducedIn.longArguments);
});
