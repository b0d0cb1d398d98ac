import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { LATER } from "../../src/replica/contract.ts";
import { Chance } from "../support/chance.ts";
import { LateReplica } from "../support/late-replica.ts";
import { Conversation, late, local, type MakeReplica } from "../support/server/conversation.ts";
import { fill } from "../support/server/fill.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { repeatWhile, until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** How connections are closed, and how the node shuts down. */
test("a client over the limit gets an error and is closed, and can connect when another has left", async () => {
  await using live = await LiveServer.start({ maxclients: 2 });
  using first = await RawClient.connect(live.port);
  using second = await RawClient.connect(live.port);
  assert.deepEqual([await first.call("DBSIZE"), await second.call("DBSIZE")], [0, 0]);
  for (const hello of ["*1\r\n$6\r\nDBSIZE\r\n", "*1\r\n$4\r\nPING\r\n"]) {
    using third = await RawClient.connect(live.port);
    third.send(hello);
    assert.deepEqual((await third.rest()).replies, ["-ERR max number of clients reached"]);
  }
  assert.equal(live.server.stats.rejectedClients, 2);
  second.socket.end();
  await second.rest();
  using fourth = await RawClient.connect(live.port);
  assert.equal(await fourth.call("DBSIZE"), 0);
  assert.equal(await first.call("DBSIZE"), 0);
});

test("an idle client is closed, a busy one is not", async () => {
  await using live = await LiveServer.start({ idleMsMax: 300 });
  using idle = await RawClient.connect(live.port);
  using silent = await RawClient.connect(live.port);
  using busy = await RawClient.connect(live.port);
  assert.equal(await idle.call("DBSIZE"), 0);
  idle.send("*2\r\n$3\r\nGET\r\n");
  const startMs = performance.now();
  await repeatWhile(
    () => !idle.isClosed || !silent.isClosed,
    async () => {
      assert.equal(await busy.call("DBSIZE"), 0);
    },
  );
  assert.ok(performance.now() - startMs >= 200, "not before its time");
});

test("an idle client that reads no replies is disconnected", async () => {
  const conversation = new Conversation(local, 1, { idleMsMax: 10_000 });
  await conversation.open(2);
  conversation.take({ client: 0, sends: encodeRequest(["SET", "big", Buffer.alloc(2_000_000)]) });
  conversation.take({ client: 0, does: "stop reading" });
  conversation.take({ client: 0, sends: encodeRequest(["GET", "big"]) });
  conversation.take({ passesMs: 6_000 });
  conversation.take({ client: 1, sends: encodeRequest(["DBSIZE"]) });
  for (const ms of [6_000, 100]) conversation.take({ passesMs: ms });
  assert.equal(conversation.clients[0]!.isClosed, true);
  assert.equal(conversation.clients[1]!.isClosed, false);
});

test("a client that is waiting for a reply is not idle", async () => {
  const conversation = new Conversation(
    (replica) => ({
      submit: () => LATER,
      store: replica.store,
      waiting: replica.waiting,
      availability: replica.availability,
      unavailability: undefined,
      persistence: undefined,
      status: undefined,
      writeTimes: undefined,
      administration: undefined,
      leads: true,
      countHolders: () => ({ end() {} }),
      close: async () => {},
    }),
    1,
    { idleMsMax: 10_000 },
  );
  await conversation.open(1);
  conversation.take({ client: 0, sends: encodeRequest(["GET", "k"]) });
  for (const ms of [20_000, 100]) conversation.take({ passesMs: ms });
  assert.equal(conversation.clients[0]!.isClosed, false);
});

test("a half-closed client gets its replies before the server closes the connection", async () => {
  const count = 50_000;
  for (const makeReplica of [local, late(3)]) {
    await using live = await LiveServer.start({}, makeReplica);
    using client = await RawClient.connect(live.port);
    client.send(Buffer.alloc(count * increment.length, increment));
    client.socket.end();
    const { replies } = await client.rest();
    assert.equal(replies.length, count);
    assert.deepEqual([replies[0], replies.at(-1)], [1, count]);
  }
});

const increment = encodeRequest(["INCR", "counter"]);

test("a client that half-closes and only then reads gets everything", async () => {
  for (let seed = 0; seed < 20; seed++) {
    const conversation = new Conversation(seed % 2 === 0 ? local : late(seed), seed);
    await conversation.open(1);
    const big = Buffer.alloc(300_000, "x");
    const gets = Array.from({ length: 30 }, () => encodeRequest(["GET", "big"]));
    conversation.take({ client: 0, does: "stop reading" });
    conversation.take({ client: 0, sends: Buffer.concat([encodeRequest(["SET", "big", big]), ...gets]) });
    conversation.take({ client: 0, does: "end" });
    assert.ok(conversation.clients[0]!.received.length < 2_000_000);
    conversation.take({ client: 0, does: "read again" });
    assert.equal(conversation.clients[0]!.received.length, 5 + 30 * (big.length + 11), `seed ${seed}`);
    assert.equal(conversation.clients[0]!.isClosed, true);
  }
});

test("a server that closes answers what it has received, also to a client that reads late", async () => {
  for (let seed = 0; seed < 20; seed++) {
    const conversation = new Conversation(seed % 2 === 0 ? local : late(seed), seed);
    await conversation.open(2);
    const [busy, idle] = conversation.clients;
    const big = Buffer.alloc(300_000, "x");
    const gets = Array.from({ length: 30 }, () => encodeRequest(["GET", "big"]));
    conversation.take({ client: 0, sends: encodeRequest(["SET", "big", big]) });
    conversation.take({ client: 0, does: "stop reading" });
    conversation.take({ client: 0, sends: Buffer.concat(gets) });
    const received = gets.length - busy!.unread.length / gets[0]!.length;
    const closed = conversation.server.close();
    busy!.isReading = true;
    busy!.send(encodeRequest(["SET", "late", "x"]));
    await conversation.settle(closed);
    const whole = 5 + Math.floor(received) * (big.length + 11);
    assert.equal(busy!.received.length, whole, `seed ${seed}`);
    assert.deepEqual([busy!.isClosed, idle!.isClosed, idle!.received.length], [true, true, 0]);
  }
});

test("a stopping server is idle while it waits for a client that does not read", async () => {
  const conversation = new Conversation(local, 1);
  await conversation.open(1);
  conversation.take({ client: 0, does: "stop reading" });
  conversation.take({ client: 0, sends: encodeRequest(["SETRANGE", "big", 5_000_000, "x"]) });
  conversation.take({ client: 0, sends: encodeRequest(["GET", "big"]) });
  const closed = conversation.server.close();
  await new Promise(setImmediate);
  // This throws if the event loop stays busy.
  conversation.rest();
  assert.equal(conversation.server.clients.size, 1);
  conversation.take({ passesMs: limits.shutdownMsMax });
  await conversation.settle(closed);
  conversation.rest();
  assert.equal(conversation.server.clients.size, 0);
});

test("a client that is closed in the middle of sending gets the replies to its earlier commands", async () => {
  await using live = await LiveServer.start();
  const get = encodeRequest(["GET", "k"]);
  const endings: readonly (readonly [ending: string, reply: string])[] = [
    ["*1\r\n$4\r\nQUIT\r\n", "OK"],
    ["*1\r\n$x\r\n", "-ERR Protocol error: invalid bulk length"],
  ];
  for (const [ending, reply] of endings) {
    using client = await RawClient.connect(live.port);
    await client.call("SET", "k", "x".repeat(1_000));
    client.socket.pause();
    client.send(Buffer.concat([Buffer.alloc(3_000 * get.length, get), Buffer.from(ending)]));
    // Far more than the OS buffers for a socket, so this is never sent unless the other end reads.
    const flood = Buffer.alloc(400_000 * get.length, get);
    const isSent = new Promise((resolve) => client.socket.write(flood, resolve));
    await isSent;
    client.socket.resume();
    const { replies } = await client.rest();
    assert.deepEqual([replies.length, replies.at(-1)], [3_001, reply]);
  }
});

test("while the last replies wait for their client, its further input is read and discarded", async () => {
  for (let seed = 0; seed < 10; seed++) {
    const conversation = new Conversation(seed % 2 === 0 ? local : late(seed), seed);
    await conversation.open(1);
    const [client] = conversation.clients;
    const echoes = ["x", "xx"].map((word) => encodeRequest(["ECHO", word]));
    conversation.take({ client: 0, does: "stop reading" });
    conversation.take({ client: 0, sends: Buffer.concat([...echoes, quit]) });
    conversation.take({ client: 0, sends: Buffer.alloc(1_000_000, quit) });
    assert.deepEqual([client!.unread.length, client!.isClosed], [0, false]);
    conversation.take({ client: 0, does: "read again" });
    assert.deepEqual(
      [client!.received.toString(), client!.isClosed],
      ["$1\r\nx\r\n$2\r\nxx\r\n+OK\r\n", true],
    );
  }
});

const quit = encodeRequest(["QUIT"]);

test("a client that never closes its end is dropped after a timeout", async () => {
  await using live = await LiveServer.start();
  const socket = net.connect({ port: live.port, host: "127.0.0.1", allowHalfOpen: true });
  const failed = once(socket, "error");
  socket.write("SET a b\nQUIT\n");
  assert.equal((await text(socket)).toString(), "OK\n");
  await until(() => live.server.clients.size === 0, 0);
  // Its further input is discarded until the server closes the socket.
  const talk = setInterval(() => socket.write("GET a\n"), 20);
  await failed;
  clearInterval(talk);
});

test("on SIGTERM, accepted commands are answered and the process exits with 0, even with clients connected", async () => {
  await using node = await SpawnedNode.start();
  using idle = await RawClient.connect(node.port);
  using half = await RawClient.connect(node.port);
  using lister = await RawClient.connect(node.port);
  using client = await RawClient.connect(node.port);
  assert.equal(await idle.call("DBSIZE"), 0);
  half.send("*2\r\n$3\r\nGET\r\n");
  await fill(lister, 30_000);
  // Both are received at once: when the first is answered, the second is accepted.
  lister.send(Buffer.concat([encodeRequest(["DBSIZE"]), encodeRequest(["KEYS", "*"])]));
  assert.equal(await lister.reply(), 30_000);
  client.send(Buffer.alloc(100_000 * increment.length, increment));
  assert.equal(await client.reply(), 1);
  node.running.process.kill("SIGTERM");
  const { replies } = await client.rest();
  for (const [i, reply] of replies.entries()) assert.equal(reply, i + 2);
  const [keys] = (await lister.rest()).replies as [string[]];
  assert.ok(keys.length >= 30_000, `${keys.length} keys listed`);
  assert.deepEqual((await idle.rest()).replies, []);
  assert.deepEqual((await half.rest()).replies, []);
  assert.equal((await node.running.ended).code, 0);
});

test("replies over the limit disconnect only their own client", async () => {
  using _limits = lowerLimits({ outputBytesMax: 268_435_456 });
  await using live = await LiveServer.start({}, answersLater);
  using client = await RawClient.connect(live.port);
  using other = await RawClient.connect(live.port);
  await client.call("SET", "big", Buffer.alloc(limits.valueBytesMax));
  // All of them are accepted before the first is answered, so it is too late for backpressure.
  client.socket.pause();
  const count = 2 * (limits.outputBytesMax / limits.valueBytesMax);
  client.send(Buffer.concat(Array.from({ length: count }, () => encodeRequest(["GET", "big"]))));
  await repeatWhile(
    () => live.server.clients.size === 2,
    async () => {
      assert.equal(await other.call("DBSIZE"), 1);
    },
  );
  assert.equal(live.server.stats.overflowedClients, 1);
  assert.equal(await other.call("DBSIZE"), 1);
});

const answersLater: MakeReplica = (replica, clock) =>
  new LateReplica(replica, clock, new Chance(1), { fullPercent: 0, donePercent: 0 });
