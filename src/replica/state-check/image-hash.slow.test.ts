import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../test/support/engine/snapshot-chunks.ts";
import type { Engine } from "../../engine/engine.ts";
import { reloadFault } from "../../engine/snapshot/reload.ts";
import { SnapshotImageHash } from "./image-hash.ts";

type Line = readonly (string | number)[];

function hashOf(engine: Engine, betweenSteps: (step: number) => void = () => {}): string {
  const hash = new SnapshotImageHash(engine);
  for (let step = 0; ; step++) {
    const result = hash.step();
    if (result !== undefined) {
      hash.image.close();
      return result;
    }
    betweenSteps(step);
  }
}

const numbers = Array.from({ length: 1500 }, (_, i) => i);

/** One command for each kind of state. `odd` changes one byte of it. */
const kinds: Readonly<Record<string, (odd: string) => Line>> = {
  session: (odd) => ["SESSION", "OPEN", odd === "a" ? 60_000 : 60_001],
  reply: (odd) => ["SESSION", "ID", 1, odd === "a" ? 1 : 2, 1, "DEL", "absent"],
  strings: (odd) => ["MSET", ...numbers.flatMap((i) => [`key:${i}`, i === 7 ? odd : i])],
  ttl: (odd) => ["SET", "ttl", "v", "PX", odd === "a" ? 60_000 : 60_001],
  largeValue: (odd) => ["SET", "large", `${"x".repeat(700_000)}${odd}`],
  smallHash: (odd) => ["HSET", "small", "f", odd],
  list: (odd) => ["RPUSH", "list", ...numbers.map((i) => (i === 1400 ? odd : `${i}`.padEnd(100)))],
  set: (odd) => ["SADD", "set", odd, ...numbers],
  hash: (odd) => ["HSET", "hash", "f", odd, ...numbers.flatMap((i) => [i, i])],
  sortedSet: (odd) => ["ZADD", "zset", 1, odd, ...numbers.flatMap((i) => [i, i])],
  stream: (odd) => ["XADD", "stream", "1-1", "f", odd],
  group: (odd) => ["XGROUP", "CREATE", "stream", odd, 0],
  script: (odd) => ["SCRIPT", "LOAD", `return '${odd}'`],
  part: (odd) => ["KVORUM", "PART", "id", 64, 100, 0, odd],
};

function filled(changed: string = ""): EngineClient {
  const client = new EngineClient();
  for (const [name, lineOf] of Object.entries(kinds)) client.run(...lineOf(name === changed ? "b" : "a"));
  return client;
}

test("one different byte in any kind of state changes the hash", () => {
  const expected = hashOf(filled().engine);
  for (const name of Object.keys(kinds)) assert.notEqual(hashOf(filled(name).engine), expected, name);
});

test("writes during hashing do not change the hash", () => {
  const client = filled();
  const hash = hashOf(client.engine, (step) => {
    client.run("SET", `key:${(step * 37) % 1500}`, "new");
    client.run("SETRANGE", "large", step, "y");
    client.run("LPOP", "list", 20);
    client.run("ZINCRBY", "zset", 5000, step);
    client.run("SESSION", "ID", 1, step + 2, step + 2, "INCR", "counter");
    client.run("SCRIPT", "LOAD", `return ${step}`);
    if (step === 15) client.run("FLUSHALL");
  });
  assert.equal(hash, hashOf(filled().engine));
});

test("a member that loaded a snapshot has the same hash", () => {
  const client = filled();
  // Leaves the nodes of the trees partly filled, unlike after loading.
  for (const i of numbers) if (i % 3 > 0) client.run("ZREM", "zset", i);
  const { engine } = client;
  assert.equal(hashOf(loadedCopy(engine)), hashOf(engine));
});

test("a running hash neither blocks DEBUG RELOAD nor keeps flushed keys counted toward maxmemory", () => {
  const [hashed, other] = [filled(), filled()];
  new SnapshotImageHash(hashed.engine);
  for (const client of [hashed, other]) client.run("FLUSHALL");
  assert.ok(hashed.engine.residentBytes <= other.engine.residentBytes);
  assert.equal(reloadFault(hashed.engine), "");
});
