import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { encodeIndex, indexField } from "../../src/rdb/file.ts";
import { RdbWriter } from "../../src/rdb/write-file.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const create = ["FT.CREATE", "i", "SCHEMA", "t", "TAG"];

function connect(cluster: ShardedProcesses, member: string): Promise<RawClient> {
  const { host, port } = cluster.addressOf(member);
  return RawClient.connect(port, host);
}

test("an index and a second shard exclude each other, until the shards are merged", async () => {
  await using cluster = await ShardedProcesses.start({ machines: 1 });
  {
    using client = await connect(cluster, "n1");
    await client.pipeline([create, ["HSET", "a", "t", "x"], ["HSET", "b", "t", "x"]]);
    for (const flags of [["--dry-run"], [], ["--force"]]) {
      const { code, stdout, stderr } = await cluster.run("shard", "split", ...flags);
      assert.equal(code, 1);
      assert.match(stdout + stderr, /search indexes, such as "i"/);
    }
  }
  await cluster.stopMachine("n1");
  const machine = cluster.startMachine("n1", 2);
  await cluster.until(() => /no shard can be added.*search indexes/.test(machine.recentOutput()));
  using home = await connect(cluster, "n1");
  assert.equal(await home.call("FT.DROPINDEX", "i"), "OK");
  await cluster.untilServing(2);

  using other = await connect(cluster, "n1.1");
  for (const client of [home, other]) {
    assert.match(String(await client.call(...create)), /^-ERR FT.CREATE cannot be used .*sharded cluster/);
    assert.deepEqual(
      await client.pipeline([
        ["FT.SEARCH", "i", "*"],
        ["FT.INFO", "i"],
        ["FT._LIST"],
        ["FT.DROPINDEX", "i", "DD"],
      ]),
      ["-i: no such index", "-i: no such index", [], "-Unknown Index name"],
    );
  }

  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  const saved = encodeIndex({ name: "i", words: create.slice(2), aliases: ["all"] });
  writeFileSync(file, new RdbWriter(9, { [indexField]: saved }).end());
  const imported = await cluster.run("import", file);
  assert.equal(imported.code, 1);
  assert.match(imported.stderr, /not copied: the search index i: .*sharded cluster/);

  assert.equal((await cluster.run("shard", "merge")).code, 0);
  assert.equal(await home.call(...create), "OK");
  assert.deepEqual(await home.call("FT.SEARCH", "i", "@t:{x}", "LIMIT", 0, 0), [2]);
});
