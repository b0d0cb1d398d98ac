import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runKvorum } from "../support/command-line.ts";
import { S3Server, s3Server } from "../support/s3-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { outputOf } from "../support/sharded-tools.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

test("a bucket alone restores the latest state, and the state just before a FLUSHALL", s3Server, async () => {
  using folder = new TemporaryFolder();
  await using s3 = await S3Server.start("backups");
  const { environment } = s3;
  const kvorum = async (...args: string[]): Promise<string> =>
    outputOf(await runKvorum(args, { environment }));
  {
    const backups = ["--backup-dir", "s3://backups", "--backup-log-interval", "1"];
    await using node = await SpawnedNode.startWith(
      { environment },
      "--data",
      join(folder.path, "lost"),
      ...backups,
    );
    const archive = join(s3.path, "backups/log");
    await until(() => existsSync(archive) && readdirSync(archive).length > 0, 20);
    using client = await RawClient.connect(node.port);
    for (const line of ["SET a 1", "SET a 2", "FLUSHALL", "SET b 3"])
      assert.equal(await client.call(...line.split(" ")), "OK");
    assert.equal(await node.running.stop(), 0);
  }
  const [flush] = /^\d+/m.exec(await kvorum("dump-log", "s3://backups", "--command", "flushall"))!;
  for (const [option, position, values] of [
    ["--before", flush, ["2", null]],
    ["--until", "latest", [null, "3"]],
  ] as const) {
    const data = join(folder.path, position);
    await kvorum("restore", "s3://backups", "--data", data, option, position);
    await using node = await SpawnedNode.startIn(data);
    using client = await RawClient.connect(node.port);
    assert.deepEqual(await client.call("MGET", "a", "b"), values);
  }
});
