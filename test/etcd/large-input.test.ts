import { equal, match, ok, rejects } from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Draft } from "../../src/etcd/messages/schema.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";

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

async function post(path: string, body: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${front.port}/v3/${path}`, { method: "POST", body });
  return `${response.status} ${await response.text()}`;
}

const nested = (depth: number): string =>
  `${'{"success":[{"request_txn":'.repeat(depth - 1)}{"success":[{"request_put":{"key":"YQ=="}}]}${"}]}".repeat(depth - 1)}`;

test("the gateway executes transactions that are nested as deep as etcd allows", async () => {
  match(await post("kv/txn", nested(128)), /^200 .*response_put/);
  match(await post("kv/txn", nested(129)), /^400 .*too many operations/);
});

test("an error that repeats a long path fits into a frame", async () => {
  await rejects(client.call(`KV/${"x".repeat(20_000)}`, ["Nothing", {}], "HeaderOnly"), { code: 12 });
});

test("watches whose copies of an event exceed the output limit are served one after the other", async () => {
  const [count, value] = [200, Buffer.alloc(1_500_000)];
  const call = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
  const request: Draft<"WatchRequest"> = { create_request: { key: bytes("large") } };
  for (let i = 0; i < count; i++) call.send(request);
  for (let i = 0; i < count; i++) await call.next();
  await client.call("KV/Put", ["PutRequest", { key: bytes("large"), value }], "PutResponse");
  // Reading all copies would take long. The first ones include watches that had to wait.
  const served = new Set<bigint>();
  while (served.size < 12) {
    const { watch_id, events } = (await call.next()).value!;
    equal(events[0]!.kv!.value.length, value.length);
    ok(!served.has(watch_id));
    served.add(watch_id);
  }
  call.cancel();
});
