import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Draft, Message } from "../../src/etcd/messages/schema.ts";
import { encoded } from "../support/etcd/engine-calls.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { repeatWhile, until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

const count = 400;
const prefix = { key: Buffer.from("k/"), range_end: Buffer.from("k0") };
const pairs = Array.from({ length: count }, (_, i) => [`k/${i}`, String(i).padEnd(1_000, "v")]).flat();
/** Limits under which `count` keys need many event loop iterations and their response has many parts. */
const small = {
  etcdElementsPerSlice: 30,
  etcdPartOfResponseBytes: 5_000,
  elementsAtOnce: 50,
  applyMsPerTurn: 0,
  readMsPerTurn: 0,
};

async function filledFront(): Promise<Front> {
  const front = await Front.start();
  using redis = await RawClient.connect(front.redis.port);
  await redis.call("MSET", ...pairs);
  return front;
}

test("a response in parts is the same as a whole one, over gRPC and as JSON", async () => {
  await using front = await filledFront();
  await using client = await GrpcClient.connect(front.port);
  const range = { key: prefix.key.toString("base64"), range_end: prefix.range_end.toString("base64") };
  const transactionOf = <Range>(request_range: Range) => ({
    success: [{ request_range }, { request_txn: { success: [{ request_range }] } }],
  });
  const post = async (method: string, request: object): Promise<unknown> => {
    const options = { method: "POST", body: JSON.stringify(request) };
    return (await fetch(`http://127.0.0.1:${front.port}/v3/kv/${method}`, options)).json();
  };
  const readAll = async (): Promise<unknown[]> => [
    await client.call("KV/Range", ["RangeRequest", prefix], "RangeResponse"),
    await client.call("KV/Txn", ["TxnRequest", transactionOf(prefix)], "TxnResponse"),
    await post("range", { ...range, limit: count - 1 }),
    await post("txn", transactionOf(range)),
  ];
  const whole = await readAll();
  using _ = lowerLimits(small);
  deepEqual(await readAll(), whole);
});

test("the reads of a client with too much unread output wait until it reads", async () => {
  using _ = lowerLimits({ ...small, etcdOutputBytesMax: 100_000 });
  await using front = await filledFront();
  await using client = await GrpcClient.connect(front.port, "127.0.0.1", 0);
  await using other = await GrpcClient.connect(front.port);
  const reads = [1, 2].map(() => client.call("KV/Range", ["RangeRequest", prefix], "RangeResponse"));
  // Long reads take turns, so the first one has ended after the same amount of work here, and some more.
  for (let i = 0; i < 5; i++) await other.call("KV/Range", ["RangeRequest", prefix], "RangeResponse");
  await other.call("KV/Put", ["PutRequest", { key: Buffer.from("k/new") }], "PutResponse");
  client.allow(1 << 20);
  const [first, second] = await Promise.all(reads);
  deepEqual([first!.kvs.length, second!.kvs.length], [count, count + 1]);
});

test("reads and watches see all of a large delete or none of it", async () => {
  using _ = lowerLimits(small);
  await using front = await filledFront();
  await using client = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  const watch = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
  watch.send({ create_request: prefix });
  await watch.next();
  const request: Draft<"DeleteRangeRequest"> = { ...prefix, prev_kv: true };
  const deleting = client.call("KV/DeleteRange", ["DeleteRangeRequest", request], "DeleteRangeResponse");
  let size = await redis.call("DBSIZE");
  await repeatWhile(
    () => size === count,
    async () => {
      size = await redis.call("DBSIZE");
    },
  );
  equal(size, 0);
  const { deleted, prev_kvs } = await deleting;
  deepEqual([deleted, prev_kvs.length], [BigInt(count), count]);
  equal((await watch.next()).value!.events.length, count);
});

test("watches receive a revision of many parts as one response, or as fragments", async () => {
  await using front = await Front.start({ historyBytesMax: 100_000 });
  await using client = await GrpcClient.connect(front.port, "127.0.0.1", 1 << 20);
  using redis = await RawClient.connect(front.redis.port);
  const keys = Array.from({ length: 7_000 }, (_, i) => `k/${String(i).padStart(4, "0")}`);
  await redis.call("MSET", ...keys.flatMap((key) => [key, "v"]));
  const open = async (options: Draft<"WatchCreateRequest">) => {
    const watch = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
    watch.send({ create_request: { ...prefix, ...options } });
    await watch.next();
    return async () => (await watch.next()).value!;
  };
  const whole = await open({});
  const fragments = await open({ fragment: true, prev_kv: true, watch_id: 7n });
  const firstKey = await open({ key: Buffer.from(keys[0]!), range_end: Buffer.alloc(0) });
  const { header } = await client.call(
    "KV/DeleteRange",
    ["DeleteRangeRequest", prefix],
    "DeleteRangeResponse",
  );
  const keysIn = ({ events }: Message<"WatchResponse">): string[] => events.map(({ kv }) => String(kv!.key));
  deepEqual(keysIn(await whole()), keys);
  deepEqual(keysIn(await firstKey()), [keys[0]]);
  const responses = [await fragments()];
  while (responses.at(-1)!.fragment) responses.push(await fragments());
  ok(responses.length > 1 && responses.every(({ watch_id }) => watch_id === 7n));
  deepEqual(responses.flatMap(keysIn), keys);
  equal(String(responses[0]!.events[0]!.prev_kv!.value), "v");
  // The delete is larger than `history-size`, and is still available to watches that resume.
  const resumed = [prefix.key, Buffer.from("k")].map((key) =>
    open({ key, start_revision: header!.revision }),
  );
  for (const next of await Promise.all(resumed)) deepEqual(keysIn(await next()), keys);
});

test("stale reads on every member see all of a large delete or none of it", async (t) => {
  using _ = lowerLimits(small);
  const cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  t.after(() => cluster.close());
  const writer = cluster.nodes.get(await cluster.leader())!.client();
  await writer.call("MSET", ...pairs);
  await cluster.settled();
  const deleting = writer.call("ETCD", "DELETERANGE", encoded("DeleteRangeRequest", prefix));
  const readers = [...cluster.nodes.values()].map(async (node) => {
    const reader = node.client();
    reader.readMode = "stale";
    await until(() => node.engine.keyspaces[0]!.records !== count, 0);
    equal(await reader.call("DBSIZE"), ":0\r\n");
  });
  await Promise.all(readers);
  ok((await deleting).startsWith("$"));
});

test("during a large delete, the only voter's reads see the later writes that a replica has acknowledged", async (t) => {
  using _ = lowerLimits(small);
  const cluster = new ClusterRun(["n1"]);
  t.after(() => cluster.close());
  const leader = await cluster.startNode("n1");
  await leader.durable.member.changeMembers({ type: "addLearner", id: "n2", about: "" });
  const replica = await cluster.startNode("n2", { members: [] });
  await cluster.settled();
  await replica.client().call("MSET", ...pairs);
  // Hold the delete on the leader, as a slower machine would.
  let isHeld = true;
  const { executor } = leader.engine;
  const execute = executor.execute.bind(executor);
  executor.execute = (...parts) => {
    const slice = execute(...parts);
    return slice && (() => !isHeld && slice());
  };
  await replica.client().call("ETCD", "DELETERANGE", encoded("DeleteRangeRequest", prefix));
  await replica.client().call("SET", "later", "1");
  const reading = leader.client().call("GET", "later");
  isHeld = false;
  equal(await reading, "$1\r\n1\r\n");
});
