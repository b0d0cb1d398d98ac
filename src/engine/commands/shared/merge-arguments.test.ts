import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { withLimits } from "../../../../test/support/with-limits.ts";

function range(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `member:${i}`);
}

test("members with the same hash stay distinct in a merge", () => {
  const client = newestClient();
  const seen = new Map<number, string>();
  const colliding: string[] = [];
  for (let i = 0; colliding.length === 0; i++) {
    const member = `m${i}`;
    const hash = client.engine.keyspaces[0]!.hashElement(Buffer.from(member), 0, member.length);
    if (seen.has(hash)) colliding.push(member, seen.get(hash)!);
    seen.set(hash, member);
  }
  assert.equal(client.run("SADD", "k", ...range(2_000), ...colliding, ...colliding), "2002");
  assert.equal(client.run("SMISMEMBER", "k", ...colliding), "[1, 1]");
});

test("ZADD of many members applies its options to each occurrence of a member in turn", () => {
  const client = newestClient();
  const pairs = range(2_000).flatMap((member, i) => [-i, member]);
  assert.equal(client.run("ZADD", "k", "GT", "CH", ...pairs, 2, "last", 5, "last", 3, "last"), "2002");
  assert.equal(client.run("ZRANGE", "k", -2, -1, "WITHSCORES"), '["member:0", "0", "last", "5"]');
});

test("a merge frees the trees that it replaces, and a command that adds nothing is no change", () => {
  const client = newestClient();
  const { nodes } = client.engine.keyspaces[0]!;
  const fields = range(2_000).flatMap((field) => [field, "value"]);
  client.run("HSET", "hash", ...fields);
  const { usedBytes } = nodes;
  for (let i = 0; i < 3; i++) assert.equal(client.run("HSET", "hash", ...fields), "0");
  assert.equal(nodes.usedBytes, usedBytes);
  assert.equal(client.changes("SADD", "set", ...range(2_000)), true);
  assert.equal(client.changes("SADD", "set", ...range(2_000)), false);
});

test("engine version 8 merges, which fills the nodes; older log entries replay without", () => {
  const bytesAfterAdding = (client: EngineClient): number => {
    client.run("SADD", "k", ...range(3_000));
    return client.engine.keyspaces[0]!.nodes.usedBytes;
  };
  const unmergedBytes = withLimits({ rebuildChangesMin: Number.POSITIVE_INFINITY }, () =>
    bytesAfterAdding(newestClient()),
  );
  assert.ok(bytesAfterAdding(newestClient()) < unmergedBytes);
  const old = new EngineClient();
  old.engine.raiseVersion(7);
  assert.equal(bytesAfterAdding(old), unmergedBytes);
});
