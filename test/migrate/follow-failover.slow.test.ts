import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Running } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { Following, Store } from "./following.ts";
import { startCluster } from "./redis-cluster.ts";
import { type RedisPair, startPair } from "./redis-pair.ts";

/** Defines a test with a primary and its replica, and another Redis. All have the same key. */
function pairTest(name: string, body: (pair: RedisPair, other: Store) => Promise<void>): void {
  test(name, async () => {
    await using pair = await startPair();
    await using server = await startRedis();
    using other = new Store(server);
    await pair.primary.run("SET b 1", "WAIT 1 0");
    await other.call("SET b 1");
    await body(pair, other);
  });
}

async function assertFinishes(following: Following, destination: Store): Promise<void> {
  const { code, stderr } = await following.finish();
  assert.deepEqual([code, String(await destination.call("GET b"))], [0, "2"], stderr);
}

// These tests mostly wait for timeouts.
describe("import --follow", { ...redis, concurrency: true }, () => {
  pairTest("leaves a source that hangs", async ({ primary, replica, servers }, other) => {
    await using following = new Following(primary, other);
    await following.caughtUp();
    servers[0].process.kill("SIGSTOP");
    await replica.run("REPLICAOF NO ONE", "SET b 2");
    await assertFinishes(following, other);
  });

  pairTest("repeats the writes that a destination loses", async ({ primary, replica, servers }, other) => {
    await using following = new Following(other, primary);
    await following.caughtUp();
    await replica.call("REPLICAOF NO ONE");
    await other.call("SET b 2");
    await until(async () => String(await primary.call("GET b")) === "2", 20);
    await primary.call(`REPLICAOF 127.0.0.1 ${servers[1].port}`);
    await assertFinishes(following, replica);
  });

  pairTest("leaves a destination that hangs", async ({ primary, replica, servers }, other) => {
    await using following = new Following(other, replica);
    await following.caughtUp(`the destination ${replica.address} .* using its primary ${primary.address}`);
    servers[0].process.kill("SIGSTOP");
    await other.call("SET b 2");
    await replica.call("REPLICAOF NO ONE");
    await assertFinishes(following, replica);
  });

  for (const signal of ["SIGSTOP", "SIGKILL"] as const)
    pairTest(
      `ignores a detached replica after ${signal} of the primary`,
      async ({ primary, replica, servers }, other) => {
        await using following = new Following(primary, other);
        const { running } = following;
        await following.caughtUp();
        await replica.call("REPLICAOF NO ONE");
        await primary.call("MSET b 2 later 1");
        await running.sees(/are both primaries/, "stderr");
        // The second poll of the primary begins only after the first has seen the write.
        using monitor = await RawClient.connect(servers[0].port);
        await monitor.call("MONITOR");
        for (const _ of [1, 2]) await until(async () => String(await monitor.reply()).endsWith('"INFO"'), 0);
        servers[0].process.kill(signal);
        void following.finish();
        // Exceed the time after which the primary counts as down.
        await sleep(15_000);
        assert.deepEqual(
          [running.isAlive, String(await other.call("MGET b later"))],
          [true, "2,1"],
          running.stderr,
        );
        if (signal === "SIGKILL")
          return assert.match(running.stderr, /is not used, because it stopped replicating/);
        servers[0].process.kill("SIGCONT");
        await servers[1][Symbol.asyncDispose]();
        await assertFinishes(following, other);
      },
    );

  pairTest("ignores an unrelated server at a replica's address", async ({ primary, replica }, other) => {
    await using server = await startRedis();
    using unrelated = new Store(server);
    await unrelated.call("SET unrelated 1");
    await replica.run(`CONFIG SET replica-announce-port ${server.port}`, "CLIENT KILL TYPE master");
    await until(async () => String(await primary.call("INFO")).includes(`${server.port},state=online`), 20);
    await primary.call("SET b 2");
    for (const [from, to] of [
      [primary, other],
      [other, primary],
    ] as const) {
      await using following = new Following(from, to);
      await following.caughtUp(`${unrelated.address} cannot be followed: another server answers`);
      await assertFinishes(following, to);
    }
    await using following = new Following(primary, other);
    await following.caughtUp();
    await replica.call("REPLICAOF NO ONE");
    await following.running.sees(/may have been promoted/, "stderr");
  });

  pairTest("waits for the replicas of a destination", async ({ primary, replica }, other) => {
    await using following = new Following(other, primary);
    await following.caughtUp();
    await replica.call("CLIENT PAUSE 4000 WRITE");
    await other.call("SET b 2");
    await assertFinishes(following, replica);
  });

  pairTest(
    "does not mistake a detached replica for the primary",
    async ({ primary, replica, servers }, other) => {
      await using following = new Following(replica, other);
      await following.caughtUp(`copying all keys of ${primary.address}`);
      await replica.call("REPLICAOF NO ONE");
      await following.running.sees(/are both primaries/, "stderr");
      await primary.call("SET b 2");
      await servers[1][Symbol.asyncDispose]();
      await assertFinishes(following, other);
    },
  );

  pairTest(
    "waits for a lost replica whose role it cannot read",
    async ({ primary, replica, servers }, other) => {
      await replica.call("CONFIG SET requirepass secret");
      await using following = new Following(primary, other);
      await following.caughtUp(`warning: a failover to the replica ${replica.address} cannot be followed`);
      await replica.run("REPLICAOF NO ONE", "SET b 2");
      void following.finish();
      await following.running.sees(/may have been promoted/, "stderr");
      await replica.call("ACL SETUSER default nopass");
      await servers[0][Symbol.asyncDispose]();
      await assertFinishes(following, other);
    },
  );

  pairTest("starts while the writes of the source are paused", async ({ primary }, other) => {
    await primary.run("SET b 2", "CLIENT PAUSE 600000 WRITE");
    await using following = new Following(primary, other);
    await following.caughtUp("a rollback was not checked");
    await assertFinishes(following, other);
  });

  for (const start of ["before", "after"])
    pairTest(
      `follows Sentinel if it starts ${start} the failover`,
      async ({ primary, replica, servers }, other) => {
        using folder = new TemporaryFolder();
        const [file, port] = [join(folder.path, "sentinel.conf"), await reservePort()];
        writeFileSync(
          file,
          `port ${port}\nbind 127.0.0.1\nsentinel monitor main 127.0.0.1 ${servers[0].port} 1\n`,
        );
        const running = new Running(redis.path, [file, "--sentinel"], {});
        await using _stop = { [Symbol.asyncDispose]: () => running.kill() };
        await running.sees(/\+slave/);
        using sentinel = new Store({ port });
        await using early = start === "before" ? new Following(sentinel, other) : undefined;
        await early?.caughtUp(`the source ${sentinel.address} .* using its primary ${primary.address}`);
        await until(() => sentinel.call("SENTINEL FAILOVER main").then(Boolean, () => false), 100);
        await running.sees(/\+switch-master/);
        // Sentinel has closed the connections of the promoted node.
        using promoted = new Store(servers[1]);
        await promoted.call("SET b 2");
        // Only Sentinel shows that this is a failover, because the former primary is never reconfigured.
        await early?.running.sees(/are both primaries/, "stderr");
        if (early !== undefined) servers[0].process.kill("SIGSTOP");
        await using following = early ?? new Following(primary, other);
        if (early === undefined) await following.running.sees(/copying all keys/, "stderr");
        await assertFinishes(following, other);
        assert.ok(following.running.stderr.includes(replica.address));
      },
    );

  for (const end of ["source", "destination"])
    test(`leaves a primary that hangs in a Redis Cluster as the ${end}`, async () => {
      const nodes = await startCluster(redis.path, "--repl-diskless-sync", "no");
      await using first = nodes[0];
      await using second = nodes[1];
      const bus = await reservePort();
      await using third = await startRedis("--cluster-enabled", "yes", "--cluster-port", String(bus));
      await using server = await startRedis();
      const [primary, replica, other] = [new Store(first), new Store(third), new Store(server)];
      for (const node of [primary, new Store(second)])
        await node.call(`CLUSTER MEET 127.0.0.1 ${third.port} ${bus}`);
      for (const node of [primary, other]) await node.call("SET b 1");
      await until(async () => /cluster_state:ok/.test(String(await replica.call("CLUSTER INFO"))), 50);
      await replica.call(`CLUSTER REPLICATE ${await primary.call("CLUSTER MYID")}`);
      await until(async () => (await replica.call("DBSIZE")) === 1, 50);
      await using following =
        end === "source" ? new Following(primary, other) : new Following(other, primary);
      await following.caughtUp();
      first.process.kill("SIGSTOP");
      await replica.call("CLUSTER FAILOVER TAKEOVER");
      await (end === "source" ? replica : other).call("SET b 2");
      await assertFinishes(following, end === "source" ? other : replica);
    });
});
