import assert from "node:assert/strict";
import { test } from "node:test";
import { assertPositive, infoNumbers } from "../../../../../test/support/server/info-numbers.ts";
import { memoryReplica, VirtualNode } from "../../../../../test/support/server/virtual-node.ts";
import { until } from "../../../../../test/support/until.ts";
import { VirtualTime } from "../../../../../test/support/virtual-time.ts";
import { lowerLimits } from "../../../../../test/support/with-limits.ts";
import { sleep } from "../../../../platform/clock.ts";
import { safeValue } from "./field.ts";

test("a value keeps its text as UTF-8, without line breaks and separators", () => {
  const value = safeValue("/a b/Ċ,x=1\r\nrole:master\u2028");
  assert.equal(Buffer.from(value, "latin1").toString(), "/a b/Ċ_x_1__role:master_");
});

test("INFO counts each watched or awaited key once, and the clients with a timeout", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  await send("XGROUP CREATE s g $ MKSTREAM; WATCH a b");
  await node.connect()("WATCH b; SELECT 1; WATCH b");
  for (const line of [
    "BLPOP a b 0",
    "BLPOP b c 9",
    "XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
    "WAIT 1 9000",
  ])
    void node.connect()(line);
  await until(async () => (await infoNumbers(send, "blocked_clients"))[0] === 4);
  const names = [
    "total_watched_keys",
    "total_blocking_keys",
    "total_blocking_keys_on_nokey",
    "clients_in_timeout_table",
  ];
  assert.deepEqual(await infoNumbers(send, ...names), [3, 4, 1, 2]);
});

test("INFO reports the mean TTL, and the backlog of a mass expiry", async () => {
  using time = new VirtualTime();
  using _ = lowerLimits({ expiredPerTick: 1, expiredPerTurn: 0 });
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  await send(`SET p v; SET a v EX 100; SET b v PXAT ${time.wallMs() + 300_000}`);
  await sleep(time, 1000);
  assert.equal(Math.round((await infoNumbers(send, "avg_ttl"))[0]! / 1000), 199);
  await send(Array.from({ length: 100 }, (_, i) => `SET k${i} v PX 20`).join("; "));
  await until(async () => (await infoNumbers(send, "expired_keys"))[0]! > 0);
  await assertPositive(send, "expired_stale_perc", "expired_time_cap_reached_count");
  await until(async () => (await infoNumbers(send, "expired_keys"))[0] === 100);
  assert.deepEqual(
    await infoNumbers(send, "expire_cycle_cpu_milliseconds"),
    [0],
    "no virtual time passes in a batch",
  );
  await send("CONFIG RESETSTAT");
  assert.deepEqual(await infoNumbers(send, "expired_stale_perc", "expired_time_cap_reached_count"), [0, 0]);
});

test("INFO reports for how long memory has been full", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  const seconds = async (): Promise<number[]> =>
    (await infoNumbers(send, "current_eviction_exceeded_time", "total_eviction_exceeded_time")).map((ms) =>
      Math.round(ms / 1000),
    );
  assert.deepEqual(await send("SET k v; CONFIG SET maxmemory 1; SET k v"), ["OK", "OK", "-OOM"]);
  await sleep(time, 2000);
  assert.deepEqual(await seconds(), [2, 2]);
  await send("CONFIG SET maxmemory 0");
  await sleep(time, 1000);
  assert.deepEqual(await seconds(), [0, 2]);
  await send("CONFIG RESETSTAT");
  assert.deepEqual(await infoNumbers(send, "total_eviction_exceeded_time"), [0]);
});

test("the mean TTL leaves out keys that are due", async (t) => {
  using time = new VirtualTime();
  const replica = memoryReplica(time);
  await using node = await VirtualNode.start(time, {}, replica);
  const send = node.connect();
  await send("SET k v");
  t.mock.method(replica.store, "sampleTtls", () => [-5, 0, 1, 3]);
  assert.deepEqual(await infoNumbers(send, "avg_ttl"), [2]);
});

test("INFO directly after a deletion no longer counts the deleted collection", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  await send(`RPUSH l ${`${"x".repeat(200)} `.repeat(200)}x`);
  const [, info] = await send("DEL l; INFO memory");
  assert.match(info!, /lazyfree_pending_objects:0\r/);
});

test("INFO counts slow commands, evicted scripts, freed collections and socket operations", async () => {
  using time = new VirtualTime();
  using _ = lowerLimits({ scriptsEvaluatedMax: 1 });
  await using node = await VirtualNode.start(time, { slowlogMicros: 0 });
  const send = node.connect();
  assert.deepEqual(await infoNumbers(send, "reply_buffer_expands", "reply_buffer_shrinks"), [0, 0]);
  await send("EVAL return(1) 0; EVAL return(2) 0");
  await send(`RPUSH l ${`${"x".repeat(200)} `.repeat(200)}x; LRANGE l 0 -1; DEL l`);
  const names = ["evicted_scripts", "lazyfreed_objects", "slowlog_commands_count"];
  assert.deepEqual(await infoNumbers(send, ...names), [1, 1, 6]);
  await assertPositive(
    send,
    "total_reads_processed",
    "total_writes_processed",
    "reply_buffer_expands",
    "reply_buffer_shrinks",
  );
  await send("CONFIG SET slowlog-log-slower-than -1; CONFIG RESETSTAT");
  assert.deepEqual(await infoNumbers(send, ...names), [0, 0, 0]);
});
