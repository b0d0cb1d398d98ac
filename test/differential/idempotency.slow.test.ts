import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Chance } from "../support/chance.ts";
import { type RedisServer, redis8, startRedis8 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { messagesOf } from "./subscribers.ts";

type Words = readonly (string | Buffer)[];

/** Returns a command with few distinct arguments, some of which are invalid. "@N" stands for the Nth ID in replies. */
function commandOf(chance: Chance): string[] {
  const any = (...words: string[]): string => chance.pick(words);
  const rarely = (usual: string, ...others: string[]): string =>
    chance.percent(93) ? usual : any(...others);
  const key = rarely(any("s", "t"), "text", "missing");
  const [producer, iid] = [rarely(any("p", "q", "pq"), ""), rarely(any("1", "2", "3", "4"), "")];
  const option = () => any(`IDMP ${producer} ${iid}`, `idmpauto ${producer}`);
  const other = () => rarely(any("NOMKSTREAM", "MAXLEN 5", "KEEPREF", "-"), "LIMIT 1", "MAXLEN 0", option());
  const fields = rarely(any("a b", "a b c d", "c d a b", "ab ", "a b a b"), "a");
  const setting = () =>
    `${rarely(any("IDMP-MAXSIZE", "idmp-duration"), "x")} ${rarely(any("100", "300"), "0", "86401", "x")}`;
  const add = () =>
    `XADD ${key === "missing" ? "s" : key} ${other()} ${option()} ${other()} ${rarely("*", "1-1", "9-*", "x")} ${fields}`;
  const line = any(
    ...[add(), add(), add(), add(), add(), add(), add(), add()],
    `XCFGSET ${key} ${any("-", setting(), `${setting()} ${setting()}`, "IDMP-MAXSIZE 2", "IDMP-MAXSIZE")}`,
    `XIDMPRECORD ${key} ${producer} ${iid} ${rarely("@", "1-1", "x")}`,
    any(`XDEL ${key} @`, "COPY s t REPLACE", "RENAME t s", `XTRIM ${key} MAXLEN 2`),
  );
  return line.split(" ").filter((word) => word !== "-");
}

/** Executes the commands of a seed. Generated IDs are replaced by numbers, since the clocks of the servers differ. */
async function transcriptOf(port: number, seed: number): Promise<string[]> {
  using client = await RawClient.connect(port);
  using subscriber = await RawClient.connect(port);
  await client.call("FLUSHALL");
  await client.call("SET", "text", "1");
  await client.call("CONFIG", "SET", "notify-keyspace-events", "KA");
  await subscriber.call("PSUBSCRIBE", "*");
  const [chance, lines] = [new Chance(seed), [] as string[]];
  const numbers = new Map<string, number>();
  let newest = "1-1";
  for (let step = 0; step < 500; step++) {
    const words = commandOf(chance);
    const reply = String(await client.call(...words.map((word) => (word === "@" ? newest : word))));
    if (/^\d{13}-/.test(reply) && !numbers.has(reply)) {
      numbers.set(reply, step);
      newest = reply;
      // Entries of different streams must get different IDs on both servers.
      while (Date.now() <= Number.parseInt(reply, 10) + 1) await client.call("PING");
    }
    const info = String(await client.call("XINFO", "STREAM", "s")).match(
      /length,\d+|idmp-duration.*iids-duplicates,\d+/g,
    );
    lines.push(
      `${words.join(" ")} => ${numbers.get(reply) ?? reply}; ${String(info).replace(/,idmp-duration,100,idmp-maxsize,100,(?:[\w-]+,0,?){4}$/, "")}`,
    );
  }
  return [...lines, ...(await messagesOf(subscriber)).map(String)];
}

describe("XADD IDMP behaves as in Redis 8.8", redis8, () => {
  let reference: RedisServer;
  let subject: LiveServer;
  before(async () => {
    [reference, subject] = await Promise.all([startRedis8(), LiveServer.start()]);
  });
  after(() => Promise.all([reference[Symbol.asyncDispose](), subject[Symbol.asyncDispose]()]));

  test("replies, XINFO and keyspace events are equal", async () => {
    for (let seed = 1; seed <= 6; seed++) {
      const [expected, found] = [
        await transcriptOf(reference.port, seed),
        await transcriptOf(subject.port, seed),
      ];
      for (const [i, line] of expected.entries())
        assert.equal(
          found[i],
          line,
          `seed ${seed}:\n${found
            .slice(0, i + 1)
            .slice(-6)
            .join("\n")}\n${line}`,
        );
      assert.equal(found.length, expected.length);
    }
  });

  test("a retry is recognized after DUMP and RESTORE in either direction, with IDMPAUTO for every size of field", async () => {
    using theirs = await RawClient.connect(reference.port);
    using ours = await RawClient.connect(subject.port);
    const lengths = [...Array(260).keys(), 1_015, 1_016, 1_017, 5_000];
    const bytesOf = (length: number) => Buffer.from(Array.from({ length }, (_, i) => (i * i + length) % 256));
    const adds: Words[] = [
      ...lengths.map((length) => ["IDMPAUTO", "p", "*", "", bytesOf(length)]),
      ["IDMPAUTO", "q", "*", "a", "1", "bb", "2", "a", "1"],
      ["IDMP", bytesOf(300), bytesOf(70_000), "*", "f", "v"],
    ];
    const addAll = async (client: RawClient): Promise<unknown[]> => {
      const ids: unknown[] = [];
      for (const words of adds) ids.push(await client.call("XADD", "s", ...words));
      return ids;
    };
    for (const [from, to] of [
      [ours, theirs],
      [theirs, ours],
    ] as const) {
      await from.call("FLUSHALL");
      await from.call("XADD", "s", "*", "f", "v");
      await from.call("XCFGSET", "s", "IDMP-MAXSIZE", "1000", "IDMP-DURATION", "500");
      const ids = await addAll(from);
      assert.equal(await to.call("RESTORE", "s", "0", await from.callForBytes("DUMP", "s"), "REPLACE"), "OK");
      assert.deepEqual(await addAll(to), ids);
      assert.equal(await to.call("XLEN", "s"), adds.length + 1);
    }
  });
});
