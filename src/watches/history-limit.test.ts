import assert from "node:assert/strict";
import { test } from "node:test";
import {
  argumentsOf as commandArguments,
  commandOf,
  EngineClient,
  newestClient,
} from "../../test/support/engine/harness.ts";
import { loadedCopy } from "../../test/support/engine/snapshot-chunks.ts";
import { limits } from "../base/limits.ts";
import { SnapshotImage } from "../engine/snapshot/image.ts";
import { stateHash } from "../engine/snapshot/state-hash.ts";
import { ChangeReader } from "../engine/state/history/change-reader.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import { argumentsOf, overdueChanges, RecentRevisions } from "./history-limit.ts";

function clientWithHistory(): EngineClient {
  const client = newestClient();
  client.run("ETCD", "KEEP", "");
  return client;
}

test("a limit on revisions compacts only those that are not recent", () => {
  const client = clientWithHistory();
  for (let i = 0; i < 1_200; i++) client.run("SET", "a", i);
  const overdue = (revisionsMax: number, recentAfter: number) =>
    overdueChanges(new ChangeReader(client.engine), { bytesMax: 1e9, msMax: 0, revisionsMax, recentAfter });
  const { revision } = client.engine;
  assert.deepEqual([overdue(0, revision), overdue(5_000, revision), overdue(10, 0)], [[], [], []]);
  client.run("KVORUM", "FORGET", ...argumentsOf(overdue(10, revision)[0]!));
  assert.equal(client.run("RANGE", "PREFIX", "a", "AT", revision - 10), '["a", "1189"]');
  assert.match(client.run("RANGE", "PREFIX", "a", "AT", revision - 12), /^-COMPACTED/);
});

test("edits of a large value do not push the changes of other keys out of the history", () => {
  const bytesMax = 1_000_000;
  const client = clientWithHistory();
  const { engine } = client;
  const reader = new ChangeReader(engine);
  client.run("MSET", "a", "old", "bitmap", Buffer.alloc(100_000));
  const { revision } = engine;
  client.run("SET", "a", "new");
  client.run("SETBIT", "bitmap", 0, 1);
  const [hash, image] = [stateHash(engine), new SnapshotImage(engine)];
  for (let bit = 1; bit < 30; bit++) {
    client.run("SETBIT", "bitmap", bit, 1);
    for (const compaction of overdueChanges(reader, { bytesMax, msMax: 0 }))
      client.run("KVORUM", "FORGET", ...argumentsOf(compaction));
    assert.ok(reader.bytes <= bytesMax);
  }
  assert.equal(stateHash(loadedCopy(engine, image)), hash);
  const copy = loadedCopy(engine);
  assert.equal(stateHash(copy), stateHash(engine));
  for (const each of [client, new EngineClient(copy)]) {
    assert.equal(each.run("RANGE", "PREFIX", "a", "AT", revision), '["a", "old"]');
    assert.match(each.run("RANGE", "PREFIX", "b", "AT", revision), /^-COMPACTED a value at revision/);
    const { changes } = new ChangeReader(each.engine).read(0, revision + 1, 100, () => true);
    const isOmitted = changes.map((change) => change.isValueOmitted && change.isPreviousOmitted);
    assert.deepEqual([isOmitted[0], isOmitted[1], isOmitted.at(-1)], [false, true, false]);
  }
  client.run("KVORUM", "FORGET", engine.revision - 1);
  assert.ok(reader.bytes > 100_000 && reader.bytes < 100_100, `the history has ${reader.bytes} bytes`);
});

test("writes to one database do not shorten the history of the etcd database or of a quiet one", () => {
  const bytesMax = 3_000_000;
  const client = clientWithHistory();
  const { engine } = client;
  const reader = new ChangeReader(engine);
  const write = (db: number, count: number): void => {
    for (let i = 0; i < count; i++) {
      client.db = db;
      client.run("ETCD", "KEEP", "");
      client.run("SET", `k${i % 7}`, Buffer.alloc(i % 10 === 0 ? 70_000 : 10_000, i));
      if (i % 20 === 0) client.run("DEL", "k0");
      for (const compaction of overdueChanges(reader, { bytesMax, msMax: 0 })) {
        client.db = compaction.db;
        client.run("KVORUM", "FORGET", ...argumentsOf(compaction));
      }
      assert.ok(reader.bytes <= bytesMax, `the history has ${reader.bytes} bytes`);
    }
  };
  write(0, 130);
  write(1, 10);
  const starts = [reader.firstKnown(0), reader.firstKnown(1)];
  assert.equal(starts[0], 1);
  write(2, 400);
  assert.deepEqual([reader.firstKnown(0), reader.firstKnown(1)], starts);
  write(0, 400);
  assert.ok(reader.firstKnown(0) > 1 && reader.bytesOf(0) > 0.6 * bytesMax);
  assert.equal(stateHash(loadedCopy(engine)), stateHash(engine));
});

test("a revision that exceeds the size limit is kept for a minute, unless maxmemory limits the history", () => {
  const bounds = { bytesMax: 1_000_000, msMax: 0 };
  for (const valueBytes of [10_000, 100_000]) {
    const client = newestClient();
    const keys = Array.from({ length: 2_000_000 / valueBytes }, (_, i) => `k${i}`);
    for (const key of keys) client.run("SET", key, Buffer.alloc(valueBytes));
    client.run("ETCD", "KEEP", "");
    client.run("DEL", ...keys);
    const reader = new ChangeReader(client.engine);
    const recent = new RecentRevisions();
    recent.sample(reader.revision, 0);
    recent.sample(reader.revision, 59_000);
    const isDiscarded = (countedBytesMax: number, isShortOfMemory = false): boolean =>
      overdueChanges(reader, { ...bounds, countedBytesMax, isShortOfMemory, recentAfter: recent.after }).some(
        ({ revision }) => revision === reader.revision,
      );
    assert.equal(isDiscarded(bounds.bytesMax), false);
    assert.equal(isDiscarded(bounds.bytesMax / 2), true);
    assert.equal(isDiscarded(bounds.bytesMax, true), true);
    recent.sample(reader.revision, 61_000);
    assert.equal(isDiscarded(bounds.bytesMax), true);
  }
});

test("one log entry copies a bounded amount to the history, and undone writes do not count toward it", () => {
  const { engine } = clientWithHistory();
  const setBit = (bit: number): void => {
    const words = ["SETBIT", "bitmap", bit, 1];
    engine.executor.execute(commandOf(words), commandArguments(words), 0, new ReplyWriter());
  };
  const failingEdit = (): void => {
    setBit(0);
    throw new Error("rolled back");
  };
  setBit(16_000_000);
  for (let i = 0; i < 5; i++) assert.throws(() => engine.atomically(failingEdit), /rolled back/);
  for (let bit = 1; bit < 50; bit++) setBit(bit);
  const share = engine.history.bytes / limits.historyEntryBytesMax;
  assert.ok(share > 1 && share < 1.1, `the history has ${share} of the limit`);
});
