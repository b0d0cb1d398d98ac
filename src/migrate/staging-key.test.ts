import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient, type Word } from "../../test/support/engine/harness.ts";
import { until } from "../../test/support/until.ts";
import { lowerLimits, withLimits } from "../../test/support/with-limits.ts";
import { keySlot } from "../protocol/key-slot.ts";
import { isStagingName } from "../protocol/staging-name.ts";
import { decodeDump } from "../rdb/dump.ts";
import type { SendCommand } from "./cluster-keys.ts";
import { differenceOf, findKeys } from "./compare.ts";
import { InFlightWrites } from "./in-flight-writes.ts";
import { pagesOf } from "./key-pages.ts";
import { KeyWriter } from "./key-writer.ts";
import { CollectionPatcher } from "./redis/collection-patcher.ts";
import { ImportReport } from "./report.ts";
import { StagingKey } from "./staging-key.ts";

const key = Buffer.from("k");
const [a, b, c] = ["a", "b", "c"].map((letter) => letter.repeat(1_100));
const smallParts = { importPartBytes: 1_024, valueBytesMax: 2_000 };
const deadline = 4_102_444_800_000;

/** The commands that create a value of several parts, and those that change it in several places. */
const values: Record<string, readonly [creation: string, change?: string]> = {
  string: [`SET k ${a}${b}`],
  filter: ["BF.RESERVE k 0.01 2000;BF.MADD k a b c d e f"],
  list: [`RPUSH k x ${a} 1 2 3 4 ${b} y`, "LPOP k;RPUSH k z;LSET k 1 w"],
  set: [`SADD k ${a} ${b} x`, "SADD k y;SREM k x"],
  zset: [`ZADD k 1 ${a} 2 ${b} 3 x`, "ZADD k 4 y;ZREM k x"],
  hash: [`HSET k a ${a} b ${b} x 1;HPEXPIREAT k ${deadline} FIELDS 1 a`, "HSET k y 1;HDEL k x"],
  stream: [
    `XADD k 1 f ${a};XADD k 2 f ${b};XADD k 3 f ${c};XADD k 4 f v;XGROUP CREATE k g 0`,
    "XADD k 5 f v;XDEL k 1;XGROUP SETID k g 2",
  ],
};

function storeWith(lines: string): SendCommand {
  const store = newestClient();
  for (const line of lines.split(";")) assert.doesNotMatch(store.run(...line.split(" ")), /ERR/);
  return async (words) => store.reply(...(words as Word[]));
}

async function isSame(askSource: SendCommand, askCluster: SendCommand): Promise<boolean> {
  const group = { keys: [key], isLarge: false };
  const [[here], [there]] = [await findKeys(askSource, group), await findKeys(askCluster, group)];
  return (await differenceOf({ key, here: here!, there: there!, askSource, askCluster })) === "";
}

async function otherKeys(ask: SendCommand): Promise<Buffer[]> {
  return ((await ask(["KEYS", "*"])) as Buffer[]).filter((name) => !name.equals(key));
}

/** Returns a store that checks after each command what an interruption at that point would leave. */
function checked(store: SendCommand, versions: readonly SendCommand[]): SendCommand {
  let last: Promise<unknown> = Promise.resolve();
  return (words) => {
    const result = last.then(async () => {
      const reply = await store(words);
      const matches = await Promise.all(versions.map((version) => isSame(version, store)));
      assert.ok(matches.includes(true), `the key is partial after ${words[0]}`);
      for (const name of await otherKeys(store)) assert.ok(Number(await store(["PTTL", name])) > 0);
      return reply;
    });
    last = result;
    return result;
  };
}

async function copy(source: SendCommand, ask: SendCommand): Promise<string[]> {
  const [inFlight, problems] = [new InFlightWrites(), [] as string[]];
  const writer = new KeyWriter(inFlight, new ImportReport());
  const expiresMs = Math.max(0, Number(await source(["PEXPIRETIME", key])));
  writer.setDestination({ ask, key, deadline: expiresMs, done: (problem) => problems.push(problem) });
  const dump = (await source(["DUMP", key])) as Buffer;
  withLimits(smallParts, () => decodeDump(dump, 0, dump.length, writer));
  await inFlight.end();
  return problems;
}

for (const [kind, [creation, change]] of Object.entries(values)) {
  test(`a large ${kind} replaces the old value and its TTL in one step`, async () => {
    for (const ttl of [`PEXPIREAT k ${deadline}`, ...(kind === "list" ? ["PERSIST k"] : [])]) {
      const [source, store] = [storeWith(`${creation};${ttl}`), storeWith("SET k old")];
      assert.deepEqual(await copy(source, checked(store, [storeWith("SET k old"), source])), [""]);
      assert.deepEqual([await isSame(source, store), await otherKeys(store)], [true, []]);
    }
  });

  test(`a large ${kind} is reported and not written if its staging key is evicted`, async () => {
    const store = storeWith("SET k old");
    let isEvicted = false;
    const evicting: SendCommand = async (words) => {
      const reply = await store(words);
      for (const name of isEvicted ? [] : await otherKeys(store))
        isEvicted = (await store(["DEL", name])) === 1;
      return reply;
    };
    assert.match(String(await copy(storeWith(creation), evicting)), /staging key was evicted/);
    assert.deepEqual([String(await store(["GET", key])), await otherKeys(store)], ["old", []]);
  });

  if (change !== undefined)
    test(`the changes to a followed ${kind} appear in one step, without a copy of it`, async () => {
      const [source, store] = [storeWith(`${creation};${change}`), storeWith(creation)];
      const checking = checked(store, [storeWith(creation), source]);
      const destination: SendCommand = async (words) => {
        const reply = await checking(words);
        assert.deepEqual(await otherKeys(store), []);
        return reply;
      };
      const action = await new CollectionPatcher().patch({ db: 0, key, deadline: -1, source, destination });
      assert.deepEqual([action, await isSame(source, store), await otherKeys(store)], ["copied", true, []]);
    });
}

test("a staging key is discarded if a command rejects", async () => {
  const store = storeWith("SET k old");
  const failing: SendCommand = (words) =>
    words[0] === "RPUSH" ? Promise.reject(new Error("OOM")) : store(words);
  await assert.rejects(copy(storeWith(values.list![0]), failing), /OOM/);
  await until(async () => (await otherKeys(store)).length === 0);
});

test("a followed collection is left to a whole copy if its edit exceeds a part or cannot be completed", async () => {
  using _limits = lowerLimits({ importPartBytes: smallParts.importPartBytes });
  for (const [kind, change] of [
    ["hash", `HSET k y ${c}`],
    ["list", `RPUSH k ${c}`],
    ["stream", `XADD k 5 f ${c}`],
    ["stream", "XADD k 5 f v;XGROUP SETID k g 4;XREADGROUP GROUP g c STREAMS k >;XDEL k 5"],
  ] as const) {
    const [creation] = values[kind]!;
    const [source, destination] = [storeWith(`${creation};${change}`), storeWith(creation)];
    const action = await new CollectionPatcher().patch({ db: 0, key, deadline: -1, source, destination });
    assert.deepEqual([action, await isSame(storeWith(creation), destination)], [undefined, true], kind);
  }
});

test("a staging key has the slot of its key", () => {
  for (const name of ["", "k", "{tag}k", "a{}b", "a}b", "a{b", "k".repeat(65_535)].map((text) =>
    Buffer.from(text),
  )) {
    const staging = new StagingKey(async () => null, name).name;
    assert.equal(keySlot(staging), keySlot(name));
    assert.ok(staging.length <= 65_535 && isStagingName(staging, 0, staging.length));
    assert.ok(!isStagingName(name, 0, name.length));
  }
});

test("search indexes and the key listing of an import omit a staging key", async () => {
  const store = storeWith("FT.CREATE before SCHEMA f TAG");
  assert.match(String(await store(["FT.SEARCH", "before", "*"])), /^0/);
  const staging = new StagingKey(store, key);
  await staging.createCollection("hash");
  await staging.send(["HSET", staging.name, "f", "v"]);
  await store(["FT.CREATE", "after", "SCHEMA", "f", "TAG"]);
  const found = async (): Promise<string> =>
    String([
      await store(["FT.SEARCH", "before", "*", "NOCONTENT"]),
      await store(["FT.SEARCH", "after", "*", "NOCONTENT"]),
    ]);
  assert.equal(await found(), "0,0");
  assert.equal((await pagesOf(store).next()).done, true);
  await staging.commit(0);
  assert.equal(await found(), "1,k,1,k");
});

test("a user's key is not taken for a staging key because of its words", () => {
  for (const end of [
    "done",
    "0123456789abcde",
    "0123456789abcdeg",
    "/123456789abcdef",
    "2027-01-05T10:00:00Z",
  ]) {
    const name = Buffer.from(`jobs:kvorum-import:${end}0`);
    assert.ok(!isStagingName(name, 0, name.length - 1), end);
  }
});

test("a key that ends with a hash is not taken for a staging key", () => {
  const name = Buffer.from(`session:of-a-signed-in-user:${"0123456789abcdef".repeat(2)}`);
  assert.ok(!isStagingName(name, 0, name.length));
});
