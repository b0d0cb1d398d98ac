import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { startCluster } from "../../src/node/index.ts";

test("acquire connects to another member right after the leader is killed", async (t) => {
  await using cluster = await startCluster();
  const client = new KvClient({ addresses: cluster.members.map(({ host, port }) => ({ host, port })) });
  t.after(() => client.close());
  await client.connect();
  await client.set("key", "value");
  await cluster.kill(await cluster.leader());
  const lease = await client.acquire();
  assert.equal(await lease.call("ECHO", "hello").finally(() => lease.release()), "hello");
});
