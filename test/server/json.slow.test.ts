import assert from "node:assert/strict";
import { test } from "node:test";
import { info } from "../support/server/cache-load.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** Sends commands whose arguments are separated by spaces, and returns their replies. */
function run(client: RawClient, ...lines: string[]): Promise<unknown[]> {
  return client.pipeline(lines.map((line) => line.split(" ")));
}

test("JSON commands work in transactions and scripts, and a change aborts a transaction that watches the key", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  using other = await RawClient.connect(node.port);
  const replies = await run(
    client,
    "MULTI",
    'JSON.SET k $ {"n":1}',
    "JSON.NUMINCRBY k .x 1",
    "JSON.NUMINCRBY k $.n 2",
    "EXEC",
  );
  assert.match(String(replies.at(-1)), /^OK,-ERR .*,\[3\]$/);
  const script =
    "redis.call('JSON.NUMMULTBY', KEYS[1], '.n', 2) return cjson.decode(redis.call('JSON.GET', KEYS[1])).n";
  assert.equal(await client.call("EVAL", script, 1, "k"), 6);
  assert.match(String(await client.call("EVAL_RO", script, 1, "k")), /Write commands are not allowed/);
  for (const [change, result] of [
    ["JSON.SET k $.n 7 NX", ["6"]],
    ["JSON.SET k $.n 7", null],
  ] as const) {
    await client.call("WATCH", "k");
    await run(other, change);
    assert.deepEqual((await run(client, "MULTI", "JSON.GET k .n", "EXEC")).at(-1), result);
  }
});

test("ACL categories, command names and key patterns apply to JSON commands", async () => {
  await using node = await LiveServer.start();
  using admin = await RawClient.connect(node.port);
  await run(admin, "JSON.MSET own:1 $ [1] own:2 $ [2] other $ [3]");
  const cases: readonly (readonly [rules: string, allowed: string, denied: string])[] = [
    ["~* +@json", "JSON.ARRAPPEND own:1 $ 1", "TYPE own:1"],
    ["~* +@all -@json", "TYPE own:1", "JSON.GET own:1"],
    ["~* +@read", "JSON.GET own:1", "JSON.CLEAR own:1"],
    ["~* +@json -@write", "JSON.ARRLEN own:1", "JSON.DEL own:1"],
    ["~* +json.get +json.numpowby", "JSON.GET own:1", "JSON.TYPE own:1"],
    ["~* +json.debug|memory", "JSON.DEBUG MEMORY own:1", "JSON.GET own:1"],
    ["~own:* +@json", "JSON.DEBUG MEMORY own:1", "JSON.DEBUG MEMORY other"],
    ["~own:* +@json", "JSON.MGET own:1 own:2 $", "JSON.MGET own:1 other $"],
    ["~own:* +@json", "JSON.MSET own:1 $ [1] own:2 $ [2]", "JSON.MSET own:1 $ [1] other $ [2]"],
    ["%R~* +@json", "JSON.GET own:1", "JSON.SET own:1 $ 1"],
    ["%W~* +@all", "DEL own:2", "JSON.SET own:1 $ [1]"],
  ];
  for (const [i, [rules, allowed, denied]] of cases.entries()) {
    assert.deepEqual(await run(admin, `ACL SETUSER u${i} on nopass +eval ${rules}`), ["OK"]);
    using client = await RawClient.connect(node.port);
    const [, first, second] = await run(client, `AUTH u${i} any`, allowed, denied);
    assert.doesNotMatch(String(first), /^-/, rules);
    assert.match(String(second), /^-NOPERM/, rules);
    const inScript = await client.call("EVAL", "return redis.call(unpack(ARGV))", 0, ...denied.split(" "));
    assert.match(String(inScript), /ACL failure in script/, rules);
  }
});

test("notification class d publishes the JSON commands that change a document", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  using subscriber = await RawClient.connect(node.port);
  await client.call("CONFIG", "SET", "notify-keyspace-events", "Kd");
  await subscriber.call("PSUBSCRIBE", "__keyspace@0__:*");
  await run(
    client,
    'JSON.SET k $ {"n":1,"list":[]}',
    "SET plain 1",
    "JSON.SET k $.n 2 NX",
    "JSON.NUMINCRBY k $.absent 1",
    "JSON.NUMINCRBY k $.n 1",
    "JSON.ARRAPPEND k $.list 1",
    "JSON.DEL k $.n",
  );
  const events = (await subscriber.replies(4)).map((message) => (message as string[]).at(-1));
  assert.deepEqual(events, ["json.set", "json.numincrby", "json.arrappend", "json.del"]);
});

test("a change by path invalidates every tracked key of JSON.GET and JSON.MGET", async () => {
  await using node = await LiveServer.start();
  using writer = await RawClient.connect(node.port);
  using reader = await RawClient.connect(node.port);
  using listener = await RawClient.connect(node.port);
  const [id] = await run(listener, "CLIENT ID", "SUBSCRIBE __redis__:invalidate");
  await run(writer, "JSON.MSET a $ [1] b $ [1] c $ [1]");
  await run(reader, `CLIENT TRACKING ON REDIRECT ${id}`, "JSON.GET a $[0]", "JSON.MGET b c $");
  // The path is not a key.
  await run(writer, "SET $ 1");
  for (const key of ["a", "b", "c"]) {
    await run(writer, `JSON.NUMINCRBY ${key} $[0] 1`);
    assert.deepEqual(await listener.reply(), ["message", "__redis__:invalidate", [key]]);
  }
});

const largeDocument = JSON.stringify({ list: [], text: "v".repeat(10_000) });

/** Writes three times as many documents as fit in `maxmemory`. Returns the limit and the distinct replies. */
async function overfill(client: RawClient, policy: string): Promise<[limit: number, replies: Set<unknown>]> {
  const limit = (await info(client, "used_memory")) + 10_000_000;
  await client.call("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", policy);
  const replies = new Set<unknown>();
  for (let i = 0; i < 3_000; i++) replies.add(await client.call("JSON.SET", `doc:${i}`, "$", largeDocument));
  return [limit, replies];
}

test("documents are evicted to stay within maxmemory", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const [limit, replies] = await overfill(client, "allkeys-lru");
  assert.deepEqual([...replies], ["OK"]);
  assert.ok((await info(client, "used_memory")) < limit * 1.05);
  assert.ok((await info(client, "evicted_keys")) > 1_500);
});

test("with noeviction, a full node rejects writes that grow a document, and accepts reads and deletions", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const [limit, replies] = await overfill(client, "noeviction");
  assert.match([...replies].join(), /^OK,-OOM/);
  await client.call("CONFIG", "SET", "maxmemory", limit - 5_000_000);
  const growing = [
    "JSON.ARRAPPEND doc:0 .list 1",
    'JSON.STRAPPEND doc:0 .text "x"',
    'JSON.MERGE doc:0 $ {"a":1}',
    "JSON.MSET doc:0 .a 1",
  ];
  for (const reply of await run(client, ...growing)) assert.match(String(reply), /^-OOM/);
  assert.deepEqual(await run(client, "JSON.DEL doc:0 .text", "JSON.GET doc:0", "JSON.DEL doc:1"), [
    1,
    '{"list":[]}',
    1,
  ]);
});

test("the text protocol reports a document as another type, and can delete it", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  using text = await RawClient.connect(node.port);
  await run(client, "JSON.SET k $ [1]");
  text.send("GET k\nDELETE k\n");
  assert.match(await text.line(), /^ERROR .*wrong kind of value/);
  await text.line();
  assert.equal(await client.call("EXISTS", "k"), 0);
});

test("a rule that denies JSON commands leaves a user etcd's root role, as in release 0.2.0", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await run(client, "ACL SETUSER default -@json");
  assert.match(String(await client.call("JSON.GET", "k")), /^-NOPERM/);
  assert.ok(node.server.access.users.get("default")!.isRoot);
});
