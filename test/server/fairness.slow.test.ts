import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { fill } from "../support/server/fill.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { Neighbour } from "../support/server/neighbour.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** Whatever one client asks for, the others are served in between. */
const keys = 200_000;

test("KEYS over 200,000 keys yields to other clients, and returns all existing keys", async () => {
  await using node = await SpawnedNode.start();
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

test("commands that scan a whole large collection yield to other clients, and SORT writes no log", async () => {
  using folder = new TemporaryFolder();
  await using node = await SpawnedNode.startIn(folder.path);
  using client = await RawClient.connect(node.port);
  const count = limits.elementsAtOnce * 12;
  const numbers = Array.from({ length: count }, (_, i) => `${(i * 7919) % count}`);
  await client.call("SADD", "s", ...numbers);
  await client.call("RPUSH", "l", ...numbers);
  const logged = async (): Promise<string> =>
    /aof_current_size:\d+/.exec(String(await client.call("INFO", "persistence")))![0];
  const before = await logged();
  assert.equal(((await client.call("SORT", "l")) as string[]).length, count);
  assert.equal(await logged(), before);
  const neighbour = await Neighbour.moveIn(node.port);
  for (const words of [
    ["SORT", "l"],
    ["SORT_RO", "s", "ALPHA"],
    ["SINTER", "s", "s"],
    ["ZUNION", "1", "s"],
  ]) {
    // Takes the best of several attempts, because on a busy machine the neighbour may not be scheduled.
    // During one long event loop iteration it never gets three replies.
    let between = 0;
    for (let i = 0; i < 20 && between < 3; i++) {
      await neighbour.answeredAgain(1);
      const answered = neighbour.answered;
      assert.equal(((await client.call(...words)) as string[]).length, count);
      between = neighbour.answered - answered;
    }
    assert.ok(between >= 3, `${words}: ${between} answers`);
  }
  await neighbour.moveOut();
});

test("many KEYS at once take turns, and others are served between any two slices", async () => {
  await using node = await SpawnedNode.start();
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
  while (live.server.clients.size > 1) assert.equal(await client.call("DBSIZE"), keys);
  assert.equal(((await client.call("KEYS", "key:77?")) as string[]).length, 10);
});

test("DEBUG SLEEP keeps its own connection waiting, in order, and no other", async () => {
  await using node = await SpawnedNode.start();
  using sleeper = await RawClient.connect(node.port);
  using other = await RawClient.connect(node.port);
  sleeper.send("*3\r\n$5\r\nDEBUG\r\n$5\r\nSLEEP\r\n$3\r\n0.4\r\n*1\r\n$6\r\nDBSIZE\r\n");
  let between = 0;
  while (sleeper.buffered === 0) {
    assert.equal(await other.call("SET", "k", "v"), "OK");
    between++;
  }
  assert.ok(between > 3, `${between} commands of another client were answered meanwhile`);
  assert.deepEqual(await sleeper.replies(2), ["OK", 1]);
});
