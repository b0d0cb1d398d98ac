import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { ProtobufWriter } from "../../src/base/protobuf.ts";
import { Span } from "../../src/engine/storage/trees/item.ts";
import { decode, encode } from "../../src/etcd/messages/codec.ts";
import type { Draft, Message } from "../../src/etcd/messages/schema.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { MemoryReplica } from "../../src/replica/memory.ts";
import { type EngineClient, newestClient } from "../support/engine/harness.ts";
import { slowness } from "../support/engine/work.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { longestTurnMs } from "../support/longest-turn.ts";
import { ClusterRun, patientRaft } from "../support/replica/cluster-run.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { until } from "../support/until.ts";

/** While a node works for one client, all others wait. */
const pauseMsMax = 10;
const keys = 1_000_000;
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

/** The CPU time of `work` in ms, which other programs do not inflate. */
function cpuMsOf(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

/** The least time of several tries: in some of them Node.js also compiles code or collects garbage. */
function ownMsOf(work: () => void): number {
  let leastMs = Number.POSITIVE_INFINITY;
  for (let tries = 0; tries < 10 && leastMs > pauseMsMax; tries++) leastMs = Math.min(leastMs, cpuMsOf(work));
  return leastMs;
}

/** Lists everything, and returns the time of the longest page. */
function listAll(client: EngineClient, revision: number): number {
  let { key } = all;
  let longestMs = 0;
  for (let listed = 0; listed < keys; listed += pageKeys) {
    const request = { ...all, key, limit: BigInt(pageKeys), revision: BigInt(revision) };
    const page = range(client, request);
    equal(page.kvs.length, pageKeys);
    equal(Number(page.count), keys - listed);
    equal(page.more, listed + pageKeys < keys);
    const bytes = bytesOf(request);
    longestMs = Math.max(
      longestMs,
      ownMsOf(() => client.reply("ETCD", "RANGE", bytes)),
    );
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
  for (let hasMore = true; hasMore; ) {
    const { events, fragment } = (await watch.next()).value!;
    ok(events.every(({ type, kv }) => type === deleteEvent && kv!.mod_revision === revision));
    received += events.length;
    hasMore = fragment;
  }
  equal(received, count);
}

test("a million keys under one prefix are listed in pages and deleted, which never stalls the node", async () => {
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
  for (let i = 0; i < 50_000; i++) client.run("SET", keyOf((i * 97) % (2 * keys)), "new");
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
  for (let left = 1; left > 0; )
    parts.push(
      cpuMsOf(() => {
        left = client.engine.advance(client.now, limits.expiredPerTick);
      }),
    );
  equal(client.run("DBSIZE").replace(":", ""), "0");
  // Some batches include a garbage collection.
  const usualMs = parts.sort((a, b) => a - b)[Math.floor(parts.length * 0.9)]!;
  ok(usualMs < pauseMsMax * slowness(), `${usualMs} ms`);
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
  // These members have long timeouts and pause together. The CPU time shows that members with default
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
