import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { bundled } from "../support/bundled.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum, startKvorum } from "../support/command-line.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
/** Longer than the write timeout, the leases below, the election timeout with any margin, and the silence of peers. */
const blockMs = 7_000;
/** An election timeout that a loaded test machine does not reach by accident. */
const patient = ["--election-timeout", "1200"];
const program = bundled([join(import.meta.dirname, "blocking-kvorum.js")]);

async function start(...options: readonly string[]): Promise<Cluster> {
  const cluster = new Cluster(ids);
  cluster.program = program;
  for (const id of ids) cluster.start(id, "--cluster", cluster.list, ...options);
  for (const id of ids) {
    await cluster.logs(id, /(?:the liveness channel from \w+ is open[\s\S]*?){2}/);
    await cluster.logs(id, /upgraded to engine version/);
  }
  return cluster;
}

async function termOf(cluster: Cluster): Promise<unknown> {
  const status = (await cluster.call("n1", "KVORUM", "STATUS")) as unknown[];
  return status[status.indexOf("term") + 1];
}

/**
 * Runs `execute`, and meanwhile lets a client of each member renew a lease, write and read
 * without a break. Asserts that none of that fails, and that the cluster does not notice a failure.
 */
async function assertUndisturbed(cluster: Cluster, execute: () => Promise<unknown>): Promise<void> {
  const term = await termOf(cluster);
  const logged = await Promise.all(ids.map((one) => cluster.logs(one, /$/)));
  let isOver = false;
  const clients = await Promise.all(ids.map((one) => cluster.client(one)));
  const leases = await Promise.all(clients.map((client) => client.call("LEASE", "GRANT", 5_000)));
  const load = clients.map(async (client, i) => {
    for (let isLast = false; !isLast; await new Promise((resolve) => setTimeout(resolve, 100))) {
      isLast = isOver;
      assert.equal(await client.call("LEASE", "RENEW", String(leases[i])), 5_000);
      assert.equal(await client.call("SET", "key", "value"), "OK");
      assert.equal(await client.call("GET", "key"), "value");
    }
    client.socket.destroy();
  });
  const long = execute().finally(() => {
    isOver = true;
  });
  await Promise.all([long, ...load]);
  assert.equal(await termOf(cluster), term);
  for (const [i, one] of ids.entries()) {
    const log = (await cluster.logs(one, /$/)).slice(logged[i]!.length);
    assert.doesNotMatch(log, /lost the leader|nothing was heard/);
  }
}

/** Creates a new CA and a certificate in `folder`, and returns them as settings: name, path, name, path … */
async function certificatesIn(folder: string): Promise<string[]> {
  assert.equal((await runKvorum(["cert", folder])).code, 0);
  const files = { cert: "node.crt", key: "node.key", "ca-cert": "ca.crt" };
  return Object.entries(files).flatMap(([name, file]) => [`tls-${name}-file`, join(folder, file)]);
}

function tlsOptions(certificates: readonly string[]): string[] {
  return [...certificates.map((word, i) => (i % 2 === 0 ? `--${word}` : word)), "--tls-cluster", "yes"];
}

test("long commands on one member or on all cause no election, timeout, disconnect or expired lease", async () => {
  await using cluster = await start(...patient);
  const addresses = ids.map((id) => cluster.clientsOf(id));
  await using client = new KvClient({ addresses, readFrom: "leader", timeout: 60_000 });
  await client.set("key", "value");
  const lost: unknown[] = [];
  client.on("disconnect", ({ error }) => error && lost.push(error));
  await assertUndisturbed(cluster, () => client.get(`block:${blockMs}`));
  await cluster.logs(await cluster.leader("n1"), /this node was blocked for \d+\.\d s/);
  await assertUndisturbed(cluster, () => client.set(`block:${blockMs}`, "1"));
  assert.deepEqual(lost, []);
});

test("a long command that is the first after an idle period causes no election", async () => {
  await using cluster = await start(...patient);
  const leader = await cluster.leader("n1");
  const follower = ids.find((id) => id !== leader)!;
  const term = await termOf(cluster);
  // The leader learns of the first command from a client, and of the second from another member.
  for (const id of [leader, follower]) {
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    assert.equal(await cluster.call(id, "SET", `block:3000:${leader}`, "1"), "OK");
    assert.equal(await cluster.call(leader, "GET", "key"), null);
    assert.equal(await termOf(cluster), term);
  }
});

test("a leader keeps its term while its only follower is busy, also with a new address and new certificates", async () => {
  using folder = new TemporaryFolder();
  const first = await certificatesIn(join(folder.path, "first"));
  const second = await certificatesIn(join(folder.path, "second"));
  await using cluster = await start(...tlsOptions(first), ...patient);
  const leader = await cluster.leader("n1");
  const [moved, dead] = ids.filter((id) => id !== leader) as [string, string];
  await cluster.kill(moved);
  assert.equal(await cluster.call(leader, "CONFIG", "SET", ...second), "OK");
  const { length } = await cluster.logs(leader, /$/);
  const address = ["--peer-listen", `${cluster.hostOf(moved)}:16380`];
  cluster.start(moved, "--cluster", cluster.list, ...address, ...tlsOptions(second), ...patient);
  await cluster.logs(moved, new RegExp(`the liveness channel from ${leader} is open`));
  await cluster.logs(leader, new RegExp(`^[^]{${length},}the liveness channel from ${moved} is open`));
  await cluster.call(moved, "SET", "key", "1");
  await cluster.kill(dead);
  const before = await cluster.logs(leader, /$/);
  assert.equal(await cluster.call(moved, "SET", `block:${blockMs}:${moved}`, "1"), "OK");
  assert.doesNotMatch((await cluster.logs(leader, /$/)).slice(before.length), /lost the leader/);
});

test("the bundled program starts the liveness thread, and exits although it runs", async () => {
  await using cluster = await Cluster.start("n1", "n2");
  await cluster.logs("n2", /the liveness channel from n1 is open/);
  assert.equal(await cluster.stop("n1"), 0);
});

test("a leader that hangs outside commands is replaced, and so is one that is stopped during a command", async () => {
  await using cluster = await start();
  const first = await cluster.leader("n1");
  const other = ids.find((id) => id !== first)!;
  const blocked = await cluster.client(first);
  blocked.send("*2\r\n$3\r\nGET\r\n$10\r\nblock:3000\r\n");
  await until(async () => (await pausedMsAt(cluster, other)) >= 250 || blocked.bytesReceived !== 0, 0);
  cluster.pause(first);
  await cluster.leader(other, first);
  cluster.resume(first);
  await cluster.call(first, "SET", "key", "1");
  const second = await cluster.leader(first);
  const hung = await cluster.client(second);
  hung.send("*2\r\n$3\r\nGET\r\n$4\r\nhang\r\n");
  await cluster.leader(ids.find((id) => id !== second)!, second);
  for (const { socket } of [blocked, hung]) socket.destroy();
});

async function pausedMsAt(cluster: Cluster, id: string): Promise<number> {
  const status = (await cluster.call(id, "KVORUM", "STATUS")) as unknown[];
  return Number(status[status.indexOf("paused_ms") + 1]);
}

test("a node with --memory extends leases after a long command", async () => {
  await using cluster = new Cluster(["n1"]);
  const node = startKvorum(["start", "--memory", "--listen", cluster.clientsOf("n1")], { program });
  try {
    await node.sees(/serves on/);
    const client = await cluster.client("n1");
    const lease = String(await client.call("LEASE", "GRANT", 3_000));
    await client.call("GET", "block:3500");
    assert.equal(await client.call("LEASE", "RENEW", lease), 3_000);
    client.socket.destroy();
  } finally {
    node.process.kill("SIGKILL");
    await node.ended;
  }
});
