import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { feedName } from "../../src/migrate/follow/change-feed.ts";
import { killAsLeader, restoreLeader } from "../support/clients/leader.ts";
import { Cluster } from "../support/cluster.ts";
import { reservePort } from "../support/ports.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";
import { Following, Load, Store } from "./following.ts";
import { startCluster } from "./redis-cluster.ts";

test("nothing is missed if the importer, its connections and the leader are killed", redis, async () => {
  const ids = ["n1", "n2", "n3"];
  await using server = await startRedis();
  await using cluster = await Cluster.start(...ids);
  using theirs = new Store(server);
  for (const isBack of [false, true]) {
    const leader = await cluster.leader("n1");
    const follower = ids.find((id) => id !== leader)!;
    using ours = new Store(cluster.addressOf(follower));
    const [from, to] = isBack ? [ours, theirs] : [theirs, ours];
    const load = new Load(from);
    await load.progress();
    await using killed = new Following(from, to);
    await killed.caughtUp();
    await killed.running.kill();
    // The source URL names the leader, so the import must continue at another member.
    await using following = new Following(isBack ? { address: cluster.clientsOf(leader) } : from, to);
    await following.caughtUp();
    // The import may reconnect to a follower, where a quick election does not interrupt it.
    await until(async () => {
      await restoreLeader(cluster, leader);
      await theirs.call("CLIENT KILL TYPE normal");
      await following.caughtUp("comparing all keys again");
      return !isBack || String(await cluster.call(leader, "CLIENT", "LIST")).includes(feedName);
    });
    await killAsLeader(cluster, leader);
    await cluster.leader(follower, leader);
    if (isBack) await following.caughtUp("comparing all keys again");
    cluster.start(leader);
    await cluster.logs(leader, /follows \S+ in term/);
    await load.progress();
    await load.stop();
    await following.finishAndVerify();
  }
});

test("nothing is missed at a follower if the leader is killed", redis, async () => {
  await using server = await startRedis();
  await using cluster = await Cluster.start("n1", "n2", "n3");
  const leader = await cluster.leader("n1");
  using theirs = new Store(server);
  using ours = new Store(cluster.addressOf(leader === "n1" ? "n2" : "n1"));
  const load = new Load(ours);
  await load.progress();
  await using following = new Following(ours, theirs);
  await following.caughtUp();
  await killAsLeader(cluster, leader);
  await load.progress();
  await load.stop();
  await following.finishAndVerify();
});

test("an import that follows a kvorum follower", redis, async (t) => {
  await using server = await startRedis();
  await using cluster = await Cluster.start("n1", "n2", "n3");
  const leaderId = await cluster.leader("n1");
  using theirs = new Store(server);
  using leader = new Store(cluster.addressOf(leaderId));
  using follower = new Store(cluster.addressOf(leaderId === "n1" ? "n2" : "n1"));
  await leader.call("HSET busy n 0");
  await using following = new Following(follower, theirs);
  await following.caughtUp();

  await t.test("prevents an import in the opposite direction", async () => {
    await using opposite = new Following(theirs, leader);
    await opposite.running.sees(/\n/, "stderr");
    assert.match(opposite.running.stderr, /the source of another import/);
  });

  await t.test("does not mistake writes to hashes for expiring fields", async () => {
    void following.finish();
    await until(async () => {
      await leader.run("HINCRBY busy n 1", "HSET busy short 1", "HPEXPIRE busy 1 FIELDS 1 short");
      return !following.running.isAlive;
    }, 100);
    const { code, stderr } = await following.running.ended;
    assert.match(stderr, /writes to the source have not stopped/);
    assert.equal(code, 1);
  });
});

test("a failover in a Redis Cluster is followed", redis, async () => {
  const nodes = await startCluster(redis.path, "--repl-diskless-sync-delay", "0");
  await using first = nodes[0];
  await using _second = nodes[1];
  const bus = await reservePort();
  await using third = await startRedis("--cluster-enabled", "yes", "--cluster-port", String(bus));
  await using node = await LiveServer.start();
  using primary = new Store(first);
  using replica = new Store(third);
  using ours = new Store(node);
  const id = String(await primary.call("CLUSTER MYID"));
  await primary.run("SET b 1", `CLUSTER MEET 127.0.0.1 ${third.port} ${bus}`);
  await until(async () => /cluster_state:ok/.test(String(await replica.call("CLUSTER INFO"))), 50);
  await replica.call(`CLUSTER REPLICATE ${id}`);
  await until(async () => (await replica.call("DBSIZE")) === 1, 50);
  await using following = new Following(primary, ours);
  await following.caughtUp();
  await first[Symbol.asyncDispose]();
  await replica.call("CLUSTER FAILOVER TAKEOVER");
  await following.caughtUp("comparing all keys again");
  await replica.call("SET b 2");
  const { code, stderr } = await following.finish();
  assert.deepEqual([code, String(await ours.call("GET b"))], [0, "2"], stderr);
});

test("FLUSHALL, FLUSHDB and SWAPDB are followed in both directions", redis, async () => {
  await using server = await startRedis();
  await using node = await LiveServer.start();
  using theirs = new Store(server);
  using ours = new Store(node);
  for (const [from, to] of [
    [theirs, ours],
    [ours, theirs],
  ] as const) {
    await from.call("SET a 1");
    await using following = new Following(from, to);
    await following.caughtUp();
    await from.call("FLUSHALL");
    await following.caughtUp("invalidated all keys[^]*the finish will delete");
    assert.equal(await to.call("EXISTS a"), 1);
    await from.run("SET b 1", "SWAPDB 0 1", "SET c 1", "FLUSHDB", "SET d 1");
    await following.caughtUp("comparing all keys again");
    await from.call("SWAPDB 1 2");
    await following.finishAndVerify();
    assert.equal(await to.call("EXISTS b", 2), 1);
  }
});

test("all keys are compared again if the pending names exceed their limit", redis, async () => {
  await using source = await startRedis();
  await using destination = await startRedis();
  using from = new Store(source);
  using to = new Store(destination);
  await from.call("SET a 1");
  await using following = new Following(from, to);
  await following.caughtUp();
  await to.call("CLIENT PAUSE 100000 WRITE");
  await from.call("SET a 2");
  await until(async () => String(await to.call("INFO clients")).includes("blocked_clients:1"), 20);
  const prefix = "x".repeat(1_000_000);
  for (let i = 0; i * prefix.length <= limits.followedNamesBytesMax; i++)
    await from.run(`SET ${prefix}${i} 1`, `DEL ${prefix}${i}`);
  await until(async () => String(await from.call("INFO clients")).includes("tracking_clients:0"), 20);
  await from.call("SET a 3");
  await to.call("CLIENT UNPAUSE");
  await following.caughtUp("faster than they can be copied");
  await following.finishAndVerify();
});

test("a source that restarts without its data does not empty the destination", redis, async () => {
  await using server = await startRedis();
  await using node = await LiveServer.start();
  using theirs = new Store(server);
  using ours = new Store(node);
  await theirs.call("MSET a 1 b 2 c 3");
  await using following = new Following(theirs, ours);
  await following.caughtUp();
  following.running.pause();
  await server[Symbol.asyncDispose]();
  await using _restarted = await startRedis("--port", String(server.port));
  using application = new Store(server);
  await application.call("SET new 1");
  following.running.resume();
  const { code, stderr } = await following.running.ended;
  assert.match(stderr, /has restarted with 1 of 3 keys/);
  assert.deepEqual([code, await ours.call("EXISTS a b c")], [1, 3]);
});
