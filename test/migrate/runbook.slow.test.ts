import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { program, Running } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { Load, Store } from "./following.ts";

test("the runbook in the manual migrates and rolls back without losing a write", redis, async () => {
  await using server = await startRedis();
  await using node = await LiveServer.start();
  using theirs = new Store(server);
  using ours = new Store(node);
  await theirs.call("SET first 1");
  using folder = new TemporaryFolder();
  const page = readFileSync(join(import.meta.dirname, "../../../docs/guides/migration.md"), "utf8");
  const runbook = page.split("\n## ").find((section) => section.startsWith("Migrate and roll back"))!;
  const lines = [
    `kvorum() { "${process.execPath}" "${program}" "$@"; }`,
    'stop_writes() { echo "stop"; read line; }',
    'start_app() { echo "start $1"; read line; }',
    ...[...runbook.matchAll(/```sh\n(.*?)```/gs)].map(([, commands]) => commands),
  ];
  const environment = { REDIS: theirs.address, KVORUM: ours.address };
  const shell = new Running("sh", ["-c", lines.join("\n")], { directory: folder.path, environment });
  let increments = 0;
  for (const [from, to] of [
    [theirs, ours],
    [ours, theirs],
  ] as const) {
    const load = new Load(from);
    await shell.sees(/^stop$/m);
    await load.progress();
    await load.stop();
    increments += load.rounds;
    assert.match(await shell.type("\n", /start .*\n/), new RegExp(`start ${to.address}`));
    assert.equal(Number(await to.call("GET counter")), increments);
    assert.equal(String(await to.call("GET first")), "1");
    shell.process.stdin!.write("\n");
  }
  assert.equal((await shell.ended).code, 0);
});
