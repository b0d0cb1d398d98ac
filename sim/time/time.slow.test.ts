import assert from "node:assert/strict";
import { test } from "node:test";
import { testSize } from "../../test/support/test-size.ts";
import { timeTolerance } from "../checkers/cluster/true-time.ts";
import { epochMs } from "../machine/machine.ts";
import { checkDeadlines } from "./stopwatch.ts";
import { TimedCluster } from "./timed-cluster.ts";

/** Invariant 32 as clients see it. The other runs have no restores or recoveries, and are rarely idle. */

const failures = ["crashLeader", "crashAll", "crashMajority", "recover", "restore"] as const;

async function simulate(seed: number, scenario: (cluster: TimedCluster) => Promise<void>): Promise<void> {
  const cluster = new TimedCluster(seed);
  assert.deepEqual(await cluster.run(() => scenario(cluster)), []);
}

for (let seed = 1; seed <= testSize(2, 40); seed++) {
  test(`deadlines pass on time after all kinds of failures in a random order, seed ${seed}`, () =>
    simulate(seed, async (cluster) => {
      const { random } = cluster;
      const remaining = [...failures, "crashAll" as const];
      while (remaining.length > 0) {
        const [failure] = remaining.splice(random.below(remaining.length), 1);
        await cluster.pause(random.pick([0, 5_000]));
        await cluster[failure!](random.pick([0, 600, 10_000]));
        await checkDeadlines(cluster);
      }
    }));
}

for (const wrongMs of [0, 3_600_000, -3_600_000])
  for (const machine of wrongMs === 0 ? [0] : [0, 1, 2])
    test(`TTLs count the downtime, and leases do not, with the clock of machine ${machine} off by ${wrongMs} ms`, () =>
      simulate(1, async (cluster) => {
        const call = (...words: (string | number)[]) => cluster.call(cluster.pickNode(), ...words);
        const endMs = cluster.nowMs + 200_000;
        await call("SET", "long", 1, "PX", 200_000);
        await call("SET", "short", 1, "PX", 60_000);
        await call("HSETEX", "hash", "PX", 60_000, "FIELDS", 1, "field", 1);
        await call("LEASE", "SET", Number(await call("LEASE", "GRANT", 10_000)), "leased", 1);
        const session = String(await call("SESSION", "OPEN", 10_000));
        if (wrongMs !== 0) cluster.setClocks(wrongMs, [machine]);
        await cluster.crashAll(100_000);
        assert.equal(await call("DEL", "short", "hash"), 0);
        assert.equal(await call("EXISTS", "leased"), 1);
        assert.equal(await call("SESSION", "ID", session, 1, 1, "INCR", "n"), 1);
        const lateMs = Number(await call("PTTL", "long")) + cluster.nowMs - endMs;
        assert.ok(lateMs >= -timeTolerance.roundingMs && lateMs <= timeTolerance.lostMs, `${lateMs} ms late`);
      }));

for (const replace of ["restore", "recover"] as const)
  for (const downMs of [0, 100_000])
    test(`${replace} keeps a TTL that was set just after a downtime of ${downMs} ms`, () =>
      simulate(1, async (cluster) => {
        await cluster.call(cluster.pickNode(), "SET", "key", 1);
        await cluster.pause(700);
        await cluster.crashAll(downMs);
        const endMs = cluster.nowMs + 60_000;
        await cluster.call(cluster.pickNode(), "SET", "key", 1, "PX", 60_000);
        await cluster[replace](0);
        const leftMs = Number(await cluster.call(cluster.pickNode(), "PTTL", "key"));
        const earlyMs = endMs - cluster.nowMs - leftMs;
        assert.ok(earlyMs <= timeTolerance.roundingMs, `the TTL lost ${earlyMs} ms`);
      }));

for (const wrong of [undefined, 0, 1, 2])
  test(`absolute expiry times pass during downtime, with a wrong clock on machine ${wrong ?? "none"}`, () =>
    simulate(1, async (cluster) => {
      const nowMs = epochMs + Math.floor(cluster.nowMs);
      await cluster.call(cluster.pickNode(), "SET", "past", 1, "PXAT", nowMs + 50_000);
      await cluster.call(cluster.pickNode(), "SET", "future", 1, "PXAT", nowMs + 150_000);
      if (wrong !== undefined) cluster.setClocks(3_600_000, [wrong]);
      await cluster.crashAll(100_000);
      assert.equal(await cluster.call(cluster.pickNode(), "DEL", "past"), 0);
      assert.equal(await cluster.call(cluster.pickNode(), "DEL", "future"), 1);
    }));

test("clocks that are set just before an election are not mistaken for downtime", () =>
  simulate(1, async (cluster) => {
    await cluster.call(cluster.pickNode(), "SET", "key", 1, "PXAT", epochMs + 60_000);
    cluster.setClocks(3_600_000);
    await cluster.crashLeader(1_000);
    assert.equal(await cluster.call(cluster.pickNode(), "DEL", "key"), 1);
  }));

test("a member that outlived the others does not advance the time when it becomes leader", () =>
  simulate(1, async (cluster) => {
    await cluster.call(cluster.pickNode(), "SET", "key", 1);
    await cluster.crashLeader(0);
    await cluster.pause(20_000);
    await cluster.crashMajority(10_000);
    await checkDeadlines(cluster);
  }));

for (const machine of [0, 1, 2])
  test(`a wrong clock on machine ${machine} expires no TTL when all members restart in their first term`, () =>
    simulate(1, async (cluster) => {
      await cluster.call(cluster.pickNode(), "SET", "key", 1, "PX", 60_000);
      cluster.setClocks(3_600_000, [machine]);
      await cluster.crashAll(0);
      assert.equal(await cluster.call(cluster.pickNode(), "EXISTS", "key"), 1);
    }));
