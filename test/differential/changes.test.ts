import assert from "node:assert/strict";
import { test } from "node:test";
import type { Change } from "../../src/engine/state/changes.ts";
import { Chance } from "../support/chance.ts";
import { EngineClient, type Word } from "../support/engine/harness.ts";
import { writeOfKeys } from "../support/engine/random-writes.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** As Redis publishes them: "database event key". */
function noticeOf({ db, event, key }: Change): string {
  return `${db} ${event} ${key}`;
}

/** Writes whose changes have names that depend on options. */
function named(chance: Chance): Word[] {
  const key = `k${chance.below(4)}`;
  return chance.pick<Word[]>([
    ["SET", key, "1", "EX", 100],
    ["SET", key, "2", "KEEPTTL"],
    ["SET", key, "3", "NX"],
    ["SETEX", key, 100, "4"],
    ["SETNX", key, "5"],
    ["GETSET", key, "6"],
    ["GETEX", key, "PX", 100_000],
    ["GETEX", key, "PERSIST"],
    ["MSETNX", key, "7", "k4", "8"],
    ["INCRBYFLOAT", "n", "0.5"],
    ["DECRBY", "m", 2],
    ["RENAMENX", key, "k5"],
    ["UNLINK", key, "k5"],
    ["EXPIRE", key, -1],
    ["SETBIT", key, chance.below(9), 1],
    ["BITFIELD", key, "SET", "u4", 4, 3],
    ["BITOP", "OR", key, "none", "such"],
    ["PFADD", "p", chance.below(9)],
    ["PFMERGE", "q", "p"],
    ...hashWrites(chance),
    ...listWrites(chance),
    ...setWrites(chance),
    ...sortedSetWrites(chance),
  ]);
}

function listWrites(chance: Chance): Word[][] {
  const [key, other] = [`l${chance.below(2)}`, `l${chance.below(3)}`];
  const end = (): string => chance.pick(["LEFT", "RIGHT"]);
  return [
    ["RPUSH", key, "a", "b", "a"],
    ["LPUSHX", key, "c"],
    ["LPOP", key],
    ["RPOP", key, 2],
    ["LMPOP", 2, other, key, end()],
    ["LMOVE", key, other, end(), end()],
    ["RPOPLPUSH", key, key],
    ["LSET", key, 0, "d"],
    ["LINSERT", key, "BEFORE", "a", "x"],
    ["LREM", key, 0, "a"],
    ["LTRIM", key, 0, chance.pick([0, -1])],
    ["LTRIM", key, 1, 0],
  ];
}

function setWrites(chance: Chance): Word[][] {
  const [key, other] = [`s${chance.below(2)}`, `s${chance.below(3)}`];
  const member = `m${chance.below(3)}`;
  return [
    ["SADD", key, member, "m1"],
    ["SREM", key, member],
    ["SREM", key, "m0", "m1", "m2"],
    ["SMOVE", key, other, member],
    ["SPOP", key, 10],
    ["SINTERSTORE", other, key, "s1"],
    ["SUNIONSTORE", other, key, "s0"],
    ["SDIFFSTORE", other, "s0", "s1"],
  ];
}

function hashWrites(chance: Chance): Word[][] {
  const key = `h${chance.below(2)}`;
  const field = `f${chance.below(3)}`;
  return [
    ["HSET", key, field, "1", "f1", "2"],
    ["HSETNX", key, field, "3"],
    ["HMSET", key, field, "4"],
    ["HINCRBY", key, field, 5],
    ["HINCRBYFLOAT", key, field, "0.5"],
    ["HDEL", key, field],
    ["HDEL", key, "f0", "f1", "f2"],
  ];
}

function sortedSetWrites(chance: Chance): Word[][] {
  const key = `z${chance.below(3)}`;
  const member = `m${chance.below(3)}`;
  return [
    ["ZADD", key, chance.below(3), member, 1, "m0"],
    ["ZADD", key, "INCR", 1, member],
    ["ZINCRBY", key, chance.below(2), member],
    ["ZREM", key, member],
    ["ZREM", key, "m0", "m1", "m2"],
    ["ZPOPMIN", key],
    ["ZPOPMAX", key, 2],
    ["ZMPOP", 2, "z0", key, chance.pick(["MIN", "MAX"])],
    ["ZREMRANGEBYRANK", key, 0, 0],
    ["ZREMRANGEBYSCORE", key, 2, 9],
    ["ZADD", "even", 0, member],
    ["ZREMRANGEBYLEX", "even", "[m1", "+"],
    ["ZRANGESTORE", key, "z0", 0, 1],
    ["ZUNIONSTORE", key, 2, "z0", "z1"],
    ["ZINTERSTORE", key, 2, "z0", "z1"],
    ["ZDIFFSTORE", key, 2, "z0", "z1"],
    ["GEOADD", "places", 13, 38, member],
    ["GEOSEARCHSTORE", key, "places", "FROMLONLAT", 13, 38, "BYRADIUS", chance.below(2), "KM"],
    ["GEORADIUS", "places", 13 + chance.below(2), 38, 1, "KM", "STORE", key],
  ];
}

test("changes have the names and the order of Redis' keyspace notifications", redis8, async () => {
  await using theirs = await startRedis8("--notify-keyspace-events", "EA");
  using writer = await RawClient.connect(theirs.port);
  using listener = await RawClient.connect(theirs.port);
  await listener.call("psubscribe", "__keyevent@*", "end");
  await listener.reply();
  const client = new EngineClient();
  const received: string[] = [];
  client.engine.changes.listen((changes) => received.push(...changes.filter(({ key }) => key).map(noticeOf)));
  const chance = new Chance(3);
  let count = 0;
  for (let i = 0; i < 2_000; i++) {
    // The clock is frozen here but not in Redis, so no key may expire.
    const words = chance.percent(60) ? named(chance) : writeOfKeys(chance);
    if (words.includes("PX") && words[0] === "SET") continue;
    client.run(...words);
    await writer.call(...words.map((word) => (Buffer.isBuffer(word) ? word : String(word))));
    await writer.call("publish", "end", "");
    const notices: string[] = [];
    for (;;) {
      const [, pattern, channel, key] = (await listener.reply()) as string[];
      if (pattern === "end") break;
      const [, db, event] = /^__keyevent@(\d+)__:(.*)$/.exec(channel!)!;
      notices.push(`${db} ${event} ${key}`);
    }
    count += notices.length;
    assert.deepEqual(received.splice(0), notices, words.join(" ").slice(0, 100));
  }
  assert.ok(count > 1_000, `${count} notices`);
});
