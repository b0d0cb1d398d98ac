import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../../../../test/support/server/live-server.ts";
import { RawClient } from "../../../../test/support/server/raw-client.ts";
import { converse, testBesideRedis } from "../../../../test/support/server-harness.ts";
import { encodeRequest } from "../../../protocol/request-encoder.ts";

testBesideRedis({
  "SLOWLOG refuses": [
    "slowlog",
    "slowlog nonsense",
    "slowlog get x",
    "slowlog get -2",
    "slowlog get 9223372036854775808",
    "slowlog get 1 2",
    "slowlog len x",
    "slowlog reset x",
  ],
  "SLOWLOG of nothing": [
    // On a busy machine any command may be slow.
    "config set slowlog-log-slower-than -1",
    ...["slowlog reset", "slowlog get", "slowlog get 0", "slowlog get -1", "slowlog len"],
    "config set slowlog-log-slower-than 10000",
  ],
});

const manyKeys = (count: number): string => Array.from({ length: count }, (_, i) => `key:${i}`).join(" ");

testBesideRedis({
  "what the slow log holds of commands": logged([
    "client setname joe",
    `mget ${manyKeys(31)}`,
    `mget ${manyKeys(32)}`,
    `set k ${"v".repeat(128)}`,
    `set k ${"v".repeat(129)}`,
    "nonsense",
    "get",
    "auth secret",
    "auth default secret",
    "hello 2 auth default secret setname jim",
    "config set requirepass secret",
    "auth wrong",
    'config set requirepass ""',
    "incr k",
    "slowlog len",
    "del k",
  ]),
});

/** Starts with an empty slow log that records every command. */
function logged(lines: readonly string[]): readonly string[] {
  return [
    "config set slowlog-log-slower-than 0",
    "slowlog reset",
    ...lines,
    "slowlog get -1",
    "config set slowlog-log-slower-than 10000",
    "slowlog reset",
  ];
}

test("the slow log keeps the configured number of latest entries, with increasing IDs", async () => {
  await using node = await LiveServer.start({ slowlogMicros: 0, slowlogEntries: 3 });
  using client = await RawClient.connect(node.port);
  for (const word of ["a", "b", "c", "d"]) await client.call("echo", word);
  const ids = async (...count: string[]): Promise<unknown[]> =>
    ((await client.call("slowlog", "get", ...count)) as unknown[][]).map((entry) => entry[0]);
  assert.deepEqual(await ids(), [3, 2, 1]);
  assert.deepEqual(await ids("2"), [4, 3]);
  assert.equal(await client.call("slowlog", "len"), 3);
  await client.call("config", "set", "slowlog-max-len", "1");
  assert.deepEqual(await ids("-1"), [7]);
  await client.call("slowlog", "reset");
  assert.deepEqual(await ids(), [9]);
  await client.call("config", "set", "slowlog-log-slower-than", "-1");
  await client.call("slowlog", "reset");
  await client.call("ping");
  assert.equal(await client.call("slowlog", "len"), 0);
});

test("an entry records the time, duration and client", async () => {
  await using node = await LiveServer.start({ slowlogMicros: 10_000 });
  const before = Math.floor(Date.now() / 1000);
  const transcript = await converse(node.port, [
    "client setname joe",
    "ping",
    "debug sleep 0.03",
    "client info",
    "slowlog get",
  ]);
  const address = /addr=(\S+)/.exec(transcript)![1]!;
  const [, seconds, micros] = /\*1\r\n\*6\r\n:0\r\n:(\d+)\r\n:(\d+)\r\n/.exec(transcript)!;
  assert.ok(Number(seconds) >= before && Number(seconds) <= Date.now() / 1000, seconds);
  assert.ok(Number(micros) >= 29_000, micros);
  assert.ok(
    transcript.includes(
      `*3\r\n$5\r\ndebug\r\n$5\r\nsleep\r\n$4\r\n0.03\r\n$${address.length}\r\n${address}\r\n$3\r\njoe\r\n`,
    ),
    transcript,
  );
});

/** The size and command name of each entry of a log, oldest first. */
async function sizesIn(client: RawClient, type: string): Promise<[number, string][]> {
  const entries = (await client.call("commandlog", "get", "-1", type)) as [
    number,
    number,
    number,
    string[],
  ][];
  return entries.map(([, , size, [name]]): [number, string] => [size, name!]).reverse();
}

test("COMMANDLOG records requests and replies of 1 MiB or more, with their exact sizes", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const set = ["set", "large", "v".repeat(2 ** 20)];
  await client.call(...set);
  await client.call("set", "small", "v".repeat(2 ** 19));
  for (const words of ["get small", "get large", "multi", "get large", "exec", "mget small small"])
    await client.call(...words.split(" "));
  const bulkBytes = (length: number): number => `$${length}\r\n`.length + length + 2;
  assert.deepEqual(await sizesIn(client, "large-request"), [[encodeRequest(set).length, "set"]]);
  assert.deepEqual(await sizesIn(client, "large-reply"), [
    [bulkBytes(2 ** 20), "get"],
    [bulkBytes(2 ** 20), "get"],
    [4 + 2 * bulkBytes(2 ** 19), "mget"],
  ]);
});

test("the size of a reply that is written in slices is the sum of all slices", async () => {
  await using node = await LiveServer.start({ largeReplyBytes: 1_000 });
  using client = await RawClient.connect(node.port);
  for (let batch = 0; batch < 30; batch++)
    await client.call("rpush", "list", ...Array.from({ length: 1_000 }, (_, i) => `${i}`.repeat(20)));
  const before = client.bytesReceived;
  await client.call("lrange", "list", "0", "-1");
  const replyBytes = client.bytesReceived - before;
  assert.deepEqual(await sizesIn(client, "large-reply"), [[replyBytes, "lrange"]]);
});
