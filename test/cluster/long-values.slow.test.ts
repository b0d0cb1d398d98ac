import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { Cluster } from "../support/cluster.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { retryOn, until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
/** Returns a value of the maximum size that differs for each number. */
function largeValue(number: number): string {
  return `value ${number} `.repeat(limits.valueBytesMax / 8);
}

/** Whether a key has this value, as soon as there is a leader to ask. */
async function holds(client: RawClient, key: string, value: string): Promise<boolean> {
  return (await retryOn(/^-?(CLUSTERDOWN|LOADING)/, () => client.call("GET", key))) === value;
}

test("a largest value survives the death of the leader, a snapshot and a restart, and one byte more is refused", async () => {
  await using cluster = await Cluster.start(...ids);
  const leader = await cluster.leader("n1");
  const follower = ids.find((id) => id !== leader)!;
  const client = await cluster.client(follower);
  const value = largeValue(1);
  const tooLong = await client.call("SET", "k", "x".repeat(limits.valueBytesMax + 1));
  assert.match(String(tooLong), /TOO_LARGE argument exceeds the limit of 67108864 bytes: it has 67108865/);
  const written = String(await client.call("SET", "k", value));
  assert.ok(written === "OK", written);
  const half = client.call("SET", "k", largeValue(2));
  await cluster.logs(leader, /./);
  await cluster.kill(leader);
  const reply = String(await half);
  const mayBeNew = reply === "OK" || reply.includes("UNKNOWN_OUTCOME");
  assert.ok(mayBeNew || reply.includes("was not applied"), reply);
  const isOld = await holds(client, "k", value);
  const held = isOld ? value : largeValue(2);
  assert.ok(isOld || (mayBeNew && (await holds(client, "k", held))), reply);
  // A value of this size also starts a snapshot by itself, which may still be running.
  let saved = "";
  await until(async () => {
    saved = String(await client.call("SAVE"));
    return !saved.includes("already in progress");
  }, 100);
  assert.ok(saved === "OK", saved);
  client.socket.destroy();
  assert.equal(await cluster.stop(follower), 0, "the exit code of the follower");
  for (const id of [leader, follower]) {
    cluster.start(id);
    await cluster.serving(id);
    assert.ok(await holds(await cluster.client(id), "k", held));
  }
});

test("a DUMP payload that is longer than a value is restored, also when the log is replayed", async () => {
  await using cluster = await Cluster.start("n1");
  await cluster.leader("n1");
  const client = await cluster.client("n1");
  const element = randomBytes(limits.valueBytesMax / 2);
  for (let i = 0; i < 2; i++) await client.call("RPUSH", "list", element);
  const payload = await client.callForBytes("DUMP", "list");
  assert.ok(payload.length > limits.valueBytesMax);
  assert.equal(await client.call("RESTORE", "copy", 0, payload), "OK");
  await cluster.kill("n1");
  cluster.start("n1");
  await cluster.serving("n1");
  const restarted = await cluster.client("n1");
  assert.equal(await restarted.call("LLEN", "copy"), 2);
  assert.ok(element.equals(await restarted.callForBytes("LINDEX", "copy", 1)));
});
