import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Running, runKvorum, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { reserveSubnet } from "../support/subnet.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const basePort = await reservePort(4);

function stopping(running: Running): AsyncDisposable {
  return {
    async [Symbol.asyncDispose]() {
      running.process.kill("SIGTERM");
      const { code, stderr } = await running.ended;
      assert.equal(code, 0, stderr);
    },
  };
}

test("a plain kvorum cluster can be split, grows with --shards, and finds its shards again", async () => {
  using folder = new TemporaryFolder();
  const args = ["cluster", "--nodes", "1", "--dir", folder.path, "--base-port", String(basePort)];
  const connect = ["-c", `127.0.0.1:${basePort}`];
  {
    const plain = startKvorum(args);
    await using _ = stopping(plain);
    await plain.sees(/a single-node cluster is ready/);
    await runKvorum(["set", "foo", "kept", ...connect]);
    const { stdout } = await runKvorum(["shard", "split", ...connect]);
    assert.equal(stdout, "shard 1 has taken over the slots 8192-16383 from shard 0\n");
  }
  assert.match((await runKvorum([...args, "--shards", "1"])).stderr, /holds 2 shards: .* kvorum shard merge/);
  const grown = startKvorum([...args, "--shards", "3"]);
  await using _ = stopping(grown);
  const banner = await grown.sees(/Try next/);
  assert.match(banner, /a cluster of 3 shards is ready/);
  assert.match(banner, new RegExp(`2 +4096-8191 .* n1\\.2 127\\.0\\.0\\.1:${basePort + 2}\n`));
  assert.equal((await runKvorum(["get", "foo", "-c", `127.0.0.1:${basePort + 1}`])).stdout, "kept\n");
});

test("a restart with the same --shards does not undo a merge, and the directory passes kvorum check", async () => {
  using folder = new TemporaryFolder();
  const args = [
    "cluster",
    "--nodes",
    "1",
    "--dir",
    folder.path,
    "--base-port",
    String(basePort),
    "--shards",
    "2",
  ];
  {
    const sharded = startKvorum(args);
    await using _ = stopping(sharded);
    await sharded.sees(/Try next/);
    const { code, stderr } = await runKvorum(["shard", "merge", "-c", `127.0.0.1:${basePort + 1}`]);
    assert.equal(code, 0, stderr);
  }
  const { code, stdout } = await runKvorum(["check", join(folder.path, "n1")]);
  assert.equal(code, 0, stdout);
  const restarted = startKvorum(args);
  await using _ = stopping(restarted);
  assert.match(await restarted.sees(/Try next/), /a single-node cluster is ready/);
});

test("kvorum cluster --shards reports a refused split and prints its banner", async () => {
  using folder = new TemporaryFolder();
  const args = ["cluster", "--nodes", "1", "--dir", folder.path, "--base-port", String(basePort)];
  {
    const plain = startKvorum(args);
    await using _ = stopping(plain);
    await plain.sees(/Try next/);
    using client = await RawClient.connect(basePort, "127.0.0.1");
    const lease = await client.call("LEASE", "GRANT", "600000");
    await client.call("LOCK", "ACQUIRE", "job", String(lease));
  }
  const refused = startKvorum([...args, "--shards", "2"]);
  await using _ = stopping(refused);
  await refused.sees(/a single-node cluster is ready/);
  await refused.sees(/the cluster has 1 of 2 shards: /, "stderr");
});

test("kvorum start --memory --shards runs fixed shards with even slots", async () => {
  using folder = new TemporaryFolder();
  const [host, readyFile] = [`${reserveSubnet()}.1`, join(folder.path, "ready")];
  const running = startKvorum([
    "start",
    "--memory",
    "--shards",
    "2",
    "--listen",
    `${host}:7000`,
    "--ready-file",
    readyFile,
  ]);
  await using _ = stopping(running);
  await until(() => existsSync(readyFile), 20);
  using client = await RawClient.connect(7001, host);
  assert.match(String(await client.call("CLUSTER", "SLOTS")), /,12555,.*,12556,/);
  assert.equal(await client.call("SET", "foo", "1"), "OK");
  const errorOf = async (...words: string[]): Promise<string> => String(await client.call("SHARD", ...words));
  assert.match(await errorOf("SPLIT"), /the shards of --memory are fixed/);
  assert.match(await errorOf("SPLIT", "AT", "16384"), /Invalid slot/);
  assert.match(await errorOf("SPLIT", "x"), /Invalid shard/);
  assert.match(await errorOf("SPLIT", "1", "2"), /syntax error/);
  assert.match(await errorOf("REBALANCE", "DRAIN"), /syntax error/);
  assert.match(await errorOf("REBALANCE", "VOTERS", "many"), /must be from 1 to 15/);
  assert.match(await errorOf("REBALANCE", "FORCE", "VOTERS"), /syntax error/);
  const { stdout } = await runKvorum(["shard", "list", "-c", `${host}:7000`]);
  assert.match(stdout, /\n0 +0-8191 +0 .*\n1 +8192-16383 +1 /);

  using home = await RawClient.connect(7000, host);
  assert.equal(await client.call("ACL", "SETUSER", "default", ">secret"), "OK");
  assert.equal(await home.call("AUTH", "secret"), "OK");
  await client.call("SUBSCRIBE", "news");
  await home.call("PUBLISH", "news", "hello");
  assert.deepEqual(await client.reply(), ["message", "news", "hello"]);

  // The password is lost with shard 0, so the keys that it has protected must not remain.
  await assert.rejects(home.call("SHUTDOWN"));
  await running.sees(/n1\.1 exited/, "stderr");
});
