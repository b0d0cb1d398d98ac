import assert from "node:assert/strict";
import { test } from "node:test";
import { loading } from "../../src/replica/errors.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";

test("a watch ends if a snapshot from the leader has revoked its access", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  await using admin = await RawClient.connect(front.redis.port);
  await admin.call("ACL", "SETUSER", "admin", "on", ">secret", "~*", "+@all");
  await admin.call("AUTH", "admin", "secret");
  const watch = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
  watch.send({ create_request: { key: Buffer.from("key") } });
  await watch.next();

  const { replica } = front.redis.server;
  Object.assign(replica, { unavailability: loading });
  replica.store.users.set("default", "off");
  // This request has the call checked while the previous users are still in effect.
  watch.send({ cancel_request: { watch_id: 99n } });
  await client.call("Maintenance/Status", ["Nothing", {}], "StatusResponse");
  Object.assign(replica, { unavailability: undefined });

  assert.equal(await admin.call("SET", "key", "value"), "OK");
  await assert.rejects(watch.next(), { code: 14, message: /user have changed/ });
});

test("a put that waits for a snapshot fails if that has revoked its access", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  const status = () => client.call("Maintenance/Status", ["Nothing", {}], "StatusResponse");
  await status();
  const { replica } = front.redis.server;
  Object.assign(replica, { unavailability: loading });
  const put = client.call("KV/Put", ["PutRequest", { key: Buffer.from("key") }], "PutResponse");
  await status();
  replica.store.users.set("default", "off");
  Object.assign(replica, { unavailability: undefined });
  await assert.rejects(put, { code: 14, message: /user have changed/ });
});
