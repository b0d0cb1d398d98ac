import assert from "node:assert/strict";
import { test } from "node:test";
import { type Member, startCluster } from "../../src/node/index.ts";
import { call } from "../rest/calls.ts";

/** Entries that differ in their stream, producer, idempotent ID or content. */
const additions = [
  "s IDMP p 1 * f v",
  "s IDMP p 2 * f v",
  "s IDMP q 1 * f v",
  "t IDMP p 1 * f v",
  "s IDMPAUTO p * f v",
  "s IDMPAUTO p * f w",
];

function addAll({ rest }: Member): Promise<unknown[]> {
  return Promise.all(additions.map((words) => call(rest.url, "XADD", ...words.split(" "))));
}

test("XADD with an idempotent ID adds one entry at any member, after a failover and a restart, until the ID expires", async () => {
  await using cluster = await startCluster({ restListen: 0 });
  await call(cluster.members[0]!.rest.url, "CONFIG", "SET", "stream-idmp-duration", 3_600);
  const lengths = ({ rest }: Member) => Promise.all(["s", "t"].map((key) => call(rest.url, "XLEN", key)));
  const [ids, ...others] = await Promise.all(cluster.members.map(addAll));
  assert.deepEqual(others, [ids, ids]);

  const killed = await cluster.leader();
  await cluster.kill(killed);
  assert.deepEqual(await addAll(await cluster.leader()), ids);

  await cluster.restart(killed);
  // A member that shuts down takes a snapshot, and loads the IDs from it.
  for (const member of cluster.members) {
    await cluster.shutdown(member);
    await cluster.restart(member);
  }
  await cluster.advanceTime(3_000_000);
  assert.deepEqual(await addAll(killed), ids);
  assert.deepEqual(await lengths(killed), [5, 1]);

  await cluster.advanceTime(600_000);
  await addAll(killed);
  assert.deepEqual(await lengths(killed), [10, 2]);
});
