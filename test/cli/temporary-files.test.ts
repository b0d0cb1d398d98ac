import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { Spool } from "../../src/migrate/spool.ts";

test("a spool deletes its own file and no other", async () => {
  const files = (): string[] =>
    readdirSync(tmpdir()).filter((name) => name.startsWith(`kvorum-${process.pid}-`));
  const kept = await Spool.create();
  const before = files();
  const removed = await Spool.create();
  assert.equal(files().length, before.length + 1);
  await removed.remove();
  assert.deepEqual(files(), before);
  await kept.remove();
});
