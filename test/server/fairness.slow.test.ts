import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { fill } from "../support/server/fill.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { Neighbour } from "../support/server/neighbour.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { repeatWhile } from "../support/until.ts";

/**
 * Whatever one client asks for, the others are served in between. The clients share the server's event loop, so the
 * order of their replies does not depend on how the OS schedules processes.
 */
const keys = 200_000;

test("KEYS over 200,000 keys yields to other clients, and returns all existing keys", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  using other = await RawClient.connect(node.port);
  await fill(client, keys);
  // Both are received in one piece: when the first is answered, the second has begun.
  client.send("*1\r\n$6\r\nDBSIZE\r\n*2\r\n$4\r\nKEYS\r\n$1\r\n*\r\n*1\r\n$6\r\nDBSIZE\r\n");
  assert.equal(await client.reply(), keys);
  let between = 0;
  while (client.buffered === 0 && between < 3) {
    assert.equal(await other.call("SET", `new:${between}`, "x"), "OK");
    if (client.buffered === 0) between++;
  }
  assert.equal(between, 3, "commands of another client that were answered before KEYS was");
  const [found, size] = await client.replies(2);
  const listed = new Set(found as string[]);
  assert.equal(listed.size, (found as string[]).length, "no key twice");
  for (let i = 0; i < keys; i++) assert.ok(listed.has(`key:${i}`), `key:${i}`);
  assert.ok(Number(size) >= keys + 3);
});

const count = limits.elementsAtOnce * 12;
const numbers = Array.from({ length: count }, (_, i) => `${(i * 7919) % count}`);

test("SORT of a large collection writes no log", async () => {
  using folder = new TemporaryFolder();
  await using node = await SpawnedNode.startIn(folder.path);
  using client = await RawClient.connect(node.port);
  await client.call("RPUSH", "l", ...numbers);
  const logged = async (): Promise<string> =>
    /aof_current_size:\d+/.exec(String(await client.call("INFO", "persistence")))![0];
  const before = await logged();
  assert.equal(((await client.call("SORT", "l")) as string[]).length, count);
  assert.equal(await logged(), before);
});

test("commands that scan a whole large collection yield to other clients", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("SADD", "s", ...numbers);
  await client.call("RPUSH", "l", ...numbers);
  const neighbour = await Neighbour.moveIn(node.port);
  for (const words of [
    ["SORT", "l"],
    ["SORT_RO", "s", "ALPHA"],
    ["SINTER", "s", "s"],
    ["ZUNION", "1", "s"],
  ]) {
    const answered = neighbour.answered;
    assert.equal(((await client.call(...words)) as string[]).length, count);
    const between = neighbour.answered - answered;
    assert.ok(between >= 3, `${words}: ${between} answers`);
  }
  await neighbour.moveOut();
});

test("many KEYS at once take turns, and others are served between any two slices", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await fill(client, keys);
  const neighbour = await Neighbour.moveIn(node.port);
  await neighbour.answeredAgain(20);
  const listers = await Promise.all(Array.from({ length: 30 }, () => RawClient.connect(node.port)));
  const before = neighbour.answered;
  const lists = await Promise.all(listers.map((lister) => lister.call("KEYS", "none*such")));
  const answered = neighbour.answered - before;
  assert.ok(lists.every((list) => (list as string[]).length === 0));
  assert.ok(answered > 3 * (keys / limits.keysPerSlice), `${answered} answers meanwhile`);
  await neighbour.moveOut();
  for (const lister of listers) lister[Symbol.dispose]();
});

test("a client that leaves while its KEYS is answered leaves nothing behind", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  await fill(client, keys);
  for (let i = 0; i < 5; i++) {
    using lister = await RawClient.connect(live.port);
    lister.send("*2\r\n$4\r\nKEYS\r\n$1\r\n*\r\n*1\r\n$6\r\nDBSIZE\r\n");
  }
  await repeatWhile(
    () => live.server.clients.size > 1,
    async () => {
      assert.equal(await client.call("DBSIZE"), keys);
    },
  );
  assert.equal(((await client.call("KEYS", "key:77?")) as string[]).length, 10);
});
