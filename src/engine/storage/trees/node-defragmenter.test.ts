import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../sim/prng.ts";
import { decode, newestClient } from "../../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { firstSeed } from "../../../../test/support/seed.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { SnapshotImage } from "../../snapshot/image.ts";
import { stateHash } from "../../snapshot/state-hash.ts";

const padding = "x".repeat(900);
const keyCount = 40;

/** A write to one of many large collections, whose type depends on the key. */
function write(key: number, id: number): (string | number)[] {
  const element = id + padding;
  return [
    ["RPUSH", key, element],
    ["HSETEX", key, "EX", 1_000 + id, "FIELDS", 1, element, id],
    ["ZADD", key, id % 97, element],
    ["XADD", key, `${id + 1}-0`, "f", element],
    ["SADD", key, element],
  ][key % 5]!;
}

function sparseStore() {
  const client = newestClient();
  client.run("KVORUM", "SCRIPTTIME", 1);
  for (let id = 0; id < 100 * keyCount; id++) client.run(...write(id % keyCount, id));
  for (let key = 0; key < keyCount; key++) if (key % 4 < 2) client.run("DEL", key);
  while (client.engine.eviction.collectGarbage());
  return client;
}

test("the pages of deleted collections are released, while the other collections are written and rolled back", () => {
  const [client, twin] = [sparseStore(), sparseStore()];
  const { eviction, keyspaces } = client.engine;
  const { nodes } = keyspaces[0]!;
  const random = new Prng(firstSeed);
  const gapBytes = nodes.residentBytes - nodes.usedBytes;
  eviction.isTight = true;
  let steps = 0;
  for (let id = 100 * keyCount; eviction.compact(); id++) {
    assert.ok(++steps < 10_000);
    const words = write(random.below(keyCount), id);
    if (random.chance(0.1)) words.unshift("EVAL", "redis.call(unpack(ARGV)) while true do end", 0);
    assert.equal(client.run(...words), twin.run(...words));
  }
  assert.ok(steps > 10 && nodes.residentBytes - nodes.usedBytes < gapBytes / 4, `${steps} steps`);
  assert.equal(stateHash(client.engine), stateHash(twin.engine));
  assert.equal(stateHash(loadedCopy(client.engine)), stateHash(twin.engine));
  for (const each of [client, twin]) each.engine.advance(each.engine.now + 10_000_000, 100_000);
  assert.equal(stateHash(client.engine), stateHash(twin.engine));
});

test("no node is moved while a snapshot is being taken", () => {
  const { engine } = sparseStore();
  const { nodes } = engine.keyspaces[0]!;
  engine.eviction.isTight = true;
  assert.ok(nodes.compact(1));
  const image = new SnapshotImage(engine);
  assert.ok(!nodes.compact(1));
  image.close();
  assert.ok(nodes.compact(1));
});

test("a read that runs in slices returns the same while its nodes are moved", () => {
  using _limits = lowerLimits({ elementsAtOnce: 20, elementsPerSlice: 20 });
  const client = newestClient();
  const { executor, eviction, keyspaces } = client.engine;
  // With short members, inner nodes share their pages with leaves.
  for (let id = 0; id < 12_000; id += 100)
    for (const key of "abxyz")
      client.run("SADD", key, ...Array.from({ length: 100 }, (_, i) => String(id + i).padEnd(80, "m")));
  client.run("DEL", "x", "y", "z");
  const [args, out] = [
    encodeArguments(["SUNION", "a", "b"].map((word) => Buffer.from(word))),
    new ReplyWriter(),
  ];
  const expected = client.reply("SUNION", "a", "b");
  const slice = executor.execute(commandOf(args), args, 0, out)!;
  eviction.isTight = true;
  assert.ok(!slice());
  while (eviction.compact());
  for (let id = 0; id < 3_000; id++) client.run("RPUSH", "other", id + padding);
  while (!slice());
  assert.ok(keyspaces[0]!.nodes.moves > 0);
  assert.deepEqual(decode(out), [expected]);
});
