import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import type { Draft, Message } from "../../src/etcd/messages/schema.ts";
import { countedMs, countedMsOf, longestTurnMs } from "../support/counted-time/index.ts";
import type { EngineClient } from "../support/engine/harness.ts";
import { testSize } from "../support/test-size.ts";

// These modules load later, so that their work is counted.
const { ReplyWriter } = await import("../../src/protocol/reply-writer.ts");
const { ProtobufWriter } = await import("../../src/base/protobuf.ts");
const { Span } = await import("../../src/engine/storage/trees/item.ts");
const { decode, encode } = await import("../../src/etcd/messages/codec.ts");
const { encodeRequest } = await import("../../src/protocol/request-encoder.ts");
const { MemoryReplica } = await import("../../src/replica/memory.ts");
const { argumentsOf, commandOf, newestClient } = await import("../support/engine/harness.ts");
const { Front } = await import("../support/etcd/front.ts");
const { GrpcClient } = await import("../support/etcd/grpc.ts");
const { ClusterRun, patientRaft } = await import("../support/replica/cluster-run.ts");
const { RawClient } = await import("../support/server/raw-client.ts");
const { SpawnedNode } = await import("../support/server/spawned-node.ts");
const { until } = await import("../support/until.ts");

/** While a node works for one client, all others wait. */
const pauseMsMax = 10;
const keys = testSize(200_000, 1_000_000);
const leases = 100_000;
const pageKeys = 1_000;
/** The value of DELETE in etcd's enum EventType. */
const deleteEvent = 1;

const all = { key: Buffer.from("app/"), range_end: Buffer.from("app0") };
const keyOf = (index: number): string => `app/${String(index).padStart(7, "0")}`;

function bytesOf(request: Draft<"RangeRequest">): Buffer {
  const writer = new ProtobufWriter();
  encode("RangeRequest", request, writer);
  return writer.take();
}

function range(client: EngineClient, request: Draft<"RangeRequest">): Message<"RangeResponse"> {
  const revisionBytes = 6;
  return decode("RangeResponse", client.reply("ETCD", "RANGE", bytesOf(request)) as Buffer, revisionBytes);
}

function longestSliceMs({ engine }: EngineClient, request: Draft<"RangeRequest">): number {
  const words = ["ETCD", "RANGE", bytesOf(request)];
  const endsMs = [countedMs()];
  const slice = engine.executor.execute(commandOf(words), argumentsOf(words), 0, new ReplyWriter());
  do endsMs.push(countedMs());
  while (slice?.() === false);
  return Math.max(...endsMs.map((ms, i) => (endsMs[i + 1] ?? countedMs()) - ms));
}

/**
 * Reads every page twice. Returns the longest counted time of a slice of a first read, which may have to count all
 * keys, or of a whole second read.
 */
function listAll(client: EngineClient, revision: number): number {
  let { key } = all;
  let longestMs = 0;
  for (let listed = 0; listed < keys; listed += pageKeys) {
    const request = { ...all, key, limit: BigInt(pageKeys), revision: BigInt(revision) };
    longestMs = Math.max(longestMs, longestSliceMs(client, request));
    const startMs = countedMs();
    const page = range(client, request);
    longestMs = Math.max(longestMs, countedMs() - startMs);
    equal(page.kvs.length, pageKeys);
    equal(Number(page.count), keys - listed);
    equal(page.more, listed + pageKeys < keys);
    key = Buffer.concat([page.kvs.at(-1)!.key, Buffer.from([0])]);
  }
  return longestMs;
}

/** Serves the client's store, and deletes all its keys by prefix while one client watches and another pings. */
async function deleteAll({ engine }: EngineClient): Promise<void> {
  const count = engine.etcdKeyspace.records;
  await using front = await Front.start({}, "", (_, clock) => new MemoryReplica(engine, clock));
  await using client = await GrpcClient.connect(front.port, "127.0.0.1", 1 << 20);
  using redis = await RawClient.connect(front.redis.port);
  const watch = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
  watch.send({ create_request: { ...all, fragment: true } });
  await watch.next();
  const revision = BigInt(engine.revision + 1);
  let isDone = false;
  const deleting = client
    .call("KV/DeleteRange", ["DeleteRangeRequest", all], "DeleteRangeResponse")
    .finally(() => {
      isDone = true;
    });
  let repliesMeanwhile = 0;
  while (!isDone) {
    equal(await redis.call("PING"), "PONG");
    if (engine.partlyWritten !== 0) repliesMeanwhile++;
  }
  const { deleted, header } = await deleting;
  deepEqual([deleted, header!.revision], [BigInt(count), revision]);
  ok(repliesMeanwhile > 10, `${repliesMeanwhile} replies`);
  equal(await redis.call("DBSIZE"), 0);

  let received = 0;
  for (let hasMore = true; hasMore;) {
    const { events, fragment } = (await watch.next()).value!;
    ok(events.every(({ type, kv }) => type === deleteEvent && kv!.mod_revision === revision));
    received += events.length;
    hasMore = fragment;
  }
  equal(received, count);
}

test("many keys under one prefix are listed in pages and deleted, which never stalls the node", async () => {
  const client = newestClient();
  for (let from = 0; from < keys; from += pageKeys) {
    const pairs = Array.from({ length: pageKeys }, (_, i) => [keyOf(from + i), "value"]).flat();
    client.run("MSET", ...pairs);
  }
  // The very first range sorts the keys, and yields to other clients meanwhile.
  range(client, { ...all, limit: 1n });
  ok(client.turns > keys / limits.keysPerSlice, `${client.turns} turns`);
  const nowMs = listAll(client, 0);
  ok(nowMs < pauseMsMax, `${nowMs} ms`);

  // Pages continue at the revision of the first one while others write.
  client.run("ETCD", "KEEP", "");
  const { revision } = client.engine;
  equal(range(client, { ...all, limit: 1n }).count, BigInt(keys));
  const first = range(client, { ...all, limit: BigInt(pageKeys) });
  for (let i = 0; i < keys / 20; i++) client.run("SET", keyOf((i * 97) % (2 * keys)), "new");
  const next = { ...all, key: Buffer.concat([first.kvs.at(-1)!.key, Buffer.from([0])]) };
  equal(range(client, { ...next, limit: 1n, revision: BigInt(revision) }).count, BigInt(keys - pageKeys));
  const thenMs = listAll(client, revision);
  ok(thenMs < pauseMsMax, `${thenMs} ms`);

  await deleteAll(client);
});

test("leases that expire in the same second do so in batches, none of which stalls the node", () => {
  const client = newestClient();
  for (let i = 0; i < leases; i++) {
    const lease = client.run("LEASE", "GRANT", 10_000).replace(":", "");
    client.run("LEASE", "SET", lease, keyOf(i), "here");
  }
  equal(client.run("DBSIZE").replace(":", ""), String(leases));
  client.now += 10_000;
  const parts: number[] = [];
  for (let left = 1; left > 0;)
    parts.push(
      countedMsOf(() => {
        left = client.engine.advance(client.now, limits.expiredPerTick);
      }),
    );
  equal(client.run("DBSIZE").replace(":", ""), "0");
  const longestMs = Math.max(...parts);
  ok(longestMs < pauseMsMax, `${longestMs} ms`);
});

test("leases that all expire at once cause no election", async (t) => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"], {}, patientRaft);
  t.after(() => cluster.close());
  const nodes = [...cluster.nodes.values()];
  const client = cluster.nodes.get(await cluster.leader())!.client();
  match(await client.call("LEASE", "GRANT", "600000"), /^:/);
  await cluster.settled();
  // If they were granted through the log, their expiry times would differ.
  for (let i = 0; i < leases; i++) {
    const key = Buffer.from(keyOf(i));
    const id = key.subarray(-8);
    for (const { engine } of nodes) {
      engine.leases.grant(id, 1);
      engine.keyspaces[0]!.put(key, 0, key.length, key, 0, 0, 0);
      engine.leases.attach(0, new Span().set(key, 0, key.length), id);
    }
  }
  const terms = (): string => nodes.map(({ durable }) => durable.member.status.term).join();
  const before = terms();
  for (const { engine } of nodes) engine.leases.reload();
  equal(nodes[0]!.engine.keyspaces[0]!.records, leases);
  const turnMs = await longestTurnMs(() =>
    until(() => nodes.every(({ engine }) => engine.keyspaces[0]!.records === 0)),
  );
  equal(terms(), before);
  // These members have long timeouts and pause together. The counted time shows that members with default
  // timeouts would also have heard from their leader.
  const electionMs = 500;
  ok(turnMs < electionMs, `${turnMs} ms`);
});

test("changes are compacted after history-age", { timeout: 60_000 }, async () => {
  await using node = await SpawnedNode.start("--history-age", "1");
  using client = await RawClient.connect(node.port);
  await client.call("ETCD", "KEEP", "");
  // Fewer changes would not justify a compaction entry.
  const writes = 2_000;
  client.send(Buffer.concat(Array(writes).fill(encodeRequest(["INCR", "count"]))));
  await client.replies(writes);
  const read = (revision: number): Promise<unknown> =>
    client.call("RANGE", "PREFIX", "count", "AT", revision);
  await until(async () => {
    await client.call("INCR", "count");
    return !Array.isArray(await read(10));
  }, 20);
  match(String(await read(10)), /^-COMPACTED/);
});
