import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { execute, itemOf, type Words } from "../../../../test/support/engine/costly-transactions.ts";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { anyWrite } from "../../../../test/support/engine/random-writes.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { withLimits } from "../../../../test/support/with-limits.ts";
import { ProtobufWriter } from "../../../base/protobuf.ts";
import type { Engine } from "../../engine.ts";
import { SnapshotImage } from "../../snapshot/image.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { engineVersionMax } from "../../version.ts";
import { ChangeReader } from "./change-reader.ts";
import { countKeysAt, forEachKey, forEachKeyAt, type KeyRange, type VisitKey } from "./key-range.ts";

type Keys = Map<string, string>;

const all: KeyRange = { from: Buffer.alloc(0), to: undefined };

/** All keys in a range with their state, in visiting order. */
function keysOf(visitAll: (visit: VisitKey) => void): Keys {
  const keys: Keys = new Map();
  visitAll((key, { kind, created, modified, version, value, lease }) => {
    const text = value.copy().toString("latin1");
    const shown = text.length > 20 ? `${text.length} bytes` : text;
    keys.set(
      key.copy().toString("latin1"),
      `${kind} ${shown} ${created} ${modified} ${version} ${lease?.toString("hex") ?? ""}`,
    );
    return true;
  });
  return keys;
}

/** The state that is read as of a revision, without what has expired since. */
function at(engine: Engine, revision: number, range: KeyRange = all): Keys {
  return keysOf((visit) => forEachKeyAt(engine.keyspaces[0]!, engine.history, range, revision, visit));
}

function now(engine: Engine): Keys {
  return keysOf((visit) => forEachKey(engine.keyspaces[0]!, all, false, visit));
}

function within(keys: Keys, { from, to }: KeyRange): Keys {
  const [first, end] = [from.toString("latin1"), to?.toString("latin1")];
  return new Map([...keys].filter(([key]) => key >= first && (end === undefined || key < end)));
}

function leaseRequest(id: number, seconds: number): Buffer {
  const writer = new ProtobufWriter();
  writer.number(1, seconds);
  writer.number(2, id);
  return writer.take();
}

function leasedPut(key: string, id: number): Buffer {
  const writer = new ProtobufWriter();
  writer.text(1, key);
  writer.text(2, "leased");
  writer.number(3, id);
  return writer.take();
}

/** Any write, also of keys that belong to a lease. */
function write(client: EngineClient, chance: Chance): void {
  const id = 1 + chance.below(3);
  const share = chance.below(100);
  const key = `k${chance.below(12)}`;
  if (share < 60) client.run(...anyWrite(chance));
  else if (share < 70) client.run("ETCD", "LEASEGRANT", leaseRequest(id, 1));
  else if (share < 85) client.run("ETCD", "PUT", leasedPut(key, id));
  else execute(client.engine, itemOf(Array.from({ length: 4 }, () => anyWrite(chance) as Words)));
}

const tooMuch: readonly Words[] = Array.from({ length: 3 }, () => ["LCS", "long", "long"]);

for (const seed of [1, 2, 3]) {
  test(`each revision can be read until it is compacted, seed ${seed}`, () => {
    const chance = new Chance(seed);
    const client = new EngineClient();
    const { engine } = client;
    engine.raiseVersion(engineVersionMax);
    client.run("SET", "old", "from before");
    client.run("ETCD", "KEEP", "");
    client.run("SET", "long", "ab".repeat(1_000));
    const known = new Map<number, Keys>();
    for (let i = 0; i < 150; i++) {
      if (chance.percent(10)) {
        client.now += chance.below(40);
        engine.advance(client.now, 1 + chance.below(100));
      } else if (chance.percent(5)) {
        const writes = Array.from({ length: 3 }, () => anyWrite(chance) as Words);
        const before = stateHash(engine);
        const item = itemOf([...writes, ["SET", "long", "ab".repeat(1_000)], ...tooMuch]);
        const reply = withLimits({ transactionWorkMax: 20_000_000 }, () => execute(engine, item));
        assert.match(reply, /^-EXECABORT/);
        assert.equal(stateHash(engine), before);
      } else write(client, chance);
      // Expired keys remain until an entry removes them, and are gone after that.
      while (engine.advance(client.now, 100) > 0);
      known.set(engine.revision, now(engine));
      const oldest = engine.history.oldest(0);
      if (chance.percent(2)) engine.history.forget(0, oldest + Math.floor((engine.revision - oldest) / 2));
      for (const revision of known.keys()) if (revision < engine.history.oldest(0)) known.delete(revision);
      const revision = chance.pick([...known.keys()]);
      const range = {
        from: Buffer.from(`k${chance.below(9)}`),
        to: chance.pick([undefined, Buffer.from("k9")]),
      };
      assert.deepEqual(
        at(engine, revision),
        known.get(revision),
        `revision ${revision} of ${engine.revision}`,
      );
      assert.deepEqual(at(engine, revision, range), within(known.get(revision)!, range));
      const count = countKeysAt(engine.keyspaces[0]!, engine.history, range, revision);
      assert.equal(count, within(known.get(revision)!, range).size);
      if (chance.percent(2)) {
        const [hash, image] = [stateHash(engine), new SnapshotImage(engine)];
        for (let j = 0; j < 20; j++) write(client, chance);
        const copy = loadedCopy(engine, image);
        assert.equal(stateHash(copy), hash);
        assert.deepEqual(at(copy, revision), known.get(revision));
        known.clear();
        known.set(engine.revision, now(engine));
      }
    }
    assert.ok(engine.tables.count < 40_000);
  });
}

test("the changes of each revision are listed in order", () => {
  const client = new EngineClient();
  const { engine } = client;
  engine.raiseVersion(engineVersionMax);
  client.run("ETCD", "KEEP", "");
  const from = engine.revision + 1;
  client.run("MSET", "b", 1, "a", 1);
  client.run("SET", "a", 2);
  client.transaction(["DEL", "a"], ["SET", "a", 3], ["SET", "c", 1]);
  client.run("DEL", "nothing");
  client.run("DEL", "b");
  const changes = new ChangeReader(engine)
    .read(0, from, 100, () => true)
    .changes.map(({ revision, key }) => `${revision - from} ${key}`);
  assert.deepEqual(changes, ["0 b", "0 a", "1 a", "2 a", "2 c", "3 b"]);
});
