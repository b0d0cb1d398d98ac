import assert from "node:assert/strict";
import { test } from "node:test";
import { privateField } from "../../sim/checkers/census.ts";
import { miscountedMemory } from "../../sim/checkers/memory/index.ts";
import { recountStore, type StoreRecount } from "../../sim/checkers/memory/store.ts";
import { SimDisk } from "../../sim/disk/disk.ts";
import { Prng } from "../../sim/prng.ts";
import { SnapshotImage } from "../../src/engine/snapshot/image.ts";
import { metricsOf } from "../../src/http/metrics.ts";
import { BulkList } from "../../src/protocol/bulk-list.ts";
import { PushMessage } from "../../src/protocol/push-message.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { MemoryReplica } from "../../src/replica/memory.ts";
import type { ClientReplies } from "../../src/server/connection/replies.ts";
import { DrainAllowance } from "../../src/server/memory/drain-allowance.ts";
import type { EvictionQueue } from "../../src/server/memory/eviction-queue.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { LinkWatches } from "../../src/shards/routing/link-watches.ts";
import { argumentsOf, newestClient, type Word } from "../support/engine/harness.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { Conversation } from "../support/server/conversation.ts";
import { VirtualNode } from "../support/server/virtual-node.ts";
import { until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";

// The simulator compares the counters with a recount too, but its stores are small. These tests reach the other terms.

const mib = 2 ** 20;
const baselineBytes = 8 * mib;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const text = (i: number, length: number): string => String(i).padEnd(length, "x");
const keyOf = (i: number): string => `string${String(i).padStart(100, "0")}`;

/** A server with one connection, and a client that executes commands directly on its engine. */
async function start(changes: Partial<ServerSettings> = { maxmemoryBytes: 1_024 * mib }) {
  const client = newestClient();
  const { engine } = client;
  const conversation = new Conversation((_, clock) => new MemoryReplica(engine, clock), "calm", changes);
  const { server } = conversation;
  server.stats.emptyProcessBytes = baselineBytes;
  await conversation.open(1);
  const recount = (): StoreRecount => {
    assert.deepEqual(miscountedMemory(server, engine), []);
    return recountStore(engine);
  };
  /** Executes commands, and checks the counters afterwards. */
  const run = (...commands: readonly (readonly Word[])[]): StoreRecount => {
    for (const words of commands) assert.ok(!(client.reply(...words) instanceof Error), String(words[0]));
    return recount();
  };
  const send = (...words: string[]): void => {
    conversation.take({ client: 0, sends: encodeRequest(words) });
    recount();
  };
  return { client, conversation, engine, server, recount, run, send };
}

/** Writes to a key of each type, as a small value and as a tree, with and without TTLs. */
const writes: readonly (readonly Word[])[] = [
  ["SET", "string", text(0, 400_000), "EX", 100],
  ["SETRANGE", "chunked", 70 * mib, "x"],
  ["JSON.SET", "document", "$", `["${text(0, 5_000)}"]`],
  ...[3, 300].flatMap((count) =>
    numbers(count).flatMap((i) => [
      ["SET", keyOf(i), text(i, i)],
      ["RPUSH", `list${count}`, text(i, 200)],
      ["SADD", `set${count}`, text(i, 200)],
      ["ZADD", `zset${count}`, i, text(i, 200)],
      ["HSETEX", `hash${count}`, "EX", 100, "FIELDS", 1, i, text(i, 200)],
      ["XADD", `stream${count}`, "IDMP", "producer", i, "*", "f", text(i, 200)],
    ]),
  ),
];
const deleteTrees = ["DEL", "list300", "set300", "zset300", "hash300", "stream300"];

test("every type is counted, also while it waits to be freed, and after a rollback", async () => {
  const { client, engine, run, recount } = await start();
  engine.eviction.setPolicy("allkeys-lru");
  const written = run(...writes, ["XGROUP", "CREATE", "stream300", "g", 0], ["RANGE", "a", "z"]);
  assert.ok(written.recordBytes > 800_000 && engine.keyspaces[0]!.order !== undefined);
  run(["XREADGROUP", "GROUP", "g", "c", "STREAMS", "stream300", ">"], ["KVORUM", "SCRIPTTIME", 1]);
  assert.match(
    client.run("EVAL", "redis.call(unpack(ARGV)) while true do end", 0, ...deleteTrees),
    /TOO_LARGE/,
  );
  recount();
  run(["DEL", ...numbers(200).map(keyOf)], deleteTrees);
  assert.ok(engine.eviction.hasGarbage && engine.keyspaces[0]!.order.gapBytes > 0);
  while (engine.eviction.collectGarbage());
  assert.ok(recount().recordBytes < written.recordBytes - 300_000);
  assert.ok(run(["FLUSHALL"]).spareBytes > 0);
  engine.eviction.dropSpares();
  assert.equal(recount().spareBytes, 0);
});

test("what a snapshot or a read retains is counted as deleted data", async () => {
  const { engine, run, recount } = await start();
  run(...writes);
  const { nodes } = engine.keyspaces[0]!;
  const hold = nodes.beginRead(engine.revision);
  run(["LTRIM", "list300", 100, 200], ["SPOP", "set300", 20]);
  assert.ok(nodes.heldBytes > 0);
  nodes.endRead(hold);
  let image = new SnapshotImage(engine);
  run(deleteTrees, ["SET", "string", "short"]);
  while (engine.eviction.collectGarbage());
  assert.ok(recount().looseBytes > 700_000 && nodes.savedBytes > 0);
  while (image.next(50)) image.take();
  recount();
  image.close();
  run(...writes);
  image = new SnapshotImage(engine);
  assert.ok(run(["FLUSHALL"]).looseBytes > 800_000);
  image.close();
  recount();
});

test("the unused space of shortened nodes is deleted data until they have moved", async () => {
  const { engine, run, recount } = await start();
  const [{ eviction }, { nodes }] = [engine, engine.keyspaces[0]!];
  // Nodes stay in their slots while many other slots are free.
  run(...numbers(1_000).map((i) => ["SADD", i % 10, ...numbers(40).map((k) => text(100 * i + k, 200))]));
  run(["DEL", ...numbers(8)]);
  while (eviction.collectGarbage());
  eviction.isTight = true;
  const shorten = [
    "SREM",
    8,
    ...numbers(100).flatMap((i) => numbers(8).map((k) => text(1_000 * i + 800 + k, 200))),
  ];
  run(shorten);
  assert.ok(nodes.looseBytes > 10_000, `${nodes.looseBytes} bytes`);
  const [{ recordBytes }, { looseBytes }] = [run(["SPOP", 8, 500]), nodes];
  while (eviction.compact()) recount();
  const share = looseBytes / (recordBytes - recount().recordBytes);
  // Defragmentation also trims the nodes that were never shortened.
  assert.ok(share > 0.3 && share <= 1, `${share} of the freed memory was predicted`);
  assert.equal(nodes.looseBytes, 0);
});

test("histories, leases, scripts, sessions and a reserved etcd database are counted, and reported", async () => {
  const { client, engine, server, run, recount, send } = await start();
  run(["ETCD", "DATABASE", 15], ["SCRIPT", "LOAD", "return 1"], ["EVAL", "return 2", 0]);
  engine.sessions.keep(engine.sessions.find(engine.openSession(60_000))!, 1, "+OK\r\n");
  engine.longArguments.add("part", 100, 5_000, 0, Buffer.alloc(1_000));
  engine.waiters.held.add(1, Buffer.alloc(70_000), Buffer.alloc(10));
  for (const db of [0, 15]) {
    client.db = db;
    const lease = String(client.reply("LEASE", "GRANT", 600_000));
    const pairs = numbers(100).flatMap((i) => [`k${i}`, text(i, 300)]);
    run(["ETCD", "KEEP", ""], ["SET", "leased", "v", "LEASE", lease], ["MSET", ...pairs], ["MSET", ...pairs]);
    const { revision } = engine;
    run(["SET", "large", text(0, 70_000)], ["SET", "large", "v"], ["DEL", ...pairs.slice(0, 100)]);
    run(["RANGE", "k", "l", "AT", revision - 1]);
  }
  const counted = recount();
  for (const [name, bytes] of Object.entries(counted)) assert.ok(bytes > 0, name);

  send("PING");
  const { budget, clientMemory } = server;
  const { storeBytes, looseBytes, historyBytes, etcdKeyBytes, leaseBytes } = recount();
  assert.equal(budget.processBytes, baselineBytes + storeBytes - counted.spareBytes);
  assert.deepEqual(budget.etcdSize, {
    bytes: etcdKeyBytes + leaseBytes,
    usedBytes: etcdKeyBytes + leaseBytes - counted.etcdGapBytes,
  });
  const allBytes = baselineBytes + storeBytes + clientMemory.bytes;
  assert.equal(server.usedBytes(), allBytes - looseBytes - historyBytes);
  assert.match(metricsOf(server), new RegExp(`^kvorum_memory_used_bytes ${allBytes}$`, "m"));

  engine.waiters.held.remove(1);
  run(["ETCD", "STOPHISTORY"], ["SCRIPT", "FLUSH"]);
  client.now += 1_000_000;
  engine.advance(client.now, 100);
  const { heldReplyBytes, sessionAndScriptBytes } = recount();
  assert.deepEqual([heldReplyBytes, sessionAndScriptBytes], [0, 0]);
});

test("assess frees nothing, and reclaim frees deleted data only while the store is full", async () => {
  const { engine, server, run, recount } = await start({ maxmemoryBytes: 2 * mib, maxmemoryScope: "data" });
  const { budget } = server;
  const elements = numbers(100).map((i) => text(i, 1_000));
  const fill = (count: number): Word[][] => numbers(count).map(() => ["RPUSH", "list", ...elements]);
  const below = run(...fill(5), ["DEL", "list"]);
  assert.equal(budget.reclaim().level, "ok");
  assert.deepEqual([recount(), engine.eviction.hasGarbage], [below, true]);

  const above = run(...fill(40), ["DEL", "list"]);
  assert.equal(budget.assess().level, "full");
  assert.deepEqual(recount(), above);
  assert.ok(budget.reclaim().availableBytes >= 0);
  assert.ok(recount().recordBytes < 2 * mib);
});

test("scripts may use the available memory and their margin", async () => {
  const { server, run } = await start({ containerBytes: 256 * mib, allowsDefaultMaxmemory: true });
  const { scriptRoom, settings } = server;
  const { storeBytes, looseBytes } = run(["SET", "k", text(0, mib)]);
  const usedBytes = baselineBytes + storeBytes - looseBytes;
  const allowanceWith = (changes: Parameters<typeof settings.update>[0]): readonly number[] => {
    settings.update(changes);
    return scriptRoom.allowance();
  };
  const freeBytes = 128 * mib - usedBytes;
  assert.deepEqual(allowanceWith({}), [freeBytes + 0.128 * mib, freeBytes + 16 * mib]);
  assert.deepEqual(allowanceWith({ maxmemoryBytes: 8_000_000 }), [8_000, Number.POSITIVE_INFINITY]);
  assert.deepEqual(allowanceWith({ maxmemoryBytes: 128 * mib, maxmemoryPolicy: "allkeys-random" }), [
    Number.POSITIVE_INFINITY,
    freeBytes + 32 * mib,
  ]);
});

test("the allowance for finishing jobs starts at the lowest excess, however far above the limit that is", async () => {
  const { server, run } = await start({ maxmemoryBytes: mib });
  const allowance = new DrainAllowance(server.replica, server.budget);
  const admits = (): boolean => allowance.admits({ queued: new BulkList(), growthBytes: mib });
  run(["SET", "first", "v"]);
  assert.ok(admits());
  run(["SET", "second", text(0, 500_000)]);
  assert.ok(admits());
  run(["SET", "third", text(0, 30_000)]);
  assert.ok(!admits());
});

test("eviction counts the writes and evictions in flight, and a member's writes wait above 0.5 % of the limit", async () => {
  using time = new VirtualTime();
  const run = await DurableRun.start(new SimDisk());
  await run.client().call("MSET", ...numbers(8_000).flatMap((i) => [`k${i}`, text(i, 500)]));
  const node = await VirtualNode.start(time, { maxmemoryBytes: 1_024 * mib }, run.durable.replica);
  const { budget, evictor, settings } = node.server;
  const queue = privateField<EvictionQueue>(evictor, "#queue");
  const maxmemoryBytes = budget.assess().countedBytes - 1_000;
  const windowBytes = maxmemoryBytes / 200;
  // Each step evicts a quarter of the window in advance, and whole keys.
  const surplusBytes = windowBytes / 4 + 1_000;
  settings.update({ maxmemoryBytes, maxmemoryPolicy: "allkeys-random" });
  for (const _ of [1, 2, 3]) evictor.tick();
  await until(() => budget.assess().availableBytes >= 0 && !queue.isWaiting);
  const { availableBytes } = budget.assess();
  assert.ok(availableBytes < surplusBytes, `${availableBytes} bytes are free`);

  // No time passes from here on, so everything stays in flight.
  while (!evictor.isBehind) {
    assert.ok(evictor.admits(100, true) && queue.pendingWriteBytes < 2 * windowBytes);
    evictor.endRequest(false);
  }
  const { pendingWriteBytes, evictingBytes } = queue;
  assert.ok(
    pendingWriteBytes > windowBytes && pendingWriteBytes < 1.25 * windowBytes,
    `${pendingWriteBytes} bytes`,
  );
  const spareBytes = availableBytes + evictingBytes - windowBytes;
  assert.ok(spareBytes > -1_000 && spareBytes < surplusBytes, `${spareBytes} bytes`);
  await until(() => !queue.isWaiting && !evictor.isBehind);
  assert.equal(queue.evictingBytes, 0);
  assert.ok(evictor.admits(windowBytes, true) && evictor.isBehind, "a single write can fill the window");
  await node[Symbol.asyncDispose]();
  await run.close();
});

test("an invalidation counts toward the memory of its client while it waits for a reply", async () => {
  const { server, recount } = await start();
  const [connection] = server.clients.values();
  const out = connection!.out as ClientReplies;
  out.isHolding = true;
  out.pushInvalidation(PushMessage.published("message", Buffer.alloc(100)));
  assert.ok(out.heldBytes > 100);
  recount();
  out.queue.owe();
  out.queue.postponeRead(1);
  out.releaseHeld();
  assert.ok(out.queue.heldBytes > 100);
  recount();
  out.queue.answered();
  assert.deepEqual([out.heldBytes, out.queue.heldBytes], [0, 0]);
});

test("tracked prefixes and watched keys count toward the memory of their client", async () => {
  const { conversation, server, recount, send } = await start();
  const [connection] = server.clients.values();
  const { state } = connection!;
  const idleBytes = state.heldBytes;
  send("HELLO", "3");
  send("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", text(1, 100), "PREFIX", text(2, 100));
  assert.equal(state.heldBytes - idleBytes, 2 * 780);
  send("CLIENT", "TRACKING", "OFF");
  send("WATCH", text(1, 100));
  const watchedBytes = state.heldBytes - idleBytes;
  assert.equal(watchedBytes, 2 * 100 + 540);
  send("UNWATCH");
  assert.equal(state.heldBytes, idleBytes);

  const watches = new LinkWatches(new Prng(1));
  watches.isEnabled = true;
  watches.watch(connection!, argumentsOf(["WATCH", text(1, 100)]));
  Object.assign(state, { port: { ...state.port, link: { watches } } });
  assert.equal(state.heldBytes - idleBytes, watchedBytes);
  conversation.take({ client: 0, does: "end" });
  recount();
  assert.equal(server.clientMemory.bytes, 0);
});
