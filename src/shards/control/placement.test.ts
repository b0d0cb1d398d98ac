import assert from "node:assert/strict";
import { test } from "node:test";
import { evenFirstSlot, lastSlotOf, type ShardInfo } from "../../protocol/shard-map.ts";
import type { Machines } from "./machines.ts";
import {
  afterMove,
  allMoves,
  growthCut,
  machinesForSplit,
  nextMove,
  nextShardNumber,
  nextTransfer,
  requestedCut,
  votersAfterRebalance,
  votersOf,
} from "./placement.ts";
import { planRebalance } from "./rebalance-plan.ts";
import { memberIdOf } from "./reports.ts";

/** Builds a map from one word per shard, whose letters are the machines of its voters. The first one leads. */
function mapOf(layout: string, firsts?: readonly number[]): ShardInfo[] {
  const words = layout.split(" ");
  const starts = words.map((_, shard) => ({ first: firsts?.[shard] ?? evenFirstSlot(shard, words.length) }));
  return words.map((word, shard) => ({
    ...{ shard, first: starts[shard]!.first, last: lastSlotOf(starts, shard), ticket: shard, term: 1 },
    ...{ keys: 0, bytes: 0, commandsPerSecond: 0, isReachable: true },
    leader: memberIdOf(word[0]!, shard),
    members: [...word].map((id) => ({ id: memberIdOf(id, shard), isVoter: true, client: "", peer: "" })),
  }));
}

function grown(firsts: readonly number[], count: number): readonly number[] {
  if (firsts.length === count) return firsts;
  const { first } = growthCut(mapOf(firsts.map(() => "a").join(" "), firsts), count);
  return grown(
    [...firsts, first].sort((a, b) => a - b),
    count,
  );
}

function rebalanced(layout: string, machines: string, drained: string = "", voters: number = 3): string {
  const words = layout.split(" ");
  const move = nextMove(mapOf(layout), [...machines], [...drained], voters);
  if (move === undefined) return layout;
  const word = `${words[move.shard]!.replace(move.from ?? "", "")}${move.to ?? ""}`;
  return rebalanced(words.with(move.shard, word).join(" "), machines, drained, voters);
}

/** Returns the machines of the leaders after all transfers, sorted. */
function spread(layout: string, down: string = ""): string {
  const words = layout.split(" ");
  const transfer = nextTransfer(mapOf(layout), (machine) => machine !== down);
  if (transfer === undefined)
    return words
      .map((word) => word[0])
      .sort()
      .join("");
  const { shard, to } = transfer;
  return spread(words.with(shard, to + words[shard]!.replace(to, "")).join(" "), down);
}

test("growth gives even ranges if the boundaries allow it, and otherwise halves the widest", () => {
  assert.deepEqual(grown([0], 3), [0, 5461, 10923]);
  assert.deepEqual(grown([0, 8192], 4), [0, 4096, 8192, 12288]);
  assert.deepEqual(grown([0, 5461, 10923], 4), [0, 5461, 8192, 10923]);
});

test("a split takes the largest shard that has several slots, or the owner of the given slot", () => {
  const map = mapOf("a a a", [0, 1, 8192]).map((info) => ({
    ...info,
    bytes: [9, 5, 2][info.shard]! * 2 ** 20,
  }));
  assert.deepEqual(requestedCut(map, undefined, undefined), { parent: map[1], first: 4096 });
  assert.deepEqual(requestedCut(map, undefined, 9000), { parent: map[2], first: 9000 });
  assert.throws(() => requestedCut(map, 0, undefined), /only the slot 0/);
  assert.throws(() => requestedCut(map, 3, undefined), /there is no shard 3/);
  assert.throws(() => requestedCut(map, 2, 8192), /must begin at a slot from 8193 to 16383/);
});

test("a new shard goes to the emptiest machines, and never has fewer voters than its parent", () => {
  const map = mapOf("abc abc");
  assert.deepEqual(machinesForSplit(map, map[1]!, [..."abcd"]), ["d", "b", "a"]);
  assert.deepEqual(machinesForSplit(map, map[1]!, ["d", "b"]), ["d", "b", "a"]);
});

test("the first leader of a new shard needs no transfer", () => {
  for (let layout = "bac"; layout.length < 30;) {
    const map = mapOf(layout);
    assert.equal(
      nextTransfer(map, () => true),
      undefined,
      layout,
    );
    layout += ` ${machinesForSplit(map, map[0]!, [..."abc"]).join("")}`;
  }
});

test("a rebalance evens the members out, and leaves those of shard 0 in place", () => {
  const map = mapOf(rebalanced("abc abc abc abc", "abcdef"));
  assert.deepEqual(votersOf(map[0]!), [..."abc"]);
  assert.equal(map.flatMap(votersOf).sort().join(""), "aabbccddeeff");
  assert.ok(map.every((info) => new Set(votersOf(info)).size === 3));
});

test("a rebalance raises a shard to three voters, but not to two", () => {
  assert.equal(rebalanced("a a", "abc", "", 1), "abc abc");
  assert.equal(rebalanced("a", "ab", "", 1), "a");
});

test("draining replaces members, and only removes them down to three voters", () => {
  assert.equal(rebalanced("abc abd", "abc", "d"), "abc abc");
  assert.equal(rebalanced("abcde abcde", "abcde", "de", 5), "abc abc");
  assert.throws(() => rebalanced("abc abc", "abc", "c"), /add a machine first/);
});

test("a drain moves shard 0 last, and begins with the machines that are down", () => {
  assert.equal(rebalanced("abc abc", "abcdef", "abc"), "def def");
  assert.equal(rebalanced("a a", "ab", "a", 1), "b b");
  assert.equal(allMoves(mapOf("abc abc"), [..."abcdef"], [..."abc"], 3).length, 6);
  assert.deepEqual(nextMove(mapOf("abc abc"), [..."acde"], [..."ab"], 3), { shard: 1, to: "d", from: "b" });
});

test("a rebalance restores the intended number of voters, which only a drain lowers", () => {
  assert.equal(rebalanced("abcd abcde", "abcde", "", 5), "abcde abcde");
  assert.equal(rebalanced("abcd", "abcde", "a"), "bcd");
  assert.equal(rebalanced("abc abc", "abc", "bc", 1), "a a");
  assert.equal(votersAfterRebalance(mapOf("abcd abcd"), 5, false), 5);
  assert.equal(votersAfterRebalance(mapOf("abcd abcd"), 5, true), 4);
  assert.equal(votersAfterRebalance(mapOf("ab ab"), 3, true), 3);
  assert.equal(votersAfterRebalance(mapOf("abc abcd"), 1, false), 3);
});

test("leaders are spread evenly, also through a chain of transfers, and only to machines that are up", () => {
  assert.equal(spread("abc abc abc abc abc abc"), "aabbcc");
  assert.equal(spread("ab ab bc"), "abc");
  assert.equal(spread("abc abc abc abc", "c"), "aabb");
  assert.equal(
    nextTransfer(mapOf("abc bac cab abc"), () => true),
    undefined,
  );
});

test("a new shard never gets the number of a merged one, even if a restored record does not know it", () => {
  assert.equal(nextShardNumber([], 1, { 1: 0, 2: 0 }), 3);
  assert.throws(() => nextShardNumber(mapOf("a a"), 255), /numbers have been used.*to a new cluster/);
  assert.throws(() => nextShardNumber(mapOf("a ".repeat(256).trim()), 255), /limit of 256 shards/);
});

test("shards that have grown from one voter to three shrink only on request", () => {
  const machines = {
    intendedVoters: 1,
    available: [..."abc"],
    retired: [],
    get: () => ({}),
  } as unknown as Machines;
  const map = mapOf("abc abc");
  assert.throws(() => planRebalance(map, machines, { drained: ["c"] }), /add a machine first/);
  assert.equal(planRebalance(map, machines, { drained: ["b", "c"], voters: 1 }).voters, 1);
  assert.equal(planRebalance(mapOf("a a"), machines, { drained: ["a"] }).voters, 1);
});

/** Returns idle machines, of which the retired ones have had a voter of shard 0. */
function machinesOf(available: string, retired: string = "", isReplaced: boolean = true): Machines {
  return {
    intendedVoters: 3,
    available: [...available],
    retired: [...retired],
    vacated: [...retired].map((id) => ({ id, wasVoter: true, isReplaced })),
    get: () => ({ members: [] }),
  } as unknown as Machines;
}

test("a drain is refused if a required voter of shard 0 has no replacement", () => {
  assert.throws(
    () => planRebalance(mapOf("abcd"), machinesOf("abcd"), { drained: [..."ab"] }),
    /shard 0 from b: add a machine first, or accept fewer voters with --voters 2$/,
  );
  assert.equal(rebalanced("abc a", "abc", "a", 2), "bc bc");
  assert.throws(() => rebalanced("a", "a", "a", 1), /shard 0 from a: add a machine first$/);
});

test("a drain uses as few drained machines as possible, and only those that are running", () => {
  for (const map of [mapOf("bce"), mapOf("bce bce")]) {
    const outcome = (available: string, drained: string): string[] => {
      const plan = planRebalance(map, machinesOf(available, "ad"), { drained: [...drained] }, [..."ad"]);
      return [plan.reused, plan.retired!].map((ids) => ids.join(""));
    };
    assert.deepEqual(outcome("bce", "b"), ["a", "d"]);
    assert.deepEqual(outcome("bce", "ab"), ["d", "a"]);
    assert.deepEqual(outcome("bce", "bc"), ["ad", ""]);
    assert.deepEqual(outcome("bcef", "b"), ["", "ad"]);
  }
  assert.throws(
    () => planRebalance(mapOf("bce bce"), machinesOf("bce", "a"), { drained: ["b"] }),
    /add a machine first/,
  );
});

test("a replaced machine returns to shard 0 as a learner, which is promoted once a voter is needed", () => {
  const plan = planRebalance(mapOf("bce"), machinesOf("bce", "ad"), { drained: [] }, ["a"]);
  assert.deepEqual([plan.moves, plan.retired], [[{ shard: 0, to: "a", isLearner: true }], ["d"]]);
  const map = afterMove(mapOf("bce"), plan.moves[0]!);
  assert.deepEqual(allMoves(map, [..."abcef"], ["e"], 3, [], ["a"]), [{ shard: 0, to: "a", from: "e" }]);
  assert.deepEqual(allMoves(map, [..."abce"], [], 4, [], ["a"]), [{ shard: 0, to: "a" }]);
  assert.throws(
    () => allMoves(map, [..."abce"], ["e"], 3),
    /no other machine/,
    "a read replica is not promoted",
  );
  const { moves } = planRebalance(mapOf("bce"), machinesOf("bce", "a", false), { drained: [] }, ["a"]);
  assert.deepEqual(moves, [{ shard: 0, to: "a", isLearner: false }]);
});
