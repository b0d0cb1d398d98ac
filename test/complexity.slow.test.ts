import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../src/base/limits.ts";
import { countedMs, countedMsOf } from "./support/counted-time/index.ts";

// These modules load later, so that their work is counted.
const { Watches } = await import("../src/server/connection/watches.ts");
const { RangeIndex } = await import("../src/watches/range-index.ts");
const { times } = await import("./extremes/values.ts");
const { argumentsOf, newestClient } = await import("./support/engine/harness.ts");

/** Asserts that the time of an operation at most quadruples while the size of the data grows 32 times. */
function assertSublinear(msAt: (size: number) => number): void {
  const [small, large] = [msAt(256), msAt(8_192)];
  assert.ok(small > 0 && large <= 4 * small, `${small} ms grew to ${large} ms`);
}

test("WATCH does not compare a key with every watched key", () =>
  assertSublinear((size) => {
    const args = argumentsOf(["WATCH", ...times(size, String)]);
    return (
      countedMsOf(() =>
        assert.equal(
          new Watches().add(0, args, () => 0),
          "",
        ),
      ) / size
    );
  }));

test("a search for the watches of a key does not visit every range", () =>
  assertSublinear((size) => {
    const index = new RangeIndex();
    for (let i = 0; i < size; i++)
      index.add({ range: { db: 0, from: Buffer.from(`${i}/a`), to: Buffer.from(`${i}/x`) } });
    const search = (i: number): void => assert.ok(index.some(Buffer.from(`${i}/m`), () => true));
    return countedMsOf(() => times(size, search)) / size;
  }));

test("FLUSHALL does not remove keys one by one", () =>
  assertSublinear((size) => {
    const client = newestClient();
    const fill = (): string => client.run("MSET", ...times(2 * size, String));
    fill();
    const ms = countedMsOf(() => client.run("FLUSHALL"));
    assert.deepEqual([client.reply("DBSIZE"), fill(), client.reply("DBSIZE")], [0, "OK", size]);
    return ms;
  }));

test("LEASE GRANT finds the first unused id without trying every id before it", () =>
  assertSublinear((size) => {
    const client = newestClient();
    const grant = (count: number): number[] =>
      client.transaction(...times(count, () => ["LEASE", "GRANT", 60_000])).map(Number);
    const ids = times(size, (i) => i + 1);
    const ms = countedMsOf(() => assert.deepEqual(grant(size), ids));
    for (const id of [77, 78, size / 2]) client.run("LEASE", "REVOKE", id);
    assert.deepEqual(grant(4), [77, 78, size / 2, size + 1]);
    return ms / size;
  }));

test("PFCOUNT and PFMERGE read a key once, however often it is named", () => {
  const client = newestClient();
  client.run("PFADD", "sketch", ...times(1000, (i) => i));
  const keys = times(20_000, () => "sketch");
  const msOf = (...words: string[]) => countedMsOf(() => assert.doesNotMatch(client.run(...words), /^-/));
  // EXISTS looks up the same keys.
  const msMax = 8 * msOf("EXISTS", ...keys);
  assert.ok(msOf("PFCOUNT", ...keys) < msMax && msOf("PFMERGE", "merged", ...keys) < msMax);
  assert.equal(client.run("PFCOUNT", "merged"), client.run("PFCOUNT", "sketch"));
});

test("matching one key does not outlast the time limit of a script", () => {
  const client = newestClient();
  client.run("KVORUM", "SCRIPTTIME", 10);
  client.run("SET", "a".repeat(limits.keyBytesMax), "v");
  const pattern = `*${"a".repeat(2_000)}b`;
  const startMs = countedMs();
  assert.equal(client.run("KEYS", pattern), "[]");
  const completeMs = countedMs() - startMs;
  assert.match(
    client.run("EVAL", "return redis.pcall('KEYS', ARGV[1])", 0, pattern),
    /^-TOO_LARGE .*stopped/,
  );
  assert.ok(countedMs() - startMs < 1.5 * completeMs);
});
