import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { type EngineClient, newestClient, type Word } from "../../../../test/support/engine/harness.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { withLimits } from "../../../../test/support/with-limits.ts";
import { Engine } from "../../engine.ts";
import { loadChunk } from "../../snapshot/chunk.ts";
import { SnapshotImage } from "../../snapshot/image.ts";
import { stateHash } from "../../snapshot/state-hash.ts";

const commands = ["SADD", "HSET", "ZADD"] as const;
type Name = (typeof commands)[number];

/** Returns a command that adds `count` elements to the key "k", with many duplicates. */
function randomAdd(chance: Chance, name: Name, count: number): Word[] {
  const prefix = chance.pick(["", "member:", "member:", "long".repeat(20)]);
  const range = chance.pick([count >> 2, count * 2, count * 2]) + 1;
  const optionSets = [[], [], ["CH"], ["NX"], ["XX", "CH"], ["GT", "CH"], ["LT", "CH"]];
  const words: Word[] = [name, "k", ...(name === "ZADD" ? chance.pick(optionSets) : [])];
  for (let i = 0; i < count; i++) {
    if (name === "ZADD") words.push(chance.pick(["0", "-0", "inf", "-inf", "1.5", chance.below(100) - 50]));
    words.push(chance.below(2_000) === 0 ? "" : `${prefix}${chance.below(range)}`);
    if (name === "HSET") words.push("v".repeat(chance.below(500) === 0 ? 3_000 : chance.below(9)));
  }
  return words;
}

/** Returns a command that removes a large range from the sorted set "k". */
function randomRemoval(chance: Chance): Word[] {
  return chance.pick([
    ["ZREMRANGEBYRANK", "k", chance.below(60), -1 - chance.below(60)],
    ["ZREMRANGEBYSCORE", "k", chance.pick(["-inf", "-0", "(0"]), chance.pick(["0", "(inf", "inf"])],
    [chance.pick(["ZPOPMIN", "ZPOPMAX"]), "k", 50 + chance.below(400)],
  ]);
}

/** Runs `action` with the merge disabled, so that every element is added with a search of its own. */
function oneByOne<Result>(action: () => Result): Result {
  return withLimits({ rebuildChangesMin: Number.POSITIVE_INFINITY }, action);
}

/** Executes a command directly, in a transaction, or in a transaction that is rolled back. */
function execute(client: EngineClient, mode: string, words: Word[]): string {
  if (mode === "direct") return client.run(...words);
  if (mode === "committed") return client.transaction(words, words).join();
  client.run("KVORUM", "SCRIPTTIME", 20);
  const before = client.run("DUMP", "k");
  client.transaction(words, words, ["EVAL", "while true do end", 0]);
  assert.equal(client.run("DUMP", "k"), before);
  return client.run("KVORUM", "SCRIPTTIME", 5_000);
}

/** Starts a snapshot, and returns a function that finishes it and checks that it has the state at its start. */
function startSnapshot(engine: Engine): () => void {
  const expected = stateHash(engine);
  const keys = engine.keyspaces.map(({ records }) => records);
  const image = new SnapshotImage(engine);
  return () => {
    while (image.next(1_000));
    const loaded = new Engine([1, 2]);
    loaded.beginLoading(image.revision, image.now, keys, engine.version, engine.wallAheadMs);
    for (let chunk = image.take(); chunk !== undefined; chunk = image.take())
      loadChunk(loaded, Buffer.concat(chunk));
    image.close();
    assert.equal(stateHash(loaded), expected);
  };
}

function describe(client: EngineClient, name: Name): string[] {
  // The state hash does not cover the second tree of a sorted set, which ZSCAN reads.
  const scan = name === "ZADD" ? client.run("ZSCAN", "k", 0, "COUNT", 100_000) : "";
  const usage = client.run("MEMORY", "USAGE", "k");
  return [stateHash(client.engine), client.run("OBJECT", "ENCODING", "k"), usage, scan];
}

for (const name of commands)
  test(`${name} of many elements has the same result as a search for each`, () => {
    for (let seed = 0; seed < testSize(8, 200); seed++) {
      const chance = new Chance(seed);
      const [merging, searching] = [newestClient(), newestClient()];
      const onBoth = (action: (client: EngineClient) => string): void => {
        assert.equal(
          withLimits({ rebuildChangesMin: 50, elementsAtOnce: 100, elementsPerSlice: 20 }, () =>
            action(merging),
          ),
          oneByOne(() => action(searching)),
          `seed ${seed}`,
        );
        assert.deepEqual(describe(merging, name), describe(searching, name), `seed ${seed}`);
      };
      onBoth((client) => client.run("SET", "other", "value"));
      for (let round = 0; round < 6; round++) {
        const isRemoval = name === "ZADD" && round % 2 === 1;
        const words = isRemoval
          ? randomRemoval(chance)
          : randomAdd(chance, name, chance.pick([3, 300, 900, 900]));
        const mode = chance.pick(["direct", "direct", "committed", "rolled back"]);
        const finishSnapshot = chance.percent(40) ? startSnapshot(merging.engine) : undefined;
        onBoth((client) => execute(client, mode, words));
        finishSnapshot?.();
        if (chance.percent(20)) onBoth((client) => client.run("EXPIRE", "k", 100));
        if (name === "HSET" && chance.percent(15))
          onBoth((client) => client.run("HEXPIRE", "k", 50, "FIELDS", 2, words[2]!, words[4]!));
      }
      merging.run("DEL", "k");
      const { nodes } = merging.engine.keyspaces[0]!;
      nodes.collectGarbage(Number.POSITIVE_INFINITY);
      assert.equal(nodes.usedBytes, 0, `seed ${seed} leaks nodes`);
    }
  });
