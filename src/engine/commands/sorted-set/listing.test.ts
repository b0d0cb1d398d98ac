import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { limits } from "../../../base/limits.ts";
import { limitsOf } from "../../replicated-limits.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
});

const members = Array.from({ length: 3_000 }, (_, i) => `m${i}`);

function fill(client: EngineClient): void {
  client.run("ZADD", "z", ...members.flatMap((member, i) => [i / 2, member]));
}

function textsOf(reply: unknown): string[] {
  return (reply as Buffer[]).map(String);
}

test("ZSCAN returns every remaining member while others are added and removed", () => {
  fill(c);
  const found = new Map<string, string>();
  let cursor = "0";
  let calls = 0;
  do {
    const [next, part] = c.reply("ZSCAN", "z", cursor, "COUNT", 50) as [Buffer, Buffer[]];
    const texts = textsOf(part);
    for (let i = 0; i < texts.length; i += 2) found.set(texts[i]!, texts[i + 1]!);
    cursor = String(next);
    // Remove odd members and add new ones.
    c.run("ZREM", "z", `m${calls * 2 + 1}`);
    c.run("ZADD", "z", calls, `new${calls++}`);
  } while (cursor !== "0");
  assert.ok(calls > 20, `${calls} calls`);
  for (let i = 0; i < members.length; i += 2) assert.equal(found.get(`m${i}`), String(i / 2));
  assert.equal(c.run("ZSCAN", "z", 0, "COUNT", 10_000, "MATCH", "m200"), '["0", ["m200", "100"]]');
});

test("ZRANDMEMBER picks distinct members, and allows repeats with a negative count", () => {
  fill(c);
  const drawn = textsOf(c.reply("ZRANDMEMBER", "z", 100));
  assert.equal(new Set(drawn).size, 100);
  assert.ok(drawn.every((member) => members.includes(member)));
  assert.equal(new Set(textsOf(c.reply("ZRANDMEMBER", "z", 9_000))).size, members.length);
  assert.equal(textsOf(c.reply("ZRANDMEMBER", "z", -9_000)).length, 9_000);
  const [member, score] = textsOf(c.reply("ZRANDMEMBER", "z", 1, "WITHSCORES"));
  assert.equal(Number(score), members.indexOf(member!) / 2);
  assert.equal(
    c.run("ZRANDMEMBER", "z", -limitsOf(1).drawsMax - 1),
    `-TOO_LARGE ZRANDMEMBER draws ${limitsOf(1).drawsMax} members at a time, use several calls`,
  );
});

test("ZRANDMEMBER in a transaction picks the same on every cluster member", () => {
  const other = new EngineClient();
  const draws = [c, other].map((client) => {
    fill(client);
    if (client === other) client.run("ZRANDMEMBER", "z");
    return client.transaction(["ZRANDMEMBER", "z", -20], ["ZRANDMEMBER", "z", 20], ["ZRANDMEMBER", "z"]);
  });
  assert.deepEqual(draws[0], draws[1]);
});

test("a reply that would be too long is rejected, and no members are removed", () => {
  using _limits = lowerLimits({ listingBytesMax: 1_000_000 });
  c = newestClient();
  const long = "x".repeat(100_000);
  const count = Math.ceil(limits.listingBytesMax / long.length) + 1;
  for (let i = 0; i < count; i++) c.run("ZADD", "z", 0, `${long}${String.fromCharCode(97 + i)}`);
  const refused = (name: string): string =>
    `-TOO_LARGE ${name} would answer more than ${limits.listingBytesMax} bytes, ask for fewer members`;
  assert.equal(c.run("ZRANGE", "z", 0, -1), refused("ZRANGE"));
  assert.equal(c.run("ZPOPMIN", "z", 100), refused("ZPOPMIN"));
  assert.equal(c.run("ZMPOP", 2, "absent", "z", "MIN", "COUNT", 100), refused("ZMPOP"));
  assert.equal(c.run("ZCARD", "z"), String(count));
});

test("a range that is listed in slices has every digit of its scores", () => {
  using _limits = lowerLimits({ elementsAtOnce: 100, elementsPerSlice: 40 });
  const pairs = members.slice(0, 600).map((member, i) => [member, String(1_790_000_000_001 + i)]);
  c.run("ZADD", "z", ...pairs.flatMap((pair) => pair.toReversed()));
  assert.deepEqual(textsOf(c.reply("ZRANGE", "z", 0, -1, "WITHSCORES")), pairs.flat());
});
