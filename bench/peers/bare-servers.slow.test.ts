import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../test/support/until.ts";
import { DataFolders } from "../data-folders.ts";
import { closedLoad } from "../load/closed-load.ts";
import { keyOf, valueBytes } from "../load/set-batch.ts";
import { ask } from "./ask.ts";
import { bareMembers, startBare } from "./bare-servers.ts";
import { Cluster } from "./cluster.ts";

test("a bare server stores a value that spans several reads", async () => {
  await using server = await startBare("map");
  const value = "v".repeat(200_000);
  assert.equal(await ask(server.port, "SET", "key", value), "OK");
  assert.equal(await ask(server.port, "GET", "key"), value);
});

test("all bare members execute the writes of both protocols", async () => {
  using folders = new DataFolders();
  await using cluster = await Cluster.start(bareMembers("map"), 3, () => folders.make());
  const ports = cluster.specs.map(({ etcdPort }) => etcdPort);
  const load = { protocol: "etcd", command: "put", connections: 6, keys: 100, requests: 100 } as const;
  await closedLoad({ ports, pids: cluster.pids }, { ...load, inSequence: true });
  // A follower executes an entry when the next one arrives.
  for (const key of ["first", "second"]) await ask(cluster.specs[1]!.port, "SET", key, "value");
  for (const { port } of cluster.specs) {
    await until(async () => (await ask(port, "GET", "first")) !== null);
    assert.equal(await ask(port, "GET", "first"), "value");
    assert.equal(await ask(port, "GET", keyOf(99)), "x".repeat(valueBytes));
  }
});
