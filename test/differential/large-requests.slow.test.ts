import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { KvClient } from "../../src/client/index.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Cluster } from "../support/cluster.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { until } from "../support/until.ts";
import type { Address } from "./link.ts";

type Requests = Readonly<Record<string, () => readonly Buffer[]>>;

const request = (...words: readonly (string | Buffer)[]): Buffer => encodeRequest(words);
const transaction = (...commands: readonly Buffer[]): Buffer[] => [
  request("MULTI"),
  ...commands,
  request("EXEC"),
];
const repeated = (command: Buffer, times: number): Buffer => Buffer.alloc(command.length * times, command);

/** Requests with `count` arguments or commands. */
function manyArguments(count: number): Requests {
  const numbers = Array.from({ length: count }, (_, i) => `$${String(i).length}\r\n${i}\r\n`);
  const bulks = Buffer.from(numbers.join(""));
  const withNumbers = (...words: readonly string[]): Buffer[] => [
    Buffer.from(
      `*${words.length + count}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`,
    ),
    bulks,
  ];
  return {
    MSET: () => withNumbers("MSET"),
    MGET: () => withNumbers("MGET"),
    DEL: () => withNumbers("DEL"),
    HSET: () => [...withNumbers("HSET", "hash"), request("HGET", "hash", `${count - 2}`)],
    RPUSH: () => [...withNumbers("RPUSH", "list"), request("LRANGE", "list", "-3", "-1")],
    EVAL: () => withNumbers("EVAL", "return {#ARGV, ARGV[#ARGV]}", "0"),
    MULTI: () => transaction(repeated(request("INCR", "n"), count)),
  };
}

const task = Buffer.alloc(7_000_000, "task ");
const element = Buffer.alloc(limits.elementBytesMax, "element ");

const largeValues: Requests = {
  "a task of 7 MB, as Celery sends and reserves it": () => [
    request("LPUSH", "celery", task),
    request("BRPOP", "celery", "0"),
    ...transaction(
      request("ZADD", "index", "1", task),
      request("HSET", "unacked", "tag", task),
      request("PING"),
    ),
  ],
  "a long reply to a short transaction": () => [
    request("SET", "page", task.subarray(0, 50_000)),
    ...transaction(repeated(request("GET", "page"), 500)),
  ],
  "a stream entry that is larger than any value": () => [
    request("XADD", "stream", "1-1", "a", element, "b", task),
  ],
  "a long script argument": () => [
    request("EVAL", "return redis.call('SADD', 'set', ARGV[1])", "0", element.subarray(0, 9_000_000)),
  ],
};

const reads: Requests = {
  "reading the large values": () => [
    request("XRANGE", "stream", "-", "+"),
    request("HGETALL", "unacked"),
    request("ZRANGE", "index", "0", "-1"),
    request("SMEMBERS", "set"),
  ],
};

/** Sends requests on a new connection. Returns the length, hash and last bytes of all replies. */
async function summaryOfReplies({ host, port }: Address, requests: readonly Buffer[]): Promise<string> {
  const socket = connect(port, host);
  const hash = createHash("sha1");
  let tail = "";
  socket.on("data", (bytes: Buffer) => {
    hash.update(bytes);
    tail = (tail + bytes.subarray(-200).toString("latin1")).slice(-200);
  });
  for (const bytes of [...requests, request("QUIT")]) socket.write(bytes);
  await once(socket, "close");
  return `${socket.bytesRead} bytes, ${hash.digest("hex")}, ending in ${tail}`;
}

async function assertSameReplies(subject: Address, redisPort: number, requests: Requests): Promise<void> {
  for (const [what, make] of Object.entries(requests)) {
    const bytes = make();
    const expected = await summaryOfReplies({ host: "127.0.0.1", port: redisPort }, bytes);
    assert.doesNotMatch(expected, /(\n|ending in )-/, `Redis executes ${what}`);
    assert.equal(await summaryOfReplies(subject, bytes), expected, what);
  }
}

test("an in-memory node answers a million arguments or commands as Redis does", redis, async () => {
  await using reference = await startRedis();
  await using node = await SpawnedNode.startForLong();
  await assertSameReplies({ host: "127.0.0.1", port: node.port }, reference.port, manyArguments(1_000_000));
});

test(
  "a follower answers large requests as Redis does, also after a snapshot and a restart",
  redis,
  async () => {
    const ids = ["n1", "n2", "n3"];
    await using reference = await startRedis();
    await using cluster = await Cluster.startWith(["--write-timeout", "120000"], ...ids);
    const leader = await cluster.leader("n1");
    const follower = ids.find((id) => id !== leader)!;
    const address = cluster.addressOf(follower);
    await assertSameReplies(address, reference.port, { ...manyArguments(70_000), ...largeValues });
    // SAVE fails while the member writes a snapshot because its log has grown.
    await until(async () => (await cluster.call(follower, "SAVE")) === "OK", 200);
    await cluster.kill(follower);
    cluster.start(follower, "--write-timeout", "120000");
    assert.equal(await cluster.call(follower, "XLEN", "stream"), 1);
    await assertSameReplies(address, reference.port, reads);
  },
);

test("a long message reaches a subscriber on another member", async () => {
  await using cluster = await Cluster.start("n1", "n2");
  // Long messages need the newest engine version, which this write waits for.
  assert.equal(await cluster.call("n1", "RPUSH", "list", "x".repeat(9_000_000)), 1);
  using subscriber = await cluster.client("n2");
  using publisher = await cluster.client("n1");
  await subscriber.call("SUBSCRIBE", "news");
  const message = "news ".repeat(4_000_000);
  assert.equal(typeof (await publisher.call("PUBLISH", "news", message)), "number");
  assert.ok(((await subscriber.reply()) as string[])[2] === message);
});

test("KvClient sends a transaction with more commands than may be pending on a connection", async () => {
  await using node = await SpawnedNode.startForLong();
  await using kv = new KvClient([`127.0.0.1:${node.port}`], { timeout: 120_000 });
  const transaction = kv.transaction();
  for (let i = 0; i < 2 * limits.callsWaitingMax; i++) transaction.increment("n");
  await transaction.commit();
  assert.equal(await kv.get("n"), `${2 * limits.callsWaitingMax}`);
});
