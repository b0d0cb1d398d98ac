import { deepEqual, equal, ok } from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Draft, Message } from "../../src/etcd/messages/schema.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";

/**
 * The requests that Kubernetes' API server sends: objects are created, changed and deleted by their revision, listed in pages, and
 * watched from where the list ended.
 */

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

const key = (name: string): Buffer => Buffer.from(`/registry/pods/${name}`);
const prefix = { key: key(""), range_end: Buffer.from("/registry/pods0") };

/**
 * Runs an operation if the object is still at a revision, where 0 means that it does not exist. Otherwise the
 * response contains the object.
 */
async function when(name: string, revision: bigint, operation: Draft<"RequestOp">) {
  const request = {
    compare: [{ target: 2, key: key(name), mod_revision: revision }],
    success: [operation],
    failure: [{ request_range: { key: key(name) } }],
  };
  return client.call("KV/Txn", ["TxnRequest", request], "TxnResponse");
}

const write = (name: string, value: string): Draft<"RequestOp"> => ({
  request_put: { key: key(name), value: Buffer.from(value) },
});

function list(request: Draft<"RangeRequest">): Promise<Message<"RangeResponse">> {
  return client.call("KV/Range", ["RangeRequest", { ...prefix, ...request }], "RangeResponse");
}

test("an object changes only from the revision that its writer has seen", async () => {
  const created = await when("a", 0n, write("a", "1"));
  equal(created.succeeded, true);
  const again = await when("a", 0n, write("a", "2"));
  equal(again.succeeded, false);
  const seen = again.responses[0]!.response_range!.kvs[0]!;
  deepEqual([String(seen.value), seen.mod_revision], ["1", created.header!.revision]);
  equal((await when("a", seen.mod_revision, write("a", "2"))).succeeded, true);
  equal((await when("a", seen.mod_revision, { request_delete_range: { key: key("a") } })).succeeded, false);
});

test("a paginated list shows one revision, and a watch continues after it", async () => {
  for (const name of ["b", "c", "d", "e"]) await when(name, 0n, write(name, "1"));
  const first = await list({ limit: 2n });
  deepEqual([first.more, first.count], [true, 5n]);
  const { revision } = first.header!;
  await when("c", 0n, write("c", "never"));
  await when("f", 0n, write("f", "late"));
  const next = Buffer.concat([first.kvs.at(-1)!.key, Buffer.from([0])]);
  const rest = await list({ key: next, limit: 500n, revision });
  deepEqual(
    rest.kvs.map((kv) => String(kv.key).at(-1)),
    ["c", "d", "e"],
  );
  equal(rest.more, false);
  const watch = client.open("Watch/Watch", "WatchRequest", "WatchResponse", { hasleader: "true" });
  const create = { ...prefix, start_revision: revision + 1n, prev_kv: true, progress_notify: true };
  watch.send({ create_request: create });
  ok((await watch.next()).value!.created);
  watch.send({ progress_request: {} });
  const events = (await watch.next()).value!;
  deepEqual(
    events.events.map(({ kv }) => String(kv!.value)),
    ["late"],
  );
  // This notification tells the API server's cache that it is up to date.
  const note = (await watch.next()).value!;
  equal(note.events.length, 0);
  ok(note.header!.revision >= events.header!.revision);
  watch.cancel();
});

test("events share a lease, and old revisions are compacted", async () => {
  const { ID } = await client.call(
    "Lease/LeaseGrant",
    ["LeaseGrantRequest", { TTL: 3660n }],
    "LeaseGrantResponse",
  );
  ok(ID > 0n);
  for (const name of ["x", "y"])
    await when(name, 0n, { request_put: { key: key(name), value: Buffer.from("event"), lease: ID } });
  const mark = Buffer.from("compact_rev_key");
  const compare = [{ target: 0, key: mark, version: 0n }];
  const put = [{ request_put: { key: mark, value: Buffer.from("1") } }];
  const failure = [{ request_range: { key: mark } }];
  const { header } = await client.call(
    "KV/Txn",
    ["TxnRequest", { compare, success: put, failure }],
    "TxnResponse",
  );
  await client.call("KV/Compact", ["CompactionRequest", { revision: header!.revision }], "HeaderOnly");
  equal((await list({ revision: header!.revision, count_only: true })).count, 8n);
});
