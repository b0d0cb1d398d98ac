import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { describe, test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import type { ClusterMember } from "../../src/node/embedded/member.ts";
import { type ClusterOptions, startCluster, startNode } from "../../src/node/index.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";
import { call } from "./call.ts";

describe("clusters in one process", { concurrency: true }, () => {
  test("a new cluster accepts the newest commands at once, and never logs an upgrade", async () => {
    const lines: string[] = [];
    const log = (line: string): void => void lines.push(line);
    const logger = { error: log, info: log, debug: (line: string) => log(`debug ${line}`) };
    await using cluster = await startCluster({ logger, loglevel: "debug", memory: true, etcdListen: 0 });
    const [first, ...others] = cluster.members;
    // Below the newest engine version, this setting would not be stored in the log before the reply.
    assert.equal(await call(first!, "CONFIG", "SET", "notify-keyspace-events", "Kg"), "OK");
    for (const member of others) {
      assert.equal(await call(member, "DBSIZE"), 0);
      assert.match(String(await call(member, "CONFIG", "GET", "notify-keyspace-events")), /,(?:gK|Kg)$/);
      assert.match(await (await fetch(`${member.etcdUrl}/health`)).text(), /"health":"true"/);
    }
    // Each start reports the version once, at the debug level unless it is an upgrade of existing data.
    const reports = (): string[] => lines.filter((line) => /engine version/.test(line));
    await until(() => reports().length === 3);
    await cluster.restart(first!);
    await until(() => reports().length === 4);
    for (const line of reports()) assert.match(line, /^debug /);
  });

  test("a killed leader answers nothing more, and returns with its data and ports", async () => {
    await using cluster = await startCluster();
    const leader = await cluster.leader();
    await call(leader, "SET", "key", "value");
    using client = await RawClient.connect(leader.port);
    client.send("BLPOP nothing 0\r\n");
    await until(async () => /blocked_clients:1/.test(String(await call(leader, "INFO", "clients"))));
    await cluster.kill(leader);
    assert.equal((await client.rest()).text, "");
    assert.equal(leader.isRunning, false);
    await assert.rejects(call(leader, "PING"), { code: "ECONNREFUSED" });
    const next = await cluster.leader();
    assert.notEqual(next, leader);
    assert.equal((next as ClusterMember).status!.isHandedOver, false);
    assert.equal(await call(next, "APPEND", "key", "s"), 6);
    await cluster.restart(leader.id);
    assert.equal(await call(leader, "GET", "key"), "values");
    await cluster.shutdown(await cluster.leader());
    assert.equal(await call(await cluster.leader(), "GET", "key"), "values");
  });

  test("only the majority side of a partition makes progress", async () => {
    await using cluster = await startCluster({ nodes: 5, writeTimeout: 1500 });
    const old = await cluster.leader();
    const minority = [old, cluster.members.find((member) => member !== old)!];
    cluster.partition(minority);
    const lost = call(old, "SET", "key", "lost");
    const next = await cluster.leader();
    assert.ok(!minority.includes(next));
    assert.equal(await call(next, "SET", "other", "kept"), "OK");
    assert.match(String(await lost), /^-(?:UNKNOWN_OUTCOME|CLUSTERDOWN)/);
    await cluster.restart(minority[1]!);
    assert.match(String(await call(minority[1]!, "GET", "other")), /^-CLUSTERDOWN/);
    cluster.partition(minority, next);
    await assert.rejects(cluster.leader(), /no leader without a majority.* reaches no other member/);
    await cluster.heal();
    for (const member of cluster.members) assert.equal(await call(member, "GET", "other"), "kept");
  });

  test("a cluster whose members were all killed restarts one by one", async () => {
    await using cluster = await startCluster();
    await call(await cluster.leader(), "SET", "key", "value");
    await Promise.all(cluster.members.map((member) => cluster.kill(member)));
    await assert.rejects(cluster.leader(), /n1 is not running/);
    for (const member of cluster.members) await cluster.restart(member);
    for (const member of cluster.members) assert.equal(await call(member, "GET", "key"), "value");
  });

  test("no acknowledged write is lost while leaders are killed and isolated", async () => {
    await using cluster = await startCluster({ snapshotLogSize: "64kb" });
    await using client = new KvClient(cluster.addresses, { timeout: 60_000 });
    let [count, isWriting] = [0, true];
    const writers = Array.from({ length: 4 }, async () => {
      for (; isWriting; count++) await client.call("INCR", "count");
    });
    for (let round = 0; round < testSize(4, 40); round++) {
      const leader = await cluster.leader();
      if (round % 2 === 0) await cluster.kill(leader);
      else cluster.partition(leader);
      const target = count + 50;
      await until(() => count >= target);
      await (round % 2 === 0 ? cluster.restart(leader) : cluster.heal());
    }
    isWriting = false;
    await Promise.all(writers);
    for (const member of cluster.members) assert.equal(await call(member, "GET", "count"), String(count));
  });

  test("a cluster with a data directory can be started again, and joined", async () => {
    using folder = new TemporaryFolder();
    await using first = await startCluster({ data: folder.path });
    await call(await first.leader(), "SET", "key", "value");
    await first.stop();
    assert.deepEqual(readdirSync(folder.path).sort(), ["n1", "n2", "n3"]);
    await using second = await startCluster({ data: folder.path });
    await using joined = await startNode({ id: "n4", join: second.members[0]!.peerAddress });
    await joined.ready;
    assert.equal(await call(joined, "GET", "key"), "value");
  });

  test("mistakes are rejected with an explanation", async () => {
    const cases: readonly (readonly [unknown, RegExp])[] = [
      [{ nodes: 0 }, /^nodes \(option\): expected a whole number from 1 to 9, got 0$/],
      [{ id: "a" }, /^id \(.*\): the members of a cluster cannot share this setting/],
      [{ cache: "1gb" }, /set maxmemory and maxmemoryPolicy/],
      [{ writeQuorum: 4 }, /expected 2 to 3 of 3 voters/],
      [{ fsync: "interval" }, /needs fsync always/],
    ];
    for (const [options, message] of cases)
      await assert.rejects(startCluster(options as ClusterOptions), { name: "KvorumError", message });
    await using cluster = await startCluster({ nodes: 1 });
    await assert.rejects(cluster.kill("n2"), /n2 is not a member of this cluster/);
    await assert.rejects(cluster.kill(cluster.leader() as never), /await the result of leader\(\)/);
    assert.throws(() => cluster.partition("n1", "n1"), /two sides/);
    await cluster.stop();
    await assert.rejects(cluster.restart("n1"), /has been stopped/);
  });
});
