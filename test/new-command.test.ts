import assert from "node:assert/strict";
import { test } from "node:test";
import type { Change } from "../src/engine/state/changes.ts";
import { row } from "./support/new-command.ts";

const { LiveServer } = await import("./support/server/live-server.ts");
const { RawClient } = await import("./support/server/raw-client.ts");
const { EngineClient } = await import("./support/engine/harness.ts");
const { commandsPage } = await import("../scripts/docs.ts");
const { help } = await import("../src/cli/shell/help.ts");
const { default: colors } = await import("picocolors");

test("a command with one definition and one handler runs alone, in a transaction and in a session", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  await client.call("SET", "k", "loud");
  assert.equal(await client.call("shout", "k"), 4);
  for (const words of [["MULTI"], ["SET", "k", "louder"], ["SHOUT", "k"]]) await client.call(...words);
  assert.deepEqual(await client.call("EXEC"), ["OK", 6]);
  const session = String(await client.call("SESSION", "OPEN", "1000"));
  for (let i = 0; i < 2; i++)
    assert.equal(await client.call("SESSION", "ID", session, "1", "1", "SHOUT", "k"), 6);
  assert.equal(await client.call("GET", "k"), "LOUDER");
});

test("COMMAND, the ACL categories, help and docs know it", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  const [info] = (await client.call("COMMAND", "INFO", "shout")) as unknown[][];
  assert.deepEqual(info!.slice(0, 6), ["shout", 2, ["write", "denyoom", "fast"], 1, 1, 1]);
  const docs = (await client.call("COMMAND", "DOCS", "shout")) as unknown[];
  assert.ok(JSON.stringify(docs).includes(row.summary));
  for (const category of ["string", "write", "fast"]) {
    const named = await client.call("COMMAND", "LIST", "FILTERBY", "ACLCAT", category);
    assert.ok((named as string[]).includes("shout"), category);
  }
  assert.deepEqual(await client.call("COMMAND", "GETKEYS", "SHOUT", "k"), ["k"]);
  assert.match(commandsPage(), /`SHOUT key` \| Writes the value of a key in capital letters/);
  assert.ok(help(["shout"], 80, colors.createColors(false)).includes(row.summary));
});

test("its limits apply: wrong arguments, long keys, full memory, and work in a transaction", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  assert.equal(await client.call("SHOUT"), "-ERR wrong number of arguments for 'shout' command");
  assert.match(String(await client.call("SHOUT", "k".repeat(70_000))), /^-TOO_LARGE key exceeds the limit/);
  await client.call("CONFIG", "SET", "busy-reply-threshold", "20");
  await client.call("SET", "k", "v".repeat(4_000_000));
  for (const words of [["MULTI"], ...Array.from({ length: 6 }, () => ["SHOUT", "k"])])
    await client.call(...words);
  assert.match(String(await client.call("EXEC")), /^-EXECABORT .*TOO_LARGE/);
  await client.call("CONFIG", "SET", "maxmemory", "1");
  assert.match(String(await client.call("SHOUT", "k")), /^-OOM /);
});

test("its changes are reported under its registered event name", () => {
  const client = new EngineClient();
  const received: Change[] = [];
  client.run("SET", "k", "v");
  client.engine.changes.listen((changes) => received.push(...changes));
  client.run("SHOUT", "k");
  client.run("SHOUT", "absent");
  assert.deepEqual(
    received.map(({ event, key }) => `${event} ${key}`),
    ["shout k"],
  );
});
