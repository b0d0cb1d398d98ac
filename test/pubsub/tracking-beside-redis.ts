import assert from "node:assert/strict";
import { Chance } from "../support/chance.ts";
import { writeOfKeys } from "../support/engine/random-writes.ts";
import { startRedis8 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { Scene, type Words } from "./scene.ts";

/** Read commands, some of them after CLIENT CACHING, or between the writes of a transaction or script. */
function reading(chance: Chance, choice: string): Words[] {
  const [one, other] = [`k${chance.below(5)}`, `k${chance.below(5)}`];
  const read = chance.pick<Words>([
    ["GET", one],
    ["MGET", one, other, "none"],
    ["EXISTS", one, other],
    ["TTL", one],
    ["HGETALL", "hash"],
    ["ZRANGE", "z", "0", "-1"],
    ["SINTER", "s0", "s1"],
    ["LRANGE", "list", "0", "1"],
    ["GETSET", one, "1"],
    ["GET"],
    ["PING"],
    ["SELECT", "0"],
  ]);
  const chosen: Words[] = choice !== "" && chance.percent(50) ? [["CLIENT", "CACHING", choice]] : [];
  if (chance.percent(20)) {
    const writes: Words[] = [
      ["SET", one, "1"],
      ["GET", other],
      ["SET", `k${chance.below(5)}`, "2"],
      ["GET", one],
    ];
    const source = "redis.call('set', KEYS[1], 1) return redis.call('get', KEYS[1])";
    return [
      ...chosen,
      ...(chance.percent(50) ? [["MULTI"], ...writes, ["EXEC"]] : [["EVAL", source, "2", one, other]]),
    ];
  }
  if (chance.percent(30))
    return [...chosen, ["MULTI"], ["GET", one], ["GET", other], ["EXEC"], ["GET", "k0"]];
  return [...chosen, read, ["GET", "k1"]];
}

/** Each server removes expired keys at a moment of its own choice. */
const endsSoon = /\b(?:\w*expire\w*|p?ex(?:at)?|px(?:at)?|p?setex|restore|swapdb|flush\w*)\b/i;

/**
 * Runs the same random reads and writes on kvorum and on Redis 8, with CLIENT TRACKING ON in the
 * given mode. Both servers must send the same invalidations to the same clients. `choice` is the argument of
 * CLIENT CACHING.
 */
export async function invalidatesLikeRedis(mode: string, choice: string = ""): Promise<void> {
  await using theirs = await startRedis8();
  await using ours = await LiveServer.start();
  using reference = await Scene.open(theirs.port, 5);
  using subject = await Scene.open(ours.port, 5);
  const scenes = [reference, subject];
  const options = mode.split(" ").filter((word) => word !== "");
  for (const scene of scenes) {
    // Two clients receive their own invalidations. One uses RESP2 and redirects them to another client.
    for (const client of [1, 2])
      await scene.turn(client, [
        ["hello", "3"],
        ["client", "tracking", "on", ...options],
      ]);
    const id = (await scene.turn(4, [["client", "id"]]))[4]!.replies[0]!;
    await scene.turn(4, [["subscribe", "__redis__:invalidate"]]);
    await scene.turn(3, [["client", "tracking", "on", "redirect", id, ...options]]);
  }
  const chance = new Chance(11);
  let invalidationCount = 0;
  for (let i = 0; i < 500; i++) {
    const client = chance.below(4);
    const isRead = client > 0 && chance.percent(70);
    const write = (): Words =>
      writeOfKeys(chance).map((word) => (Buffer.isBuffer(word) ? word.toString("latin1") : String(word)));
    const commands = isRead ? reading(chance, choice) : [write()];
    const said = commands.map((words) => words.join(" ")).join("; ");
    // With BCAST, Redis 7.0 ignores NOLOOP for the writes of a script.
    if (endsSoon.test(said) || (mode.startsWith("bcast noloop") && said.includes("EVAL"))) continue;
    const [expected, received] = await Promise.all(scenes.map((scene) => scene.turn(client, commands)));
    const [theirMessages, ourMessages] = [expected, received].map((all) =>
      all!.map(({ messages }) => messages),
    );
    assert.deepEqual(ourMessages, theirMessages, `${i}: client ${client}: ${said.slice(0, 200)}`);
    invalidationCount += ourMessages!.flat().length;
  }
  assert.ok(invalidationCount > 50, String(invalidationCount));
  await Promise.all(scenes.map((scene) => scene.turn(0, [["set", "k", "1"]])));
  const [expected, received] = await Promise.all(scenes.map((scene) => scene.turn(0, [["flushall"]])));
  assert.deepEqual(received, expected);
  assert.equal(received!.filter(({ messages }) => messages.length === 1).length, 3);
}
