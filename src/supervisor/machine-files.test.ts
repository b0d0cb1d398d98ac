import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { TemporaryFolder } from "../../test/support/temporary-folder.ts";
import { systemDisk } from "../platform/disk/disk-system.ts";
import { MachineFiles } from "./machine-files.ts";

test("a log whose identity file is missing counts as data, so that it is never erased", async () => {
  using folder = new TemporaryFolder();
  const files = new MachineFiles(systemDisk, folder.path);
  await files.prepare(1, 7);
  assert.equal(await files.hasData(1), false);
  mkdirSync(join(folder.path, "shard-1/wal"));
  writeFileSync(join(folder.path, "shard-1/wal/1.log"), "");
  assert.equal(await files.hasData(1), true);
});
