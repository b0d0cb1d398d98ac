import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { EngineClient, type Word } from "../../../../test/support/engine/harness.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { limits } from "../../../base/limits.ts";
import { stateHash } from "../../snapshot/state-hash.ts";

/** Small slices, so that most commands take several. */
Object.assign(limits, { elementsAtOnce: 100, elementsPerSlice: 40 });

/** A set, or a sorted set, with the score of each member: 1 in a set. */
interface Source {
  readonly key: string;
  readonly scores: ReadonlyMap<string, number>;
}

const sizes = testSize([0, 1, 30, 150, 300, 600], [0, 1, 30, 700, 1_500, 2_500]);

/** Fills a key with members that other keys have, too. */
function fill(client: EngineClient, chance: Chance, key: string, isSorted: boolean): Source {
  const count = chance.pick(sizes);
  const [from, step] = [chance.below(testSize(200, 1_000)), 1 + chance.below(3)];
  const length = chance.percent(20) ? 60 : 0;
  const names = Array.from({ length: count }, (_, i) => `${from + i * step}`.padStart(length, "long"));
  const scores = new Map(names.map((name) => [name, isSorted ? chance.below(100) - 50.5 : 1]));
  client.run("DEL", key);
  for (let i = 0; i < count; i += 1_000) {
    const words = [...scores]
      .slice(i, i + 1_000)
      .flatMap(([name, score]) => (isSorted ? [score, name] : [name]));
    client.run(isSorted ? "ZADD" : "SADD", key, ...words);
  }
  return { key, scores };
}

const operations: Readonly<Record<string, (sources: readonly Source[]) => string[]>> = {
  union: (sources) => [...new Set(sources.flatMap(({ scores }) => [...scores.keys()]))],
  inter: ([first, ...others]) =>
    [...first!.scores.keys()].filter((name) => others.every(({ scores }) => scores.has(name))),
  diff: ([first, ...others]) =>
    [...first!.scores.keys()].filter((name) => !others.some(({ scores }) => scores.has(name))),
};

const list = (reply: unknown): string[] => (reply as Buffer[]).map(String);

test("union, intersection and difference of sets of all sizes match a model", () => {
  const chance = new Chance(7);
  const client = new EngineClient();
  for (let round = 0; round < 12; round++) {
    const sources = Array.from({ length: 1 + chance.below(4) }, (_, i) =>
      fill(client, chance, `s${i}`, false),
    );
    const keys = sources.map(({ key }) => key);
    for (const [name, operation] of Object.entries(operations)) {
      const expected = operation(sources).sort();
      const command = `S${name.toUpperCase()}`;
      assert.deepEqual(list(client.reply(command, ...keys)).sort(), expected, `${command} in round ${round}`);
      const [atOnce] = client.transaction([`${command}STORE`, "at once", ...keys]);
      assert.equal(client.run(`${command}STORE`, "t", ...keys), atOnce);
      assert.equal(atOnce, `${expected.length}`);
      assert.deepEqual(list(client.reply("SMEMBERS", "t")).sort(), expected);
      assert.equal(client.run("SMEMBERS", "t"), client.run("SMEMBERS", "at once"));
      assert.equal(client.run("OBJECT", "ENCODING", "t"), client.run("OBJECT", "ENCODING", "at once"));
      // The new set can be searched and modified like any other.
      for (const member of expected.slice(0, 20)) assert.equal(client.run("SREM", "t", member), "1");
      assert.equal(client.run("SCARD", "t"), `${Math.max(0, expected.length - 20)}`);
      if (name === "inter")
        assert.equal(client.run("SINTERCARD", keys.length, ...keys), `${expected.length}`);
    }
  }
});

const aggregates = {
  SUM: (a: number, b: number) => a + b,
  MIN: (a: number, b: number) => Math.min(a, b),
  MAX: (a: number, b: number) => Math.max(a, b),
};

test("union, intersection and difference of sorted sets of all sizes match a model", () => {
  const chance = new Chance(9);
  const client = new EngineClient();
  for (let round = 0; round < 12; round++) {
    const sources = Array.from({ length: 1 + chance.below(4) }, (_, i) =>
      fill(client, chance, `z${i}`, chance.percent(70)),
    );
    const keys = sources.map(({ key }) => key);
    for (const [name, operation] of Object.entries(operations)) {
      const aggregate = chance.pick(Object.keys(aggregates)) as keyof typeof aggregates;
      const weights = keys.map(() => (name === "diff" ? 1 : 1 + chance.below(3)));
      const options: Word[] = name === "diff" ? [] : ["WEIGHTS", ...weights, "AGGREGATE", aggregate];
      const scored = operation(sources).map((member): [string, number] => {
        const scores = sources.flatMap(({ scores: all }, i) => {
          const score = all.get(member);
          return score === undefined ? [] : [score * weights[i]!];
        });
        return [member, scores.reduce(aggregates[aggregate])];
      });
      scored.sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1));
      const expected = scored.flatMap(([member, score]) => [member, `${score}`]);
      const command = `Z${name.toUpperCase()}`;
      const found = list(client.reply(command, keys.length, ...keys, ...options, "WITHSCORES"));
      assert.deepEqual(found, expected, `${command} in round ${round}`);
      const [atOnce] = client.transaction([`${command}STORE`, "at once", keys.length, ...keys, ...options]);
      assert.equal(client.run(`${command}STORE`, "t", keys.length, ...keys, ...options), atOnce);
      assert.equal(atOnce, `${scored.length}`);
      assert.deepEqual(list(client.reply("ZRANGE", "t", 0, -1, "WITHSCORES")), expected);
      assert.equal(client.run("ZRANGE", "at once", 0, -1), client.run("ZRANGE", "t", 0, -1));
      for (let i = 0; i < Math.min(20, scored.length); i++) {
        const [member, score] = chance.pick(scored);
        assert.equal(client.run("ZSCORE", "t", member), `"${score}"`);
      }
      for (const [member] of scored.slice(0, 20)) assert.equal(client.run("ZREM", "t", member), "1");
      assert.equal(client.run("ZCARD", "t"), `${Math.max(0, scored.length - 20)}`);
    }
  }
});

test("the result of a long command may overwrite one of its source sets", () => {
  const [one, other] = [new EngineClient(), new EngineClient()];
  for (const client of [one, other]) {
    const chance = new Chance(1);
    for (const key of ["a", "b"]) fill(client, chance, key, false);
    for (const key of ["y", "z"]) fill(client, chance, key, true);
  }
  const commands: Word[][] = [
    ["SUNIONSTORE", "a", "a", "b"],
    ["SINTERSTORE", "b", "a", "b"],
    ["ZUNIONSTORE", "y", 3, "y", "z", "a"],
    ["ZRANGESTORE", "z", "y", 0, -1, "REV"],
    ["ZDIFFSTORE", "y", 2, "y", "z"],
  ];
  for (const words of commands) {
    other.transaction(words);
    one.run(...words);
    assert.equal(stateHash(one.engine), stateHash(other.engine), words.join(" "));
  }
});
