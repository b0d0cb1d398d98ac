import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Draft, Message } from "../../src/etcd/messages/schema.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

let front: Front;
let client: GrpcClient;
before(async () => {
  front = await Front.start();
  client = await GrpcClient.connect(front.port);
});
after(async () => {
  await client[Symbol.asyncDispose]();
  await front[Symbol.asyncDispose]();
});

const bytes = (text: string): Buffer => Buffer.from(text);

async function put(key: string, value: string): Promise<bigint> {
  const request = { key: bytes(key), value: bytes(value) };
  const { header } = await client.call("KV/Put", ["PutRequest", request], "PutResponse");
  return header!.revision;
}

/** Opens a watch stream with one watch, and resolves when the watch is created. */
async function watch(create: Draft<"WatchCreateRequest">) {
  const call = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
  call.send({ create_request: create });
  const created = (await call.next()).value!;
  return { call, created, next: async () => (await call.next()).value! };
}

function shown({ events }: Message<"WatchResponse">): string[] {
  return events.map(({ type, kv, prev_kv }) => {
    const before = prev_kv === undefined ? "" : ` was ${prev_kv.value}`;
    return `${type === 1 ? "DELETE" : "PUT"} ${kv!.key} ${kv!.value}@${kv!.mod_revision}${before}`;
  });
}

test("a watch reports the changes after its creation revision, in order", async () => {
  const { call, created, next } = await watch({ key: bytes("w/"), range_end: bytes("w0"), prev_kv: true });
  ok(created.created && created.watch_id === 0n);
  const first = await put("w/a", "1");
  equal(first, created.header!.revision + 1n);
  await put("outside", "1");
  await put("w/a", "2");
  const request = { key: bytes("w/"), range_end: bytes("w0") };
  await client.call("KV/DeleteRange", ["DeleteRangeRequest", request], "DeleteRangeResponse");
  const received: string[] = [];
  while (received.length < 3) received.push(...shown(await next()));
  deepEqual(received, [
    `PUT w/a 1@${first}`,
    `PUT w/a 2@${first + 2n} was 1`,
    `DELETE w/a @${first + 3n} was 2`,
  ]);
  call.cancel();
});

test("a watch delivers the text of a JSON document, and the type of a collection", async () => {
  const { call, next } = await watch({ key: bytes("j/"), range_end: bytes("j0"), prev_kv: true });
  using redis = await RawClient.connect(front.redis.port);
  await redis.call("JSON.SET", "j/flags", "$", '{ "dark": false }');
  await redis.call("JSON.TOGGLE", "j/flags", "$.dark");
  await redis.call("SADD", "j/set", "a");
  const received: string[] = [];
  while (received.length < 3) received.push(...shown(await next()).map((line) => line.replace(/@\d+/, "")));
  deepEqual(received, [
    'PUT j/flags {"dark":false}',
    'PUT j/flags {"dark":true} was {"dark":false}',
    "PUT j/set (set)",
  ]);
  call.cancel();
});

test("one revision comes in one message, and a watch resumes from any", async () => {
  const puts = ["t/1", "t/2", "t/3"].map((key) => ({ request_put: { key: bytes(key) } }));
  const { header } = await client.call("KV/Txn", ["TxnRequest", { success: puts }], "TxnResponse");
  await put("t/1", "later");
  const { call, next } = await watch({
    ...{ key: bytes("t/"), range_end: bytes("t0"), start_revision: header!.revision },
  });
  const at = header!.revision;
  deepEqual(shown(await next()), [
    ...["1", "2", "3"].map((n) => `PUT t/${n} @${at}`),
    `PUT t/1 later@${at + 1n}`,
  ]);
  call.cancel();
});

test("filters omit changes, and several watches share a stream", async () => {
  const { call, next } = await watch({ key: bytes("f"), filters: [0] });
  call.send({ create_request: { key: bytes("f"), filters: [1], watch_id: 7n } });
  equal((await next()).watch_id, 7n);
  const at = await put("f", "1");
  await client.call("KV/DeleteRange", ["DeleteRangeRequest", { key: bytes("f") }], "DeleteRangeResponse");
  const received = new Map<bigint, string[]>();
  while (received.size < 2) {
    const message = await next();
    received.set(message.watch_id, shown(message));
  }
  deepEqual(
    received,
    new Map(
      [
        [7n, [`PUT f 1@${at}`]],
        [0n, [`DELETE f @${at + 1n}`]],
      ].sort() as never,
    ),
  );
  call.cancel();
});

test("a progress notification comes after the events that precede it", async () => {
  const { call, next } = await watch({ key: bytes("p") });
  const at = await put("p", "1");
  call.send({ progress_request: {} });
  equal(shown(await next()).length, 1);
  const note = await next();
  deepEqual([note.watch_id, note.events.length], [-1n, 0]);
  ok(note.header!.revision >= at);
  call.cancel();
});

test("a watch from a future revision gets no earlier event or progress notification", async () => {
  const at = await put("f", "0");
  const { call, next } = await watch({ key: bytes("f"), start_revision: at + 3n });
  call.send({ progress_request: {} });
  // Responses follow the order of requests, so the progress request was ignored.
  call.send({ create_request: { key: bytes("f"), start_revision: -1n } });
  equal((await next()).cancel_reason, "etcdserver: mvcc: required revision has been compacted");
  for (const value of ["1", "2", "3"]) await put("f", value);
  deepEqual(shown(await next()), [`PUT f 3@${at + 3n}`]);
  call.send({ progress_request: {} });
  equal((await next()).header!.revision, at + 3n);
  call.cancel();
});

test("a watch from a compacted revision is cancelled with the reason, and others on its stream continue", async () => {
  const at = await put("c", "1");
  await put("c", "2");
  await client.call("KV/Compact", ["CompactionRequest", { revision: at + 1n }], "HeaderOnly");
  const { call, next } = await watch({ key: bytes("c"), start_revision: at });
  const end = await next();
  deepEqual([end.canceled, end.compact_revision], [true, at + 1n]);
  call.send({ create_request: { key: bytes("c") } });
  ok((await next()).created);
  await put("c", "3");
  equal((await next()).events.length, 1);
  call.cancel();
});

test("a watch whose client does not read blocks no one, and receives the compacted revision", async () => {
  const { watches } = front.redis.server;
  await using idle = await GrpcClient.connect(front.port, "127.0.0.1", 0);
  const slow = idle.open("Watch/Watch", "WatchRequest", "WatchResponse");
  slow.send({ create_request: { key: bytes("s") } });
  await until(() => watches.size >= 1, 0);
  const { call, next } = await watch({ key: bytes("s") });
  const changes = 20;
  let last = 0n;
  for (let i = 0; i < changes; i++) {
    last = await put("s", String(i));
    equal((await next()).events.length, 1);
  }
  await client.call("KV/Compact", ["CompactionRequest", { revision: last }], "HeaderOnly");
  idle.allow(65_535);
  ok((await slow.next()).value!.created);
  // One message was in flight to the client, and no more were buffered for it.
  deepEqual(shown((await slow.next()).value!), [`PUT s 0@${last - BigInt(changes) + 1n}`]);
  const end = (await slow.next()).value!;
  deepEqual([end.canceled, end.compact_revision], [true, last]);
  slow.cancel();
  call.cancel();
  await until(() => watches.size === 0, 0);
});

test("watches end with their stream, however it ends", async () => {
  const { watches } = front.redis.server;
  const { call } = await watch({ key: bytes("e") });
  const broken = await watch({ key: bytes("e") });
  const http = await fetch(`http://127.0.0.1:${front.port}/v3/watch`, {
    ...{ method: "POST", body: '{"create_request":{"key":"ZQ=="}}' },
  });
  await until(() => watches.size >= 3, 0);
  call.cancel();
  // More than the maximum message size.
  broken.call.send({ create_request: { key: Buffer.alloc(3_000_000) } });
  await rejects(broken.call.next(), { code: 8 });
  await http.body!.cancel();
  await until(() => watches.size === 0, 0);
});

test("a long message is fragmented only if the client accepts fragments", async () => {
  const value = "x".repeat(600_000);
  const at = await put("long/1", value);
  for (const n of [2, 3, 4, 5]) await put(`long/${n}`, value);
  const range = { key: bytes("long/"), range_end: bytes("long0"), start_revision: at };
  const whole = await watch(range);
  equal((await whole.next()).events.length, 5);
  whole.call.cancel();
  const { call, next } = await watch({ ...range, fragment: true });
  const parts = [await next(), await next(), await next()];
  deepEqual(
    parts.map(({ events, fragment }) => [events.length, fragment]),
    [
      [2, true],
      [2, true],
      [1, false],
    ],
  );
  call.cancel();
});

test("the first in the queue holds the lock, and the next one gets it on release", async () => {
  const lock = (): Promise<Message<"LockResponse">> =>
    client.call("v3lockpb.Lock/Lock", ["LockRequest", { name: bytes("door") }], "LockResponse");
  const first = await lock();
  let isSecondThere = false;
  const second = lock().then((response) => {
    isSecondThere = true;
    return response;
  });
  // The second one has joined the queue.
  const line = { key: bytes("door/"), range_end: bytes("door0") };
  const inLine = async () => client.call("KV/Range", ["RangeRequest", line], "RangeResponse");
  await until(async () => (await inLine()).count >= 2n, 0);
  equal(isSecondThere, false);
  await client.call("v3lockpb.Lock/Unlock", ["UnlockRequest", { key: first.key }], "HeaderOnly");
  equal((await inLine()).count, 1n);
  ok(!(await second).key.equals(first.key));
});

test("a lock waiter that gives up or disconnects leaves the queue", async () => {
  const request = { name: bytes("gate") };
  await client.call("v3lockpb.Lock/Lock", ["LockRequest", request], "LockResponse");
  const wait = (from: GrpcClient) => {
    const waiting = from.open("v3lockpb.Lock/Lock", "LockRequest", "LockResponse");
    waiting.send(request);
    waiting.endRequests();
    return waiting;
  };
  const line = { key: bytes("gate/"), range_end: bytes("gate0") };
  const count = async (): Promise<bigint> =>
    (await client.call("KV/Range", ["RangeRequest", line], "RangeResponse")).count;
  const waiting = wait(client);
  await until(async () => (await count()) >= 2n, 0);
  waiting.cancel();
  await until(async () => (await count()) <= 1n, 0);
  const mortal = await GrpcClient.connect(front.port);
  wait(mortal)
    .next()
    .catch(() => {});
  await until(async () => (await count()) >= 2n, 0);
  await mortal[Symbol.asyncDispose]();
  await until(async () => (await count()) <= 1n, 0);
});

test("a waiter that gives up and immediately retries with the same lease keeps the lock that it gets", async () => {
  const name = bytes("hatch");
  const grant = { TTL: 60n };
  const { ID: lease } = await client.call(
    "Lease/LeaseGrant",
    ["LeaseGrantRequest", grant],
    "LeaseGrantResponse",
  );
  const first = await client.call("v3lockpb.Lock/Lock", ["LockRequest", { name }], "LockResponse");
  const waiting = client.open("v3lockpb.Lock/Lock", "LockRequest", "LockResponse");
  waiting.send({ name, lease });
  waiting.endRequests();
  const line = { key: bytes("hatch/"), range_end: bytes("hatch0") };
  const inLine = async () => (await client.call("KV/Range", ["RangeRequest", line], "RangeResponse")).kvs;
  await until(async () => (await inLine()).length >= 2, 0);
  // Both commands reach the server together.
  waiting.cancel();
  const again = client.call("v3lockpb.Lock/Lock", ["LockRequest", { name, lease }], "LockResponse");
  await client.call("v3lockpb.Lock/Unlock", ["UnlockRequest", { key: first.key }], "HeaderOnly");
  const { key } = await again;
  deepEqual(
    (await inLine()).map((kv) => kv.key),
    [key],
  );
});

test("an election reports its leader and every proclamation", async () => {
  const name = bytes("chair");
  const election = "v3electionpb.Election";
  await rejects(client.call(`${election}/Leader`, ["LeaderRequest", { name }], "LeaderResponse"), {
    message: "election: no leader",
  });
  const observing = client.open(`${election}/Observe`, "LeaderRequest", "LeaderResponse");
  observing.send({ name });
  observing.endRequests();
  const campaign = { name, value: bytes("Ann") };
  const { leader } = await client.call(
    `${election}/Campaign`,
    ["CampaignRequest", campaign],
    "CampaignResponse",
  );
  const observed = async (): Promise<string> => String((await observing.next()).value!.kv!.value);
  equal(await observed(), "Ann");
  await client.call(
    `${election}/Proclaim`,
    ["ProclaimRequest", { leader, value: bytes("Ann!") }],
    "HeaderOnly",
  );
  equal(await observed(), "Ann!");
  await client.call(`${election}/Resign`, ["ResignRequest", { leader }], "HeaderOnly");
  await client.call(
    `${election}/Campaign`,
    ["CampaignRequest", { name, value: bytes("Bo") }],
    "CampaignResponse",
  );
  equal(await observed(), "Bo");
  observing.cancel();
});
