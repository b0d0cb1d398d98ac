import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Cluster } from "../support/cluster.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];

/** The time elapsed since the keys were written, as a client reads it. All values are in ms. */
async function agesAt(client: RawClient, lease: string): Promise<Record<string, number>> {
  const [pending] = (await client.call("XPENDING", "jobs", "workers", "-", "+", "1")) as unknown[][];
  const [field] = (await client.call("HPTTL", "cart", "FIELDS", "1", "item")) as number[];
  return {
    key: ttlMs - Number(await client.call("PTTL", "session")),
    field: ttlMs - field!,
    lease: ttlMs - Number(await client.call("LEASE", "TTL", lease)),
    pending: Number(pending![2]),
    script: ttlMs - Number(await client.call("EVAL_RO", "return redis.call('pttl', 'session')", "0")),
  };
}

const ttlMs = 3_600_000;
const passedMs = 300;

test("time advances for reads in a cluster without writes, in every read mode", async () => {
  await using cluster = await Cluster.start(...ids);
  const lease = String(await cluster.call("n1", "LEASE", "GRANT", String(ttlMs)));
  for (const words of [
    `SET session 1 PX ${ttlMs}`,
    `HSETEX cart PX ${ttlMs} FIELDS 1 item 1`,
    "XADD jobs 1 do this",
    "XGROUP CREATE jobs workers 0",
    "XREADGROUP GROUP workers first STREAMS jobs >",
  ])
    await cluster.call("n1", ...words.split(" "));
  using writer = await cluster.client("n1");
  await writer.call("CONSISTENCY", "WRITE", "3");
  await agesAt(writer, lease);
  // The passing of time is what is tested. Members estimate it from the leader's last message, so they get some slack.
  await setTimeout(2 * passedMs);
  for (const id of ids)
    for (const mode of ["LINEARIZABLE", "QUORUM", "STALE"]) {
      using client = await cluster.client(id);
      assert.equal(await client.call("CONSISTENCY", "READ", mode), "OK");
      for (const [what, ageMs] of Object.entries(await agesAt(client, lease)))
        assert.ok(ageMs >= passedMs && ageMs < ttlMs, `${what} is ${ageMs} ms old at ${id}, read ${mode}`);
    }
});

test("CLIENT UNBLOCK ends a command that is still on its way through the log", async () => {
  await using cluster = await Cluster.start(...ids);
  const leader = await cluster.leader("n1");
  const follower = ids.find((id) => id !== leader)!;
  using worker = await cluster.client(follower);
  using operator = await cluster.client(follower);
  const id = String(await worker.call("CLIENT", "ID"));
  for (let round = 0; round < 20; round++) {
    await worker.call("PING");
    const popped = worker.call("BLPOP", "jobs", "0");
    await until(async () => String(await operator.call("CLIENT", "LIST", "ID", id)).includes("cmd=blpop"), 0);
    assert.equal(await operator.call("CLIENT", "UNBLOCK", id), 1);
    assert.equal(await popped, null);
  }
});

test("CLIENT UNBLOCK returns an error without a majority, and works when the majority is back", async () => {
  await using cluster = await Cluster.start(...ids);
  using worker = await cluster.client("n1");
  using operator = await cluster.client("n1");
  const id = String(await worker.call("CLIENT", "ID"));
  const popped = worker.call("BLPOP", "jobs", "0");
  await until(async () => /blocked_clients:1/.test(String(await operator.call("INFO", "clients"))), 0);
  await Promise.all([cluster.kill("n2"), cluster.kill("n3")]);
  // Once the member knows that it has no leader, it appends no write to a log.
  await until(async () => /^-CLUSTERDOWN/.test(String(await operator.call("SET", "probe", "1"))), 0);
  assert.match(String(await operator.call("CLIENT", "UNBLOCK", id)), /^-CLUSTERDOWN [^\r\n]+$/);
  cluster.start("n2");
  assert.equal(await cluster.call("n1", "CLIENT", "UNBLOCK", id), 1);
  assert.equal(await popped, null);
});

test("a member without a quorum counts TTLs down, and returns no key after its time", async () => {
  await using cluster = await Cluster.start(...ids);
  using client = await cluster.client("n1");
  await cluster.call("n1", "SET", "lasting", "1", "PX", String(ttlMs));
  await client.call("SET", "session", "1", "PX", "4000");
  await client.call("CONSISTENCY", "READ", "STALE");
  await Promise.all([cluster.kill("n2"), cluster.kill("n3")]);
  await until(async () => (await client.call("PTTL", "session")) === -2, 50);
  assert.equal(await client.call("GET", "session"), null);
  assert.equal(await client.call("GET", "lasting"), "1");
  const lastingMs = Number(await client.call("PTTL", "lasting"));
  await until(async () => Number(await client.call("PTTL", "lasting")) < lastingMs);
});
