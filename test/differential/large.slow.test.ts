import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { Redis } from "ioredis";
import { type RedisServer, redis8, startRedis8 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";

/** The number of keys, and of elements per collection. Set KVORUM_TESTS_ELEMENTS to try more. */
const count = Number(process.env.KVORUM_TESTS_ELEMENTS ?? 105_000);
const most = Math.floor(count * 0.7);

async function fill(client: Redis): Promise<void> {
  for (let first = 0; first < count; first += 5_000) {
    const numbers = Array.from({ length: Math.min(5_000, count - first) }, (_, i) => first + i);
    const shuffled = (i: number): number => (i * 7_919) % count;
    await client.rpush("list", ...numbers.map(shuffled));
    await client.sadd("set", ...numbers.map((i) => `m${i}`));
    await client.hset("hash", ...numbers.flatMap((i) => [`f${i}`, i]));
    await client.zadd("zset", ...numbers.flatMap((i) => [shuffled(i), `m${i + most}`]));
    await client.mset(...numbers.flatMap((i) => [`w:${i}`, shuffled(i)]));
    await client.eval(addEntries, 1, "stream", first + 1, first + numbers.length);
  }
  await client.xgroup("CREATE", "stream", "g", 0);
  await client.setrange("bits", 6 << 20, "kvorum");
  await client.mset("a", "abcde".repeat(500), "b", "badce".repeat(500));
}

const addEntries = "for id = ARGV[1], ARGV[2] do redis.call('XADD', KEYS[1], id, 'f', id) end";

/** Reduces a reply to what both servers must agree on. */
type View = (reply: unknown) => unknown;
const exact: View = (reply) => reply;
const unordered: View = (reply) => (reply as string[]).toSorted();
const scanned: View = (reply) => [(reply as unknown[])[0], unordered((reply as unknown[])[1])];
const length: View = (reply) => (reply as unknown[]).length;
const distinct: View = (reply) => new Set(reply as unknown[]).size;

/** Commands that are separated by "; ", and the view of the last reply. The others must be equal. */
const cases: readonly (readonly [string, View])[] = [
  ["DBSIZE; KEYS w:*7", unordered],
  [`SCAN 0 MATCH w:*7 COUNT ${2 * count}`, scanned],
  [`SSCAN set 0 MATCH *7 COUNT ${2 * count}`, scanned],
  [`SORT_RO list BY w:* GET w:* DESC LIMIT ${most} 1000`, exact],
  [`SORT set ALPHA STORE to; LRANGE to ${most} ${most + 1_000}`, exact],
  [`ZUNIONSTORE to 2 zset set WEIGHTS 2 3; ZRANGE to ${most} ${most + 1_000} WITHSCORES`, exact],
  [`SRANDMEMBER set -${most}`, length],
  [`COPY set to; SPOP to ${most}`, distinct],
  [`COPY list to; BLMPOP 0 1 to RIGHT COUNT ${most}; LLEN to`, exact],
  [`COPY zset to; BZMPOP 0 1 to MAX COUNT 20000; ZCARD to`, exact],
  [`BITOP XOR to${" bits".repeat(7)}; BITCOUNT to`, exact],
  ["LCS a b IDX", exact],
  [
    "COPY stream to; XREADGROUP GROUP g ann COUNT 20000 STREAMS to >; XAUTOCLAIM to g bob 0 0 COUNT 15000 JUSTID; " +
      "XTRIM to MAXLEN 10 DELREF; XPENDING to g",
    exact,
  ],
];

/** The ways to execute commands. Each resolves with their replies. */
const forms: Readonly<Record<string, (client: Redis, commands: string[][]) => Promise<unknown[]>>> = {
  alone: (client, commands) => Promise.all(commands.map(([name, ...args]) => client.call(name!, args))),
  "in a transaction": async (client, commands) => {
    const calls = commands.map(([name, ...args]) => ["call", name!, ...args]);
    return (await client.multi(calls).exec())!.map(([error, reply]) => error ?? reply);
  },
  "in a script": (client, commands) => {
    const calls = commands.map((words) => `redis.call('${words.join("', '")}')`);
    return client.eval(`return {${calls.join(", ")}}`, 0) as Promise<unknown[]>;
  },
};

describe(`commands on ${count} elements have the replies of Redis 8`, redis8, () => {
  let reference: RedisServer;
  let subject: LiveServer;
  let theirs: Redis;
  let ours: Redis;
  before(async () => {
    [reference, subject] = await Promise.all([startRedis8(), LiveServer.start()]);
    [theirs, ours] = [new Redis(reference.port), new Redis(subject.port)];
    await Promise.all([fill(theirs), fill(ours)]);
  });
  after(async () => {
    theirs.disconnect();
    ours.disconnect();
    await Promise.all([reference[Symbol.asyncDispose](), subject[Symbol.asyncDispose]()]);
  });

  for (const [line, view] of cases)
    test(line.slice(0, 60), async () => {
      const commands = line.split("; ").map((command) => command.split(" "));
      const repliesOf = async (client: Redis, form: string): Promise<unknown[]> => {
        const replies = await forms[form]!(client, commands);
        await client.del("to");
        return [...replies.slice(0, -1), view(replies.at(-1))];
      };
      const expected = await repliesOf(theirs, "alone");
      for (const form of Object.keys(forms)) {
        // Scripts receive RESP2, in which these replies have another shape.
        if (form === "in a script" && /WITHSCORES|XREADGROUP/.test(line)) continue;
        const found = await repliesOf(ours, form);
        if (!isDeepStrictEqual(found, expected)) assert.fail(`${form}: ${String(found).slice(0, 200)}`);
      }
    });
});
