import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../test/support/engine/harness.ts";
import { memoryReplica, VirtualNode } from "../../../test/support/server/virtual-node.ts";
import { VirtualTime } from "../../../test/support/virtual-time.ts";
import { sleep } from "../../platform/clock.ts";
import { DONE } from "../../replica/contract.ts";
import { MemoryReplica } from "../../replica/memory.ts";

test("a node accepts its configured databases and those that have keys, without waiting for a tick", async () => {
  using time = new VirtualTime();
  for (const [databases, used, count] of [
    [32, 0, 32],
    [4, 0, 4],
    [4, 9, 10],
  ] as const) {
    const client = Object.assign(newestClient(), { db: used });
    client.run("SET", "old", 1);
    await using node = await VirtualNode.start(time, { databases }, new MemoryReplica(client.engine, time));
    const startMs = time.monotonicMs();
    const replies = await node.connect()(`SELECT ${count}; SELECT ${count - 1}; SET k 1; MOVE k ${count}`);
    assert.deepEqual(replies, ["-ERR", "OK", "OK", "-ERR"]);
    assert.ok(time.monotonicMs() - startMs < 10);
    assert.equal(client.engine.settings.storedDatabases, count);
  }
});

test("a tick stores only settings that differ, and clears the renames of a member that has left", async () => {
  using time = new VirtualTime();
  for (const [changes, stored, databases, renames] of [
    [{}, undefined, undefined, []],
    [{ renamedCommands: "del " }, undefined, 16, [["n1", "del "]]],
    [{ databases: 21 }, ["n1", 20, ""], 21, []],
    [{ databases: 4 }, ["n2", 20, "del "], 20, []],
  ] as const) {
    const client = newestClient();
    if (stored !== undefined) client.run("KVORUM", "CONFIGURE", ...stored);
    await using node = await VirtualNode.start(time, changes, new MemoryReplica(client.engine, time));
    await sleep(time, 150);
    const { storedDatabases, memberRenames } = client.engine.settings;
    assert.deepEqual([storedDatabases, [...memberRenames]], [databases, renames]);
    assert.equal(node.server.engineSettings.isSettled((databases ?? 16) - 1), true);
    assert.equal(node.server.engineSettings.isSettled(databases ?? 16), false);
  }
});

test("until the settings are stored, only the commands that depend on them wait", async () => {
  using time = new VirtualTime();
  const replica = memoryReplica(time);
  const submit = replica.submit.bind(replica);
  replica.submit = (request) => {
    if (request.command.fullName !== "kvorum|configure") return submit(request);
    request.origin.out.error("CLUSTERDOWN no leader is known");
    return DONE;
  };
  await using node = await VirtualNode.start(time, { databases: 32 }, replica);
  const admitted = ["15; SET k 1", "16; PING", "16; INFO none", "16; MULTI; DISCARD", "16; UNWATCH"];
  const held = ["15; EVAL return 0", "15; SWAPDB 0 1", "16; GET k", "16; WATCH k", "16; MULTI; PING"];
  const cases = [...admitted, ...held, "16; MULTI; UNWATCH", "16; MULTI; EXEC", "16; SLOWLOG LEN"];
  const replies = await Promise.all(cases.map((pipeline) => node.connect()(`SELECT ${pipeline}`)));
  assert.deepEqual(
    cases.filter((_, i) => !replies[i]!.some((reply) => reply.startsWith("-"))),
    admitted,
  );
  assert.deepEqual(new Set(replies.slice(5, 10).map((all) => all.at(-1))), new Set(["-CLUSTERDOWN"]));
});
