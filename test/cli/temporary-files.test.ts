import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Spool } from "../../src/migrate/spool.ts";
import { systemFiles } from "../../src/platform/disk/files.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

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

test("replacing a private file leaves no temporary file, whether it succeeds or fails", () => {
  using folder = new TemporaryFolder();
  const [file, directory] = [join(folder.path, "file"), join(folder.path, "directory")];
  mkdirSync(directory);
  for (const text of ["old", "new"]) systemFiles.replacePrivate(file, text);
  assert.throws(() => systemFiles.replacePrivate(directory, "secret"), /cannot write/);
  assert.equal(readFileSync(file, "utf8"), "new");
  assert.deepEqual(readdirSync(folder.path).sort(), ["directory", "file"]);
});
