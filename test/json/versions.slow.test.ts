import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { ChangeReader } from "../../src/engine/state/history/change-reader.ts";
import { KeyVersion } from "../../src/engine/state/history/key-version.ts";
import { overMaxmemory } from "../../src/engine/state/scripts/growth-limit.ts";
import { Span } from "../../src/engine/storage/trees/item.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { argumentsOf, commandOf, EngineClient, newestClient, type Word } from "../support/engine/harness.ts";
import { loadedCopy, startSnapshot } from "../support/engine/snapshot-chunks.ts";
import { firstSeed } from "../support/seed.ts";
import { testSize } from "../support/test-size.ts";

const keys = ["a", "b", "c"];

/** Draws a write that is usually a small edit. Documents have about `bytes` bytes. */
function randomWrite(random: Prng, bytes: number): Word[] {
  const key = random.pick(keys);
  const text = (length: number): string =>
    JSON.stringify("xyz"[random.below(3)]!.repeat(random.below(length)));
  const path = (): string =>
    random.pick(["$.head", "$.list[0]", "$.list[-1]", "$.tail", "$.new", "$.list[*]"]);
  const document = (): string => `{"n":0,"head":"","list":[1,2],"body":${text(2 * bytes)},"tail":""}`;
  if (random.chance(0.12))
    return random.pick<() => Word[]>([
      () => ["JSON.SET", key, "$", document()],
      () => ["JSON.SET", key, "$", document(), "NX"],
      () => ["JSON.MSET", key, "$", document(), key, path(), text(50)],
      () => ["JSON.SET", key, "$.body", text(2 * bytes)],
      () => [random.pick(["RENAME", "RENAMENX"]), key, random.pick(keys)],
      () => ["COPY", key, random.pick(keys), "REPLACE"],
      () =>
        random.pick([
          ["DEL", key],
          ["SET", key, "plain"],
          ["PEXPIRE", key, 0],
          ["PERSIST", key],
        ]),
    ])();
  return random.pick<() => Word[]>([
    () => ["JSON.NUMINCRBY", key, "$.n", random.below(1_000)],
    () => ["JSON.ARRAPPEND", key, "$.list", text(300)],
    () => ["JSON.ARRPOP", key, "$.list", random.pick([0, -1])],
    () => ["JSON.SET", key, path(), text(random.pick([20, 300, bytes / 3]))],
    () => ["JSON.DEL", key, path()],
    () => ["JSON.MSET", ...[key, random.pick(keys), key].flatMap((each) => [each, path(), text(300)])],
    () => ["PEXPIRE", key, 1_000_000 + random.below(1_000)],
    () => ["INCR", "other"],
  ])();
}

/** Executes a transaction, and returns its steps. `during` runs before it ends. */
function transact({ engine }: EngineClient, writes: Word[][], isUndone: boolean, during = () => {}): number {
  let stepsLeft = 0;
  engine.executor.transaction(new ReplyWriter(), (step) => {
    for (const words of writes) step(commandOf(words), argumentsOf(words), 0);
    stepsLeft = engine.budget.stepsLeft(false);
    during();
    if (isUndone) engine.budget.error = overMaxmemory;
  });
  return stepsLeft;
}

function valuesAt({ engine }: EngineClient, revision: number): (string | undefined)[] {
  return keys.map((key) => {
    engine.history.readAt(engine.keyspaces[0]!, new Span().set(Buffer.from(key), 0, 1), revision, version);
    assert.ok(!version.isValueOmitted);
    return version.exists ? version.value.copy().toString("latin1") : undefined;
  });
}
const version = new KeyVersion();

for (const [bytes, seeds, rounds] of [
  [2_000, testSize(5, 300), 200],
  [400_000, testSize(2, 40), 50],
] as const)
  test(`documents of ${bytes} bytes keep every version through transactions, rollbacks and snapshots`, () => {
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++)
      try {
        run(new Prng(seed), bytes, rounds);
      } catch (cause) {
        throw new Error(`KVORUM_TESTS_SEED=${seed}: ${(cause as Error).stack!.slice(-1_500)}`);
      }
  });

function run(random: Prng, bytes: number, rounds: number): void {
  const client = newestClient();
  const { engine } = client;
  client.run("ETCD", "KEEP", "");
  for (const key of keys) client.run("JSON.SET", key, "$", `{"n":0,"list":[],"body":"${"b".repeat(bytes)}"}`);
  const first = engine.revision;
  const versions = new Map([[first, valuesAt(client, first)]]);
  const checkPast = (reader: EngineClient): void => {
    const revision = random.pick([...versions.keys()].filter((each) => each <= reader.engine.revision));
    assert.deepEqual(valuesAt(reader, revision), versions.get(revision));
  };
  // The twin has another memory layout, because it restarts from snapshots and takes none during writes.
  let twin = new EngineClient(loadedCopy(engine));
  let advanceSnapshot: ((records: number) => boolean) | undefined;

  for (let round = 0; round < rounds; round++) {
    const writes = Array.from({ length: random.pick([1, 1, 2, 5, 20]) }, () => randomWrite(random, bytes));
    if (random.chance(0.4)) assert.equal(client.run(...writes[0]!), twin.run(...writes[0]!));
    else {
      const hash = stateHash(engine);
      const isUndone = random.chance(0.3);
      assert.equal(
        transact(client, writes, isUndone, () => checkPast(client)),
        transact(twin, writes, isUndone),
      );
      if (isUndone) assert.equal(stateHash(engine), hash);
    }
    versions.set(engine.revision, valuesAt(client, engine.revision));
    checkPast(client);
    if (random.chance(0.1)) {
      assert.equal(stateHash(twin.engine), stateHash(engine));
      twin = new EngineClient(loadedCopy(twin.engine));
    }
    if (advanceSnapshot === undefined) advanceSnapshot = startSnapshot(engine, checkPast);
    else if (random.chance(0.5) && !advanceSnapshot(1)) advanceSnapshot = undefined;
  }

  for (const reader of [engine, twin.engine].map((each) => new ChangeReader(each)))
    for (let from = first + 1; from <= engine.revision;) {
      const { changes, next } = reader.read(0, from, 10, ({ length }) => length === 1);
      for (const { key, revision, state, previous, isValueOmitted } of changes) {
        const expected = [revision - 1, revision].map((at) => versions.get(at)![keys.indexOf(String(key))]);
        const values = [previous, state].map((each) => each?.value.toString("latin1"));
        assert.deepEqual([values, isValueOmitted], [expected, false]);
      }
      from = next;
    }
}
