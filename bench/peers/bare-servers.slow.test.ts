import assert from "node:assert/strict";
import { test } from "node:test";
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
  for (const { port } of cluster.specs)
    assert.equal(await ask(port, "GET", keyOf(99)), "x".repeat(valueBytes));
});

test("a read at any bare member sees the last acknowledged write", async () => {
  using folders = new DataFolders();
  await using cluster = await Cluster.start(bareMembers("map"), 3, () => folders.make());
  for (const writer of cluster.specs) {
    await ask(writer.port, "SET", "key", writer.id);
    for (const { port } of cluster.specs) assert.equal(await ask(port, "GET", "key"), writer.id);
  }
});
