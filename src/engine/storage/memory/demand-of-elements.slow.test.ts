import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { commandOf, EngineClient, type Word } from "../../../../test/support/engine/harness.ts";
import { Engine } from "../../engine.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { SnapshotImage } from "../../snapshot/image.ts";
import { Demand, pathBytesMax } from "./demand.ts";
import { PagePool } from "./pages.ts";

/** Makes one collection, and commands that change it. */
interface Maker {
  add(chance: Chance, elements: number): Word[];
  remove(chance: Chance, elements: number): Word[];
}

function list<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, i) => make(i));
}

/** `longest` is the element size in bytes. Occasionally an element is large. */
function makerOf(kind: string, longest: number, largest: number): Maker {
  const name = (chance: Chance): string =>
    `${chance.below(1e9)}`.padEnd(chance.percent(0.2) ? chance.below(largest) : chance.below(longest), "x");
  const score = (chance: Chance): number => (chance.percent(50) ? 0 : chance.below(1e6));
  const names = (chance: Chance, elements: number): string[] => list(elements, () => name(chance));
  const makers: Record<string, Maker> = {
    set: {
      add: (chance, elements) => ["SADD", "k", ...names(chance, elements)],
      remove: (_chance, elements) => ["SPOP", "k", elements],
    },
    hash: {
      add: (chance, elements) => ["HSET", "k", ...names(chance, 2 * elements)],
      remove: (chance, elements) => ["HDEL", "k", ...names(chance, elements)],
    },
    mortal: {
      add: (chance, elements) => [
        ...["HSETEX", "k", "PX", 1 + chance.below(1e9), "FIELDS", elements],
        ...names(chance, 2 * elements),
      ],
      remove: (chance, elements) => ["HDEL", "k", ...names(chance, elements)],
    },
    zset: {
      add: (chance, elements) => ["ZADD", "k", ...list(elements, () => [score(chance), name(chance)]).flat()],
      remove: (chance, elements) => {
        const from = chance.below(5_000);
        return ["ZREMRANGEBYRANK", "k", from, from + elements];
      },
    },
    list: {
      add: (chance, elements) => [chance.pick(["LPUSH", "RPUSH"]), "k", ...names(chance, elements)],
      remove: (chance, elements) => [chance.pick(["LPOP", "RPOP"]), "k", elements],
    },
  };
  return makers[kind]!;
}

const kinds = ["set", "hash", "mortal", "zset", "list"];

/**
 * The memory that each element used beyond its command's bytes, in a collection whose nodes a snapshot all
 * retains.
 */
function bytesForEach(chance: Chance): number {
  const maker = makerOf(
    chance.pick(kinds),
    chance.pick([8, 30, 200, 600]),
    chance.pick([700, 5_000, 300_000]),
  );
  const client = new EngineClient();
  const run = (words: Word[]): void => assert.doesNotMatch(client.run(...words), /^-/);
  for (let i = chance.below(12); i >= 0; i--) {
    run(maker.add(chance, 500 + chance.below(1_500)));
    if (chance.percent(30)) run(maker.remove(chance, 1 + chance.below(1_000)));
  }
  const { nodes } = client.engine.keyspaces[0]!;
  const image = new SnapshotImage(client.engine);
  const elements = 1 + chance.below(chance.pick([2, 10, 300]));
  const words = maker.add(chance, elements);
  const before = nodes.usedBytes;
  run(words);
  const taken = nodes.usedBytes - before;
  image.close();
  const { from, to } = encodeArguments(words.map((word) => Buffer.from(String(word))));
  return (taken - 6 * (to - from)) / elements;
}

test("no element uses more memory than the nodes on its path", () => {
  const chance = new Chance(16);
  let worst = 0;
  for (let i = 0; i < 60; i++) worst = Math.max(worst, bytesForEach(chance));
  assert.ok(worst < pathBytesMax, `${worst} bytes`);
  // The search found a case in which one element caused several nodes to be copied.
  assert.ok(worst > 3_000, `${worst} bytes`);
});

test("commands on elements use no more pages than their estimated demand", () => {
  const chance = new Chance(17);
  const pool = new PagePool(4096);
  const client = new EngineClient(new Engine([1, 2], pool));
  let most = 0;
  for (let i = 0; i < 150; i++) {
    const maker = makerOf(kinds[i % 5]!, chance.pick([8, 200, 600]), 300_000);
    const words = maker.add(chance, 1 + chance.below(1_000)).with(1, `k${i % 5}`);
    const args = encodeArguments(words.map((word) => Buffer.from(String(word))));
    const demand = new Demand();
    demand.add("elements", commandOf(words), args);
    const before = pool.leastLeft;
    client.run(...words);
    const taken = before - pool.leastLeft;
    most = Math.max(most, taken);
    assert.ok(taken <= demand.pages, `${words[0]} took ${taken} pages, not ${demand.pages}`);
  }
  assert.ok(most > 8, `${most} pages`);
});

test("while a snapshot is taken, a large element is not copied for others", () => {
  const large = Buffer.alloc(200_000, "v");
  const client = new EngineClient();
  client.run("RPUSH", "list", "first", large, "last", large);
  client.run("HSET", "hash", "a", large, "b", large);
  const { nodes } = client.engine.keyspaces[0]!;
  const image = new SnapshotImage(client.engine);
  const before = nodes.usedBytes;
  assert.equal(client.run("RPUSH", "list", "end"), "5");
  assert.equal(client.run("LSET", "list", 1, "new"), "OK");
  assert.equal(client.run("LREM", "list", 1, large), "1");
  assert.equal(client.run("HSET", "hash", "a", "short", "c", "new"), "1");
  assert.equal(client.run("HDEL", "hash", "b"), "1");
  const taken = nodes.usedBytes - before;
  assert.ok(taken < pathBytesMax, `${taken} bytes`);
  assert.equal(client.run("LRANGE", "list", 0, -1), '["first", "new", "last", "end"]');
  assert.equal(client.run("HGET", "hash", "a"), '"short"');
  assert.equal(client.run("HLEN", "hash"), "2");
  image.close();
});
