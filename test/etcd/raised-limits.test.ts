import assert from "node:assert/strict";
import { test } from "node:test";
import { introducedIn } from "../../src/engine/version.ts";
import type { Draft } from "../../src/etcd/messages/schema.ts";
import { etcdEngine, etcdTxn } from "../support/etcd/engine-calls.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { lowerLimits } from "../support/with-limits.ts";

function puts(count: number, valueBytes: number = 0): Draft<"TxnRequest"> {
  const value = Buffer.alloc(valueBytes);
  return {
    success: Array.from({ length: count }, (_, i) => ({ request_put: { key: Buffer.from(`${i}`), value } })),
  };
}

test("log entries of earlier engine versions keep etcd's default limits", () => {
  const [earlier, current] = [-1, 0].map((offset) => etcdEngine(introducedIn.raisedEtcdLimits + offset));
  for (const [request, error] of [
    [puts(129), /too many operations/],
    [puts(5, 900_000), /too large/],
  ] as const) {
    assert.throws(() => etcdTxn(earlier!, request), error);
    assert.equal(etcdTxn(current!, request).responses.length, request.success!.length);
  }
  using _ = lowerLimits({ etcdTotalOperationsMax: 4 });
  assert.throws(() => etcdTxn(current!, puts(5, 900_000)), /too many operations/);
});

test("gRPC follows the configured size, and a watch receives large earlier values", async () => {
  await using front = await Front.start({ etcdRequestBytesMax: 2_500_000 });
  await using client = await GrpcClient.connect(front.port);
  const put = (bytes: number) => client.call("KV/Txn", ["TxnRequest", puts(1, bytes)], "TxnResponse");
  await assert.rejects(put(2_500_000), /request is too large/);
  await assert.rejects(put(3_100_000), /larger than max \(\d+ vs. 3024288\)/);
  await put(2_400_000);
  const start_revision = (await put(1)).header!.revision;
  const watch = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
  watch.send({ create_request: { key: Buffer.from("0"), start_revision, prev_kv: true } });
  await watch.next();
  assert.equal((await watch.next()).value!.events[0]!.prev_kv!.value.length, 2_400_000);
});

test("a raised size is limited by the member's memory", async () => {
  await using front = await Front.start({ etcdRequestBytesMax: 2 ** 26, containerBytes: 2 ** 28 });
  await using client = await GrpcClient.connect(front.port);
  const put = (bytes: number) => client.call("KV/Txn", ["TxnRequest", puts(1, bytes)], "TxnResponse");
  await assert.rejects(put(5_600_000), /request is too large/);
  await assert.rejects(put(6_200_000), /larger than max/);
});
