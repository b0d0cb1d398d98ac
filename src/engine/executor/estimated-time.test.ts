import assert from "node:assert/strict";
import { test } from "node:test";
import { argumentsOf, commandOf, decode, EngineClient, show } from "../../../test/support/engine/harness.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { engineVersionMax, introducedIn } from "../version.ts";

const sliced = { elementsAtOnce: 10, elementsPerSlice: 10, keysPerSlice: 10 };

/** Returns a client of a store with the large hashes h and other, and 40 small keys. */
function start(version: number, ...lines: string[]): EngineClient {
  const client = new EngineClient();
  client.engine.raiseVersion(version);
  const pairs = Array.from({ length: 40 }, (_, i) => [`k${i}`, "v".repeat(200)]).flat();
  for (const words of [["HSET", "h"], ["HSET", "other"], ["MSET"]]) client.run(...words, ...pairs);
  for (const line of lines) assert.doesNotMatch(client.run(...line.split(" ")), /^-/);
  return client;
}

/** Executes a read `aheadMs` after the last log entry. Returns "retry" if it needs a later entry. */
function read({ engine, now }: EngineClient, line: string, aheadMs: number, between = () => {}): string {
  const [words, out] = [line.split(" "), new ReplyWriter()];
  const result = engine.executor.read(commandOf(words), argumentsOf(words), 0, out, now + aheadMs);
  if (typeof result === "function") while (!result()) between();
  if (result === false) assert.deepEqual([out.length, out.hits, out.misses], [0, 0, 0]);
  return result === false ? "retry" : show(decode(out)[0]!);
}

for (const [write, affected, unaffected] of [
  [
    "HPEXPIRE h 100 FIELDS 1 k39",
    ["HGETALL h", "HKEYS h", "HRANDFIELD h 40", "MEMORY USAGE h"],
    ["HGETALL other", "MEMORY USAGE other"],
  ],
  ["PEXPIRE k39 100", ["GET k39", "KEYS *", "RANGE PREFIX k COUNT"], ["HGETALL h", "RANGE PREFIX h COUNT"]],
  ["LEASE SET LEASE k39 v", ["GET k39", "KEYS *", "DBSIZE", "RANGE PREFIX k COUNT"], ["GET k0", "HGETALL h"]],
] as const)
  test(`after ${write}, only reads that could see the expiry wait for the log to reach it`, () => {
    using _limits = lowerLimits(sliced);
    const client = start(engineVersionMax);
    const lease = write.startsWith("LEASE") ? client.run("LEASE", "GRANT", 100) : "";
    client.run(...write.replace("SET LEASE", `SET ${lease}`).split(" "));
    for (const line of [...affected, ...unaffected]) assert.notEqual(read(client, line, 99), "retry", line);
    for (const line of affected) assert.equal(read(client, line, 100), "retry", line);
    for (const line of unaffected) assert.equal(read(client, line, 100), read(client, line, 0), line);
  });

test("a count waits for the log if it would have to scan more than a slice of keys", () => {
  using _limits = lowerLimits({ ...sliced, keysPerSlice: 11, expiredPerTick: 2 });
  const client = start(engineVersionMax, "SET x1 v PX 1", "SET x2 v PX 1", "SET x3 v PX 1");
  client.engine.advance(++client.now, 0);
  const counts = (aheadMs: number) =>
    ["k", "k1"].map((prefix) => read(client, `RANGE PREFIX ${prefix} COUNT`, aheadMs));
  assert.deepEqual(
    [counts(0), counts(1)],
    [
      ["40", "11"],
      ["retry", "11"],
    ],
  );
});

test("a read hides the keys of an expired lease under an engine version whose log entries still see them", () => {
  using _limits = lowerLimits(sliced);
  const client = start(introducedIn.immediateExpiry - 1);
  const lease = client.run("LEASE", "GRANT", 1);
  for (let i = 1; i < 40; i++) client.run("LEASE", "SET", lease, `k${i}`, "v");
  client.engine.advance(++client.now, 0);
  const seenByEntries: string[] = [];
  const applyEntry = () => void seenByEntries.push(...client.transaction(["EXISTS", "k1"]));
  assert.equal(read(client, "EXISTS k1", 0), "0");
  applyEntry();
  assert.equal(read(client, "KEYS k*", 0, applyEntry), '["k0"]');
  applyEntry();
  assert.match(seenByEntries.join(""), /^1{3,}$/);
});

test("a read of several keys is not restarted while nothing changes", () => {
  using _limits = lowerLimits(sliced);
  const client = start(
    engineVersionMax,
    `SADD s ${Array.from({ length: 500 }, (_, i) => `member${i}`).join(" ")}`,
  );
  let slices = 0;
  assert.equal(
    read(client, "SINTERCARD 2 s s", 0, () => void slices++),
    "500",
  );
  assert.ok(slices >= 25, `${slices} slices`);
});
