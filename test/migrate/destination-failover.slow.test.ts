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
