import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { converse } from "../support/server-harness.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll } from "../support/until.ts";

test("BGSAVE CANCEL aborts a snapshot, BGREWRITEAOF takes one, and INFO reports both", async () => {
  using folder = new TemporaryFolder();
  await using node = await SpawnedNode.startForLong(join(folder.path, "n1"));
  const idleInfo = (): Promise<string> =>
    poll(async () => {
      const info = await converse(node.port, ["info persistence"]);
      return info.includes("aof_rewrite_in_progress:0") && info;
    });
  await converse(node.port, ["set a 1"]);
  assert.match(await idleInfo(), /rdb_last_bgsave_time_sec:-1/);
  assert.match(await converse(node.port, ["bgsave", "bgsave cancel"]), /started.*cancelled/s);
  assert.match(await idleInfo(), /rdb_changes_since_last_save:[1-9].*rdb_last_bgsave_status:ok/s);
  assert.match(await converse(node.port, ["bgrewriteaof", "info"]), /started.*aof_rewrite_in_progress:1/s);
  assert.match(await idleInfo(), /rdb_changes_since_last_save:0.*rdb_last_bgsave_time_sec:\d.*rdb_saves:2/s);
});
