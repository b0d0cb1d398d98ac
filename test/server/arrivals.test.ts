import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** Many connections that arrive at once at a busy node. */

const count = 100;

/** Each function prepares a client, and returns its request. */
const loads: Record<string, (redis: RawClient, etcd: GrpcClient) => Promise<() => Promise<unknown>>> = {
  "small replies": async (redis) => () => redis.call("PING"),
  "large replies": async (redis) => {
    await redis.call("SET", "k", Buffer.alloc(limits.outputFlushBytes + 1));
    return () => redis.call("GET", "k");
  },
  "a long pipeline": async (redis) => {
    await redis.call("SET", "k", Buffer.alloc(limits.outputFlushBytes + 1));
    redis.send(Buffer.concat(new Array(count).fill(encodeRequest(["GET", "k"]))));
    return () => redis.call("GET", "k");
  },
  "etcd calls": async (_redis, etcd) => () =>
    etcd.call("KV/Range", ["RangeRequest", { key: Buffer.from("k") }], "RangeResponse"),
};

for (const [name, prepare] of Object.entries(loads))
  test(`new connections do not wait for one round each of ${name}`, async () => {
    using _ = lowerLimits({ acceptDelayMsMax: 600_000 });
    await using front = await Front.start({ maxclients: 2 * count });
    using redis = await RawClient.connect(front.redis.port);
    await using etcd = await GrpcClient.connect(front.port);
    const request = await prepare(redis, etcd);
    await request();
    const arriving = Promise.all(Array.from({ length: count }, () => RawClient.connect(front.redis.port)));
    let rounds = 0;
    for (; front.redis.server.stats.acceptedClients <= count; rounds++) await request();
    for (const client of await arriving) client[Symbol.dispose]();
    assert.ok(rounds <= count / limits.acceptsMin + 5, `${rounds} rounds`);
  });
