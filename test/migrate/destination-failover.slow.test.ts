import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAddress } from "../../src/base/address.ts";
import { ClusterKeys } from "../../src/migrate/cluster-keys.ts";
import { Cluster } from "../support/cluster.ts";

test("an import reaches another database after the only member that it was given has failed", async (t) => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  const addresses = [parseAddress(cluster.clientsOf("n1"))!];
  const keys = new ClusterKeys({ addresses, username: undefined, password: undefined, db: 0 });
  t.after(() => keys.destroy("the test is over"));
  await keys.ask(0, ["SET", "key", "first"]);
  await cluster.kill("n1");
  await keys.ask(3, ["SET", "key", "second"]);
  const values = [await keys.ask(0, ["GET", "key"]), await keys.ask(3, ["GET", "key"])];
  assert.deepEqual(values.map(String), ["first", "second"]);
});

test("an import does not write to another server at the address that its destination advertises", async (t) => {
  await using other = await Cluster.start("n1");
  await using cluster = await Cluster.startWith(["--announce", other.clientsOf("n1")], "n1");
  const connections = async () =>
    /total_connections_received:(\d+)/.exec(String(await observer.call("INFO")))![1];
  const observer = await other.client("n1");
  const before = await connections();
  const keys = new ClusterKeys({
    addresses: [cluster.addressOf("n1")],
    username: undefined,
    password: undefined,
    db: 0,
  });
  t.after(() => keys.destroy("the test is over"));
  for (const db of [0, 3]) await keys.ask(db, ["SET", "key", "value"]);
  assert.equal(await connections(), before);
});
