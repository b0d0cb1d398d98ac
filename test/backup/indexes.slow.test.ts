import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { runKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

async function output(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runKvorum(args);
  assert.equal(code, 0, stderr);
  return stdout;
}

test("a backup and a point-in-time restore keep the indexes and aliases of their time", async () => {
  using folder = new TemporaryFolder();
  const [source, backup] = [join(folder.path, "source"), join(folder.path, "backup.kvorum")];
  {
    await using node = await SpawnedNode.startIn(source);
    using client = await RawClient.connect(node.port);
    const run = (...lines: readonly string[]) => client.pipeline(lines.map((line) => line.split(" ")));
    await run("FT.CREATE books PREFIX 1 book: SCHEMA title TEXT", "HSET book:1 title dunes");
    await run("FT.ALIASADD shelf books", "FT.ALTER shelf SCHEMA ADD title AS name TAG");
    await output("backup", backup, "-c", `127.0.0.1:${node.port}`);
    await run("FT.CREATE years PREFIX 1 book: SCHEMA year NUMERIC", "HSET book:2 title dune year 1965");
    assert.deepEqual(await run("FT.DROPINDEX books DD", "DBSIZE"), ["OK", 0]);
  }
  const [drop] = (await output("dump-log", source, "--command", "ft.dropindex")).match(/^\d+/m)!;
  for (const [name, args, indexes, found] of [
    ["from-backup", [backup], ["books"], [1, "book:1"]],
    ["before-drop", [source, "--before", drop], ["books", "years"], [2, "book:1", "book:2"]],
  ] as const) {
    const directory = join(folder.path, name);
    await output("restore", ...args, "--data", directory, "--id", name);
    await using node = await SpawnedNode.startIn(directory, "--id", name);
    using client = await RawClient.connect(node.port);
    assert.deepEqual(((await client.call("FT._LIST")) as string[]).sort(), indexes);
    assert.deepEqual(
      await client.call("FT.SEARCH", "shelf", "dune", "NOCONTENT", "SORTBY", "name", "DESC"),
      found,
    );
  }
});
