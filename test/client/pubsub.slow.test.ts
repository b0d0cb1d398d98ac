import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster.ts";
import { repeatWhile, until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];

/** Kills and restarts each member in turn. Runs `work` while the member is down and again when it is back. */
async function throughDeaths(cluster: Cluster, work: () => Promise<void>): Promise<void> {
  for (const id of ids) {
    await cluster.kill(id);
    await work();
    cluster.start(id);
    await cluster.serving(id);
    await work();
  }
}

test("a subscription continues on another member when its own dies", async () => {
  await using cluster = await Cluster.start(...ids);
  const addresses = ids.map((id) => cluster.clientsOf(id));
  await using client = new KvClient({ addresses, timeout: 60_000 });
  await using speaker = new KvClient({ addresses, timeout: 60_000 });
  const messages = client.subscribe("news");
  await messages.ready;
  let said = 0;
  let received = 0;
  const all = new Set<string>();
  const listening = (async () => {
    for await (const { message } of messages) {
      assert.ok(!all.has(message), "each message comes once");
      all.add(message);
      received = Math.max(received, Number(message));
    }
  })();
  await throughDeaths(cluster, async () => {
    const before = said;
    await until(async () => {
      await speaker.publish("news", ++said).catch((error) => assert.equal(error.code, "UNKNOWN_OUTCOME"));
      return received > before;
    });
  });
  await client.close();
  await listening;
});

test("cached values never go back in time and converge on the newest value, whichever member dies", async () => {
  await using cluster = await Cluster.start(...ids);
  const addresses = ids.map((id) => cluster.clientsOf(id));
  await using client = new KvClient({ addresses, timeout: 60_000, cache: true });
  await using writer = new KvClient({ addresses, timeout: 60_000 });
  let written = 0;
  let seen = 0;
  const look = async (): Promise<void> => {
    const value = Number(await client.get("k"));
    assert.ok(value >= seen, `${value} was read after ${seen}`);
    seen = value;
  };
  await throughDeaths(cluster, async () => {
    for (let i = 0; i < 200; i++) {
      written = await writer.increment("k");
      await Promise.all([look(), look()]);
      if (i % 10 !== 0) continue;
      written = await client.increment("k");
      await look();
      assert.ok(seen >= written, "it sees its own write");
    }
    await repeatWhile(
      () => seen < written,
      () => look(),
    );
  });
});
