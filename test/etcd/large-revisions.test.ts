import { deepEqual } from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { call } from "../../src/replica/caller.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** Watches and the history when one revision has many changes or large values. */

const prefix = { key: Buffer.from("k/"), range_end: Buffer.from("k0") };

test("JSON and Redis clients receive the same bytes for a revision that is read in parts", async () => {
  await using front = await Front.start();
  using redis = await RawClient.connect(front.redis.port);
  await redis.call("ETCD", "KEEP", "");
  const since = front.redis.server.replica.store.revision;
  await redis.call("MSET", ...Array.from({ length: 2_500 }, (_, i) => [`k/${i}`, "v"]).flat());
  const range = { key: btoa("k/"), range_end: btoa("k0"), start_revision: since + 1, watch_id: 7 };
  const readJson = async (): Promise<string> => {
    const request = { method: "POST", body: JSON.stringify({ create_request: range }) };
    const { body } = await fetch(`http://127.0.0.1:${front.port}/v3/watch`, request);
    let text = "";
    for await (const part of body!.pipeThrough(new TextDecoderStream())) {
      text += part;
      if (text.endsWith("]}}\n")) break;
    }
    return text;
  };
  const readResp = async (...commands: readonly string[]): Promise<string> => {
    const socket = connect(front.redis.port, "127.0.0.1").setEncoding("latin1");
    socket.write(commands.map((command) => `${command}\r\n`).join(""));
    let text = "";
    for await (const part of socket) {
      text += part;
      if (/k\/2499\r\n.*(_|\*-1)\r\n$/s.test(text)) break;
    }
    // Skip the reply to HELLO, which has the client's ID.
    return text.slice(Math.max(0, text.indexOf("modules")));
  };
  const readAll = (): Promise<string[]> =>
    Promise.all([
      readJson(),
      readResp(`CHANGES PREFIX k/ SINCE ${since}`),
      readResp("HELLO 3", `CHANGES PREFIX k/ SINCE ${since}`),
      readResp("HELLO 3", `WATCHKEYS PREFIX k/ SINCE ${since}`),
    ]);
  const inParts = await readAll();
  using _ = lowerLimits({ changesPerPart: 10_000 });
  deepEqual(inParts, await readAll());
});

test("a revision that exceeds history-size is freed without a further write", async () => {
  using _ = lowerLimits({ largeRevisionKeptMs: 200 });
  await using front = await Front.start({ historyBytesMax: 100_000 });
  using redis = await RawClient.connect(front.redis.port);
  const pairs = Array.from({ length: 20 }, (_, i) => [`k/${i}`, "v".repeat(10_000)]).flat();
  await redis.call("MSET", ...pairs);
  await redis.call("ETCD", "KEEP", "");
  await redis.call("MSET", ...pairs);
  const { history } = front.redis.server.replica.store;
  await until(() => history.firstKnown(0) > history.revision && history.bytes < 100_000);
});

test("compacted previous values end only the watches that asked for them", async () => {
  for (const changesPerPart of [1, 5_000]) {
    using _ = lowerLimits({ changesPerPart });
    await using front = await Front.start();
    await using client = await GrpcClient.connect(front.port, "127.0.0.1", 1 << 20);
    using redis = await RawClient.connect(front.redis.port);
    const others = Array.from({ length: 1_100 }, (_, i) => `k/${i}`);
    await redis.call("SET", "k/large", "v".repeat(100_000));
    await redis.call("ETCD", "KEEP", "");
    await redis.call("SET", "k/before", "v");
    const { revision } = front.redis.server.replica.store;
    await redis.call("MSET", "k/large", "small", ...others.flatMap((key) => [key, "v"]));
    await redis.call("SET", "k/after", "v");
    await call(front.redis.server.replica, ["KVORUM", "FORGET", revision + 1, "VALUES"]);
    const watch = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
    for (const prev_kv of [false, true])
      watch.send({ create_request: { ...prefix, prev_kv, start_revision: BigInt(revision) } });
    const seen: string[][] = [[], []];
    while (!seen.every((keys) => /after|compacted/.test(keys.at(-1) ?? ""))) {
      const { watch_id, events, canceled } = (await watch.next()).value!;
      seen[Number(watch_id)]!.push(...(canceled ? ["compacted"] : events.map(({ kv }) => String(kv!.key))));
    }
    deepEqual(seen, [
      ["k/before", "k/large", ...others, "k/after"],
      ["k/before", "compacted"],
    ]);
  }
});
