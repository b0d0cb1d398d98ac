import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { Cluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { Load } from "./load.ts";

const ids = ["n1", "n2", "n3"];

/** A cluster under load, with a restricted user's client that is given only the leader's address. */
async function underLoad(work: (cluster: Cluster, load: Load) => Promise<void>): Promise<void> {
  await using cluster = await Cluster.start(...ids);
  await cluster.call(
    "n1",
    "ACL",
    "SETUSER",
    "app",
    "on",
    ">secret",
    "+@read",
    "+@write",
    "~counter-*",
    "~own-*",
  );
  // The machine may be busy and nodes restart. The test only requires that nothing fails.
  await using client = new KvClient(`redis://app:secret@${cluster.clientsOf(await cluster.leader("n1"))}`, {
    timeout: 60_000,
  });
  const load = new Load(client, 24);
  try {
    await load.progresses(500);
    await work(cluster, load);
    await load.progresses(500);
  } finally {
    await load.stop();
  }
  assert.deepEqual(load.errors, []);
  for (const [counter, count] of load.counts)
    assert.equal(await client.get(counter), String(count), "each increment was applied once");
}

test("a leader crash delays callers without errors, and nothing is applied twice", () =>
  underLoad(async (cluster, load) => {
    const leader = await cluster.leader("n1");
    await cluster.kill(leader);
    await load.progresses(500);
    cluster.start(leader);
    await cluster.serving(leader);
  }));

test("leadership transfers back and forth are invisible to callers", () =>
  underLoad(async (cluster, load) => {
    for (let i = 0; i < 3; i++) {
      // The target may lag a little, and leadership may have moved meanwhile.
      await until(
        async () => (await cluster.call(await cluster.leader("n1"), "KVORUM", "TRANSFER")) === "OK",
      );
      await load.progresses(300);
    }
  }));

test("the client fails over from a paused leader whose connections stay open", () =>
  underLoad(async (cluster, load) => {
    const leader = await cluster.leader("n1");
    cluster.pause(leader);
    await load.progresses(500);
    cluster.resume(leader);
  }));

test("followers that die one after the other do not affect callers", () =>
  underLoad(async (cluster, load) => {
    for (const id of ids) {
      if (id === (await cluster.leader("n1"))) continue;
      if (id === "n1") continue;
      await cluster.kill(id);
      await load.progresses(300);
      cluster.start(id);
      await cluster.serving(id);
    }
  }));

test("a conditional transaction is evaluated once, even if it is resent to another leader", async () => {
  await using cluster = await Cluster.start(...ids);
  await cluster.call("n1", "SET", "stock", "3000");
  await using client = new KvClient({ addresses: ids.map((id) => cluster.clientsOf(id)), timeout: 60_000 });
  let sold = 0;
  let refused = 0;
  const buy = async (): Promise<void> => {
    while (refused === 0) {
      const { held } = await client
        .transaction()
        .if("stock", "value", ">", 0)
        .do((tx) => tx.increment("stock", -1).increment("sold"))
        .else((tx) => tx.increment("refused"))
        .commit();
      if (held) sold++;
      else refused++;
    }
  };
  const buyers = Promise.all(Array.from({ length: 8 }, buy));
  const leader = await cluster.leader("n1");
  assert.equal(refused, 0, "the leader dies while they buy");
  await cluster.kill(leader);
  await buyers;
  assert.equal(sold, 3000);
  assert.deepEqual(await client.getMany(["stock", "sold", "refused"]), ["0", "3000", String(refused)]);
});
