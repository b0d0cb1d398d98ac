import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { EngineClient, type Word } from "../../../../test/support/engine/harness.ts";
import { chunksOf, loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { limits } from "../../../base/limits.ts";
import { Engine } from "../../engine.ts";
import { countChunk } from "../../snapshot/chunk.ts";
import { SnapshotImage } from "../../snapshot/image.ts";
import { journalKind } from "../../snapshot/journal-chunk.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { engineVersionMax, introducedIn } from "../../version.ts";
import { ChangeReader } from "./change-reader.ts";
import { skipped } from "./skipped-rows.ts";

const versionBeforeJournal = introducedIn.historyJournal - 1;

function clientWithHistory(version: number = engineVersionMax): EngineClient {
  const client = new EngineClient(new Engine([1, 2]));
  client.engine.raiseVersion(version);
  client.run("ETCD", "KEEP", "");
  return client;
}

/** All changes of database 0, as "revision key previous>value". */
function changesOf(engine: Engine): string[] {
  const reader = new ChangeReader(engine);
  const { changes } = reader.read(0, reader.firstKnown(0), Number.POSITIVE_INFINITY, () => true);
  return changes.map(
    ({ revision, key, state, previous }) =>
      `${revision} ${key} ${previous?.value ?? ""}>${state?.value ?? ""}`,
  );
}

/** Writes random transactions, and computes the changes and past states that they must produce. */
class Model {
  readonly changes: string[] = [];
  readonly states = new Map<number, ReadonlyMap<string, string>>();
  #keys = new Map<string, string>();

  write(client: EngineClient, chance: Chance): void {
    const keys = new Map(this.#keys);
    const changed = new Set<string>();
    const commands = Array.from({ length: chance.pick([1, 1, 1, 4, 150]) }, (): Word[] => {
      const key = `k${chance.below(chance.pick([2, 60]))}`;
      const value = chance.percent(30) ? undefined : `v${chance.below(1_000)}`;
      if (value !== undefined || keys.has(key)) changed.add(key);
      if (value === undefined) keys.delete(key);
      else keys.set(key, value);
      return value === undefined ? ["DEL", key] : ["SET", key, value];
    });
    client.transaction(...commands);
    const { revision } = client.engine;
    for (const key of changed)
      this.changes.push(`${revision} ${key} ${this.#keys.get(key) ?? ""}>${keys.get(key) ?? ""}`);
    this.#keys = keys;
    this.states.set(revision, keys);
  }

  check(engine: Engine): void {
    assert.deepEqual(changesOf(engine), this.changes);
    const client = new EngineClient(engine);
    for (const [revision, keys] of this.states) {
      const sorted = [...keys].sort(([a], [b]) => (a < b ? -1 : 1));
      const pairs = client.reply("RANGE", "PREFIX", "k", "AT", revision) as Buffer[];
      assert.deepEqual(pairs.map(String), sorted.flat(), `revision ${revision}`);
      for (const prefix of ["k", "k1"]) {
        const count = sorted.filter(([key]) => key.startsWith(prefix)).length;
        assert.equal(client.reply("RANGE", "PREFIX", prefix, "AT", revision, "COUNT"), count);
      }
    }
  }
}

for (const version of [versionBeforeJournal, engineVersionMax])
  test(`changes and past revisions survive undos and snapshots of engine version ${version}`, () => {
    const chance = new Chance(version);
    const client = clientWithHistory(version);
    const { engine } = client;
    const model = new Model();
    for (let i = 0; i < 60; i++) {
      model.write(client, chance);
      const undone = (): void => {
        const keyspace = engine.keyspaces[0]!;
        const key = Buffer.from("k1");
        engine.context.revision = engine.revision + 1;
        keyspace.remove(keyspace.put(key, 0, key.length, key, 0, key.length, 0));
        throw new RangeError("undo");
      };
      if (i % 4 === 0) assert.throws(() => engine.atomically(undone), RangeError);
    }
    model.check(engine);
    const hasJournal = chunksOf(engine).some((chunk) => chunk[0] === journalKind);
    assert.equal(hasJournal, version === engineVersionMax);
    const [hash, image] = [stateHash(engine), new SnapshotImage(engine)];
    // The image keeps its changes, even if they are compacted and their memory is needed again.
    client.run("KVORUM", "FORGET", engine.revision);
    for (let i = 0; i < 100; i++) client.run("SET", "k1", "later");
    const copy = loadedCopy(engine, image);
    assert.equal(stateHash(copy), hash);
    model.check(copy);
  });

test("a damaged journal chunk is rejected", () => {
  const client = clientWithHistory();
  for (const value of ["1", "2"]) client.run("SET", "a", value);
  const chunk = chunksOf(client.engine).find(([kind]) => kind === journalKind)!;
  const check = (bytes: Buffer): void => countChunk(bytes, client.engine.revision, { keys: [], sessions: 0 });
  check(chunk);
  for (const length of [1, 5, chunk.length - 1])
    assert.throws(() => check(chunk.subarray(0, length)), /malformed chunk/);
});

test("overwriting a large value affects only reads of that value", () => {
  const client = clientWithHistory();
  client.run("SET", "a", "old");
  client.run("SETBIT", "bitmap", 8 * limits.historyValueBytesMax, 1);
  const { revision } = client.engine;
  for (const bit of [1, 2]) client.run("SETBIT", "bitmap", bit, 1);
  client.run("SET", "a", "new");
  for (const engine of [client.engine, loadedCopy(client.engine)]) {
    const reader = new EngineClient(engine);
    assert.equal(reader.run("RANGE", "PREFIX", "a", "AT", revision), '["a", "old"]');
    assert.equal(reader.run("RANGE", "PREFIX", "", "AT", revision, "KEYSONLY"), '["a", "bitmap"]');
    assert.match(reader.run("RANGE", "PREFIX", "", "AT", revision), /^-COMPACTED a value at revision/);
    assert.ok(engine.history.bytes < 1_000);
  }
});

test("before the journal's engine version, overwriting a large value compacts the history", () => {
  const client = clientWithHistory(versionBeforeJournal);
  for (const bit of [8 * limits.historyValueBytesMax, 1]) client.run("SETBIT", "bitmap", bit, 1);
  assert.equal(client.engine.history.oldest(0), client.engine.revision);
});

test("reading an old version of a frequently written key does not follow its whole chain", () => {
  const client = clientWithHistory();
  client.run("INCR", "n");
  const { revision } = client.engine;
  for (let i = 0; i < 500; i++) client.run("INCR", "n");
  const before = skipped.rows;
  assert.equal(client.run("RANGE", "PREFIX", "n", "AT", revision), '["n", "1"]');
  assert.ok(skipped.rows - before < 10);
});

test("ETCD STOPHISTORY frees the history until it is started again", () => {
  const client = clientWithHistory();
  const { engine } = client;
  for (const value of ["1", "2"]) client.run("SET", "a", value);
  assert.deepEqual([client.run("ETCD", "STOPHISTORY"), client.run("ETCD", "STOPHISTORY")], ["1", "0"]);
  client.run("SET", "a", "3");
  assert.equal(engine.history.residentBytes, 0);
  assert.match(client.run("RANGE", "PREFIX", "a", "AT", engine.revision - 1), /^-COMPACTED/);
  assert.equal(loadedCopy(engine).history.isKept(0), false);
  client.run("ETCD", "KEEP", "");
  client.run("SET", "a", "4");
  assert.deepEqual(changesOf(engine), [`${engine.revision} a 3>4`]);
});

test("FLUSHDB discards the history only if it would have to copy too much", () => {
  const keepsHistory = (count: number, bytes: number, version?: number): boolean => {
    const client = clientWithHistory(version);
    for (let i = 0; i < count; i++) client.run("SETBIT", `bitmap${i}`, `${8 * bytes - 1}`, "1");
    client.run("FLUSHDB");
    return changesOf(client.engine).length === 2 * count;
  };
  for (const bytes of [limits.historyValueBytesMax + 1, limits.valueBytesMax + 1]) {
    assert.equal(keepsHistory(9, bytes), true);
    assert.equal(keepsHistory(9, bytes, introducedIn.flushIgnoresOmittedValues - 1), false);
  }
  assert.equal(keepsHistory(9, limits.historyValueBytesMax), false);
});
