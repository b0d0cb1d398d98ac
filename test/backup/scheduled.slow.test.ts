import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const everySecond = ["--backup-interval", "1", "--backup-keep", "2"];

test("a node writes backups on a schedule, keeps the newest, and leaves other files alone", async () => {
  using folder = new TemporaryFolder();
  const [data, backups] = [join(folder.path, "n1"), join(folder.path, "backups")];
  const files = (): string[] => readdirSync(backups).sort();
  const seen = new Set<string>();
  {
    await using node = await SpawnedNode.startIn(data, "--backup-dir", backups, ...everySecond);
    await using client = await RawClient.connect(node.port);
    await client.call("SET", "greeting", "hello");
    await node.running.sees(/backup n1-\S+\.kvorum: 1 keys/, "stderr");
    await until(() => {
      for (const name of files()) seen.add(name);
      return seen.size > 0;
    });
    for (const name of ["notes.txt", "n2-2020-01-01T00-00-00.000Z.kvorum"])
      writeFileSync(join(backups, name), "of somebody else");
    // The first backups have been replaced by later ones.
    await until(() => !files().some((name) => seen.has(name)) && files().length <= 5, 50);
  }
  const left = files();
  assert.ok(left.includes("notes.txt") && left.includes("n2-2020-01-01T00-00-00.000Z.kvorum"));
  const own = left.filter((name) => name.startsWith("n1-"));
  assert.ok(own.length > 0 && own.every((name) => name.endsWith(".kvorum")), `${own}`);
  const restored = join(folder.path, "restored");
  const { code, stderr } = await runKvorum(["restore", join(backups, own.at(-1)!), "--data", restored]);
  assert.equal(code, 0, stderr);
  await using node = await SpawnedNode.startIn(restored);
  await using client = await RawClient.connect(node.port);
  assert.equal(String(await client.call("GET", "greeting")), "hello");
});

test("a failed backup is reported in the log and the metrics, and the node keeps running", async () => {
  using folder = new TemporaryFolder();
  const backups = join(folder.path, "backups");
  writeFileSync(backups, "a file stands in the way");
  const port = await reservePort();
  const http = ["--http-listen", `127.0.0.1:${port}`];
  const options = ["--backup-dir", backups, ...everySecond, ...http];
  await using node = await SpawnedNode.startIn(join(folder.path, "n1"), ...options);
  await node.running.sees(/the backup into \S+ failed: /, "stderr");
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  assert.match(text, /^kvorum_backup_ok 0$/m);
  await using client = await RawClient.connect(node.port);
  assert.equal(await client.call("SET", "key", "value"), "OK");
});
