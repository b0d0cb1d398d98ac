import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Conversation, late, local, openDurably } from "../support/server/conversation.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** Resolves when the given number of clients are blocked. */
async function blocked(client: RawClient, count: number): Promise<void> {
  await until(
    async () => String(await client.call("INFO", "clients")).includes(`blocked_clients:${count}\r\n`),
    0,
  );
}

function pipeline(...commands: readonly string[]): Buffer {
  return Buffer.concat(commands.map((command) => encodeRequest(command.split(" "))));
}

test("a blocked client gets its reply in the order of its commands", async () => {
  for (const seed of [1, 2, 3, 4]) {
    const durable = await openDurably(2, seed);
    const ways = [new Conversation(local, seed), new Conversation(late(seed), seed)];
    for (const way of ways) await way.open(2);
    for (const conversation of [...ways, durable.conversation]) {
      const sends = pipeline("SET a 1", "BLPOP l 0", "GET a", "PING", "BLPOP l 0", "INCR a", "BLPOP l 0");
      conversation.take({ client: 0, sends });
      const [waiting] = conversation.clients;
      assert.equal(waiting!.received.toString(), "+OK\r\n");
      conversation.take({ client: 1, sends: pipeline("RPUSH l x y") });
      const popped = (element: string): string => `*2\r\n$1\r\nl\r\n$1\r\n${element}\r\n`;
      const expected = `+OK\r\n${popped("x")}$1\r\n1\r\n+PONG\r\n${popped("y")}:2\r\n`;
      assert.equal(waiting!.received.toString(), expected);
      assert.equal(conversation.clients[1]!.received.toString(), ":2\r\n");
    }
  }
});

test("a blocked client is listed, unblocked, killed, and removed when it disconnects", async () => {
  await using live = await LiveServer.start();
  using other = await RawClient.connect(live.port);
  using client = await RawClient.connect(live.port);
  const id = String(await client.call("CLIENT", "ID"));
  for (const [how, reply] of [
    [[], null],
    [["TIMEOUT"], null],
    [["ERROR"], "-UNBLOCKED client unblocked via CLIENT UNBLOCK"],
  ] as const) {
    client.send(encodeRequest(["BLPOP", "l", "0"]));
    await blocked(other, 1);
    assert.match(String(await other.call("CLIENT", "LIST", "ID", id)), / flags=b .* cmd=blpop /);
    assert.equal(await other.call("CLIENT", "UNBLOCK", id, ...how), 1);
    assert.deepEqual(await client.reply(), reply);
    assert.equal(await other.call("CLIENT", "UNBLOCK", id, ...how), 0);
  }
  client.send(encodeRequest(["BLPOP", "l", "0"]));
  await blocked(other, 1);
  assert.equal(await other.call("CLIENT", "KILL", "ID", id), 1);
  assert.deepEqual((await client.rest()).replies, []);
  const gone = await RawClient.connect(live.port);
  gone.send(pipeline("SET a 1", "BLPOP l 0", "SET b 1"));
  await blocked(other, 1);
  gone.socket.destroy();
  await blocked(other, 0);
  assert.equal(await other.call("RPUSH", "l", "x"), 1);
  assert.equal(await other.call("LLEN", "l"), 1);
  assert.equal(await other.call("EXISTS", "a"), 1);
  assert.equal(await other.call("EXISTS", "b"), 0, "its client was gone before its turn came");
});

test("a blocked client that half-closes is closed without a reply, and pops nothing", async () => {
  await using live = await LiveServer.start();
  using other = await RawClient.connect(live.port);
  for (const isAtOnce of [true, false]) {
    using client = await RawClient.connect(live.port);
    client.send(encodeRequest(["BLPOP", "l", "0"]));
    if (!isAtOnce) await blocked(other, 1);
    client.socket.end();
    assert.deepEqual((await client.rest()).replies, []);
  }
  assert.equal(await other.call("RPUSH", "l", "x"), 1);
  assert.equal(await other.call("LLEN", "l"), 1);
});

test("a client that disconnects while CLIENT PAUSE holds its command takes no element", async () => {
  await using live = await LiveServer.start();
  using operator = await RawClient.connect(live.port);
  for (const wait of ["BLPOP l 0", "BLMOVE l taken LEFT LEFT 0"]) {
    await operator.call("CLIENT", "PAUSE", 60_000, "WRITE");
    using worker = await RawClient.connect(live.port);
    worker.send(pipeline("PING", wait));
    await worker.reply();
    worker.socket.end();
    await operator.call("PING");
    await operator.pipeline([
      ["CLIENT", "UNPAUSE"],
      ["RPUSH", "l", "job"],
    ]);
    assert.deepEqual((await worker.rest()).replies, []);
    assert.equal(await operator.call("LPOP", "l"), "job");
  }
});

test("a disconnect is noticed after a long pipeline, and a reset before the next push", async () => {
  await using live = await LiveServer.start();
  using producer = await RawClient.connect(live.port);
  for (const isReset of [true, false]) {
    using worker = await RawClient.connect(live.port);
    worker.send(pipeline("BLMOVE l taken LEFT LEFT 0"));
    await blocked(producer, 1);
    // After an idle iteration, the kernel reports the two sockets in the order of their events.
    await setImmediate();
    await setImmediate();
    if (isReset) worker.socket.resetAndDestroy();
    else {
      worker.socket.end(encodeRequest(["SET", "k", "v".repeat(1_000_000)]));
      await worker.rest();
    }
    await producer.call("RPUSH", "l", "job");
    assert.equal(await producer.call("LPOP", "l"), "job");
  }
});

test("a blocking command returns null after its timeout", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  const startMs = performance.now();
  assert.equal(await client.call("BLPOP", "l", "0.05"), null);
  assert.ok(performance.now() - startMs >= 49);
  assert.equal(await client.call("BLMOVE", "l", "m", "LEFT", "LEFT", "0.001"), null);
});

test("a server closes while clients are blocked", async () => {
  const live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  client.send(encodeRequest(["BLPOP", "l", "0"]));
  using other = await RawClient.connect(live.port);
  await blocked(other, 1);
  await live.server.close();
  assert.deepEqual((await client.rest()).replies, []);
});
