import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress } from "../../src/base/address.ts";
import { limits } from "../../src/base/limits.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { oldRelease, requireRelease, thirdRelease } from "../support/old-release.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";

const needsRelease = requireRelease(thirdRelease, "the simulator has a client that leaks sessions");

test("a cluster with a full session table is upgraded and split", needsRelease, async () => {
  await using cluster = new ShardedProcesses({ args: ["--write-timeout", "2000"] });
  const connect = (id: string) => RawClient.connect(cluster.addressOf(id).port, cluster.addressOf(id).host);
  const call = async (id: string, command: string): Promise<string> => {
    using client = await connect(id);
    return String(await client.call(...command.split(" ")));
  };
  const leak = async (id: string, count: number): Promise<string[]> => {
    using client = await connect(id);
    client.send(Buffer.concat(Array(count).fill(encodeRequest(["SESSION", "OPEN", 3_600_000]))));
    return (await client.replies(count)).map(String);
  };
  const fill = (id: string) => cluster.until(async () => (await leak(id, 4_096)).at(-1)!.startsWith("-BUSY"));
  const upgrade = async (id: string): Promise<void> => {
    await cluster.stopMachine(id);
    await cluster.startMachine(id).sees(/serves on/);
  };
  const program = oldRelease(thirdRelease);
  await Promise.all(cluster.founders.map((id) => cluster.startMachine(id, 1, { program }).sees(/serves on/)));
  await cluster.untilServing(1);
  const sessions = await leak("n3", 100);
  await fill("n3");

  await upgrade("n1");
  await cluster.until(async () => /^-BUSY too many sessions .* upgrade/.test(await call("n1", "SET a 1")));
  await upgrade("n2");
  await upgrade("n3");
  for (const id of cluster.founders) await cluster.until(async () => (await call(id, "SET a 1")) === "OK");

  assert.equal(await cluster.split(), 1);
  // Key "a" is in shard 1, and "b" is in shard 0.
  await using client = new KvClient(formatAddress(cluster.addressOf()));
  assert.deepEqual([await client.increment("a"), await client.increment("b")], [2, 1]);
  const { code, stderr } = await cluster.run("set", "a", "5");
  assert.equal(code, 0, stderr);

  // A new session of shard 0 cannot become a guest of shard 1.
  for (const id of sessions) await call("n1", `SESSION CLOSE ${id}`);
  await fill("n1.1");
  const [guest] = await leak("n1", 1);
  const refusal = await call("n1", `SESSION ID ${guest} 1 1 INCR a`);
  assert.ok(refusal.startsWith(`-BUSY ${limits.sessionsMax} sessions are open`), refusal);
  assert.equal(await call("n1", "INCR a"), "6");
});
