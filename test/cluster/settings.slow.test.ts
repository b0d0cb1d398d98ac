import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { oldRelease, requirePreviousRelease } from "../support/old-release.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
const gb = 2 ** 30;
const events = "notify-keyspace-events";

async function get(cluster: Cluster, id: string, name: string): Promise<string> {
  return ((await cluster.call(id, "CONFIG", "GET", name)) as string[])[1]!;
}

async function set(cluster: Cluster, id: string, ...pairs: readonly string[]): Promise<void> {
  assert.equal(await cluster.call(id, "CONFIG", "SET", ...pairs), "OK");
}

/** Waits until the given members report a value. */
async function becomes(
  cluster: Cluster,
  members: readonly string[],
  name: string,
  value: string | number,
): Promise<void> {
  for (const id of members) await until(async () => (await get(cluster, id, name)) === String(value), 20);
}

/** Restarts a member, and waits until it has applied everything that is committed. */
async function restart(cluster: Cluster, id: string, ...flags: readonly string[]): Promise<void> {
  await cluster.stop(id);
  cluster.start(id, "--cluster", cluster.list, ...flags);
  await cluster.call(id, "DBSIZE");
}

test("a stored setting survives restarts and a restore, until the configuration is edited", async () => {
  await using cluster = await Cluster.startWith(["--maxmemory", "1gb"], "n1");
  const limitAfterRestart = async (configured: string): Promise<number> => {
    await restart(cluster, "n1", "--maxmemory", configured);
    return Number(await get(cluster, "n1", "maxmemory")) / gb;
  };
  await cluster.call("n1", "SET", "a", "1");
  await set(cluster, "n1", "maxmemory-policy", "allkeys-lru", "maxmemory", "2gb");
  assert.equal(await limitAfterRestart("1gb"), 2);
  await cluster.logs("n1", /maxmemory is .*2147483648.*overrides the configured .*1073741824/);

  const file = `${cluster.directoryOf("n1")}.kvorum`;
  assert.equal((await runKvorum(["backup", file, "-c", cluster.clientsOf("n1")])).code, 0);
  await cluster.kill("n1");
  cluster.loseDisk("n1");
  assert.equal((await runKvorum(["restore", file, "--data", cluster.directoryOf("n1")])).code, 0);
  assert.equal(await limitAfterRestart("1gb"), 2);

  assert.equal(await limitAfterRestart("3gb"), 3);
  assert.equal(await get(cluster, "n1", "maxmemory-policy"), "allkeys-lru");
  await cluster.logs("n1", /whose configuration has changed/);
  await cluster.call("n1", "SET", "a", "2");
  assert.equal(await limitAfterRestart("1gb"), 1, "reverting the edit is an edit too");

  // A limit that was lifted on this node alone must not come back.
  await set(cluster, "n1", "maxmemory-policy", "noeviction", "maxmemory", "1");
  assert.match(String(await cluster.call("n1", "SET", "a", "3")), /^-OOM/);
  await set(cluster, "n1", events, "Kg");
  await set(cluster, "n1", "maxmemory", "0");
  await pause(300);
  assert.equal(await cluster.call("n1", "SET", "a", "3"), "OK");
  assert.equal(await limitAfterRestart("1gb"), 1);
  assert.equal(await get(cluster, "n1", events), "gK");
});

test("settings change while writes are paused, in MULTI and without a quorum", async () => {
  await using cluster = await Cluster.start(...ids);
  await cluster.call("n1", "SET", "a", "1");
  await cluster.call("n1", "CLIENT", "PAUSE", "60000", "WRITE");
  await set(cluster, "n1", "maxmemory-policy", "volatile-lru", "maxmemory", "1");
  await becomes(cluster, ids, "maxmemory", 1);
  assert.match(String(await cluster.call("n2", "SET", "a", "2")), /^-OOM/);
  await cluster.call("n1", "CLIENT", "UNPAUSE");
  await set(cluster, "n2", "maxmemory", "4gb");
  using client = await cluster.client("n2");
  await client.call("MULTI");
  await client.call("CONFIG", "SET", "maxmemory", "1gb");
  assert.deepEqual(await client.call("EXEC"), ["OK"]);
  await becomes(cluster, ids, "maxmemory", gb);

  await cluster.kill("n2");
  await cluster.kill("n3");
  using isolated = await cluster.client("n1");
  assert.match(String(await isolated.call("DBSIZE")), /^-/);
  const repair = await isolated.call("CONFIG", "SET", events, "Kg", "maxmemory", "2gb");
  assert.match(String(repair), /^-UNKNOWN_OUTCOME the change is in effect on this node/);
  assert.equal(await get(cluster, "n1", "maxmemory"), String(2 * gb));
  // The majority changes one of the two settings later, and that change must win.
  cluster.pause("n1");
  for (const id of ["n2", "n3"]) cluster.start(id);
  await cluster.call("n2", "SET", "a", "3");
  await set(cluster, "n2", "maxmemory", "3gb");
  cluster.resume("n1");
  await becomes(cluster, ids, events, "gK");
  await becomes(cluster, ids, "maxmemory", 3 * gb);
});

test(
  "settings reach old and new members, and survive a rolling upgrade and a full restart",
  requirePreviousRelease("the other tests of this file"),
  async () => {
    await using cluster = new Cluster(ids);
    cluster.program = oldRelease();
    for (const id of ids) cluster.start(id);
    await cluster.call("n1", "SET", "a", "1");
    await set(cluster, "n1", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lfu", events, "Kg");
    await becomes(cluster, ids, "maxmemory", gb);
    cluster.program = undefined;
    await restart(cluster, "n1");
    await becomes(cluster, ids, "maxmemory-policy", "allkeys-lfu");
    await set(cluster, "n1", "lfu-log-factor", "7");
    await becomes(cluster, ids, "lfu-log-factor", 7);
    await set(cluster, "n3", "maxmemory", "2gb");
    await becomes(cluster, ids, "maxmemory", 2 * gb);
    const hasAllValues = async (): Promise<void> => {
      const expected = {
        maxmemory: 2 * gb,
        "maxmemory-policy": "allkeys-lfu",
        "lfu-log-factor": 7,
        [events]: "gK",
      };
      for (const [name, value] of Object.entries(expected)) await becomes(cluster, ids, name, value);
    };
    for (const id of ["n2", "n3"]) {
      await restart(cluster, id);
      await hasAllValues();
    }
    for (const name of ["lfu-log-factor", events])
      await cluster.logs("n3", new RegExp(`${name} is .* stored for the cluster`));
    for (const id of ids) await cluster.kill(id);
    for (const id of ids) cluster.start(id);
    await hasAllValues();
  },
);

test("members advertise the address to which CONFIG SET has moved their client port", async () => {
  await using cluster = new Cluster(ids);
  const announced = `${cluster.hostOf("n3")}:9`;
  for (const id of ids)
    cluster.start(id, "--cluster", cluster.list, ...(id === "n3" ? ["--announce", announced] : []));
  await cluster.call("n1", "SET", "a", "1");
  for (const id of ids) await cluster.serving(id);
  const clients = await Promise.all(ids.map((id) => cluster.client(id)));
  const { port } = cluster.addressOf("n1");
  const newHost = cluster.hostOf("n12");
  assert.equal(await clients[0]!.call("CONFIG", "SET", "port", port + 1), "OK");
  assert.equal(await clients[1]!.call("CONFIG", "SET", "bind", newHost), "OK");
  assert.equal(await clients[2]!.call("CONFIG", "SET", "port", port + 1), "OK");

  const expected = [`${cluster.hostOf("n1")}:${port + 1}`, `${newHost}:${port}`, announced];
  for (const client of clients) {
    await until(async () => {
      const nodes = String(await client.call("CLUSTER", "NODES"));
      return expected.every((address) => nodes.includes(` ${address}@`));
    }, 50);
    client[Symbol.dispose]();
  }
  using moved = await RawClient.connect(port, newHost);
  assert.equal(await moved.call("PING"), "PONG");
});
