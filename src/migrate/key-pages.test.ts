import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../../test/support/server/live-server.ts";
import { ClusterKeys } from "./cluster-keys.ts";
import { groupsOf } from "./key-pages.ts";

test("a sparse bitmap is read separately, although it takes little memory", async (t) => {
  await using server = await LiveServer.start();
  const address = { host: "127.0.0.1", port: server.port };
  const cluster = new ClusterKeys({ addresses: [address], username: undefined, password: undefined, db: 0 });
  t.after(() => cluster.destroy("the test is over"));
  await cluster.ask(0, ["MSET", "a", "1", "b", "2"]);
  await cluster.ask(0, ["SETBIT", "bitmap", 2 ** 30, 1]);
  const page = ["a", "bitmap", "b"].map((name) => Buffer.from(name));
  const groups = await groupsOf((words) => cluster.ask(0, words), page);
  assert.deepEqual(
    groups.map(({ keys, isLarge }) => [keys.join(), isLarge]),
    [
      ["bitmap", true],
      ["a,b", false],
    ],
  );
});
