import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { keysInSlots } from "../support/shards.ts";
import { until } from "../support/until.ts";

test("a hung member fails the commands that were forwarded to it, but a blocked command outlasts the timeout", async () => {
  await using cluster = await ShardedProcesses.start({
    shards: 2,
    machines: 1,
    args: ["--write-timeout", "1500"],
  });
  const connect = (id: string): Promise<RawClient> =>
    RawClient.connect(cluster.addressOf(id).port, cluster.addressOf(id).host);
  const [key] = keysInSlots(12_000, 16_383) as [string];
  using client = await connect("n1");
  using target = await connect("n1.1");
  assert.equal(await client.call("BLPOP", key, 2.5), null);

  const pid = Number(/process_id:(\d+)/.exec(String(await target.call("INFO", "server")))![1]);
  process.kill(pid, "SIGSTOP");
  try {
    client.send(Buffer.concat([["GET", key], ["SET", key, 1], ["GET", key], ["PING"]].map(encodeRequest)));
    const codes = (await client.replies(4)).map((reply) => String(reply).split(" ")[0]);
    assert.deepEqual(codes, ["-CLUSTERDOWN", "-UNKNOWN_OUTCOME", "-CLUSTERDOWN", "PONG"]);
  } finally {
    process.kill(pid, "SIGCONT");
  }
  await until(async () => (await client.call("SET", key, 2)) === "OK");
});
