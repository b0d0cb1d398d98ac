import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../test/support/chance.ts";
import { EngineClient } from "../../test/support/engine/harness.ts";
import { anyWrite } from "../../test/support/engine/random-writes.ts";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { limits } from "../base/limits.ts";
import { prefixEnd } from "../base/prefix-end.ts";
import { ChangeReader } from "../engine/state/history/change-reader.ts";
import { forEachKey } from "../engine/state/history/key-range.ts";
import { engineVersionMax } from "../engine/version.ts";
import type { ChangeBatch, KeyRange, Watch, WatchEnd, Watcher } from "./contract.ts";
import { WatchHub } from "./hub.ts";
import { isWithin } from "./range-index.ts";

/** A client that mirrors the keys of its range from watch events, and sometimes reads slowly. */
class Follower implements Watcher {
  readonly range: KeyRange;
  readonly keys: Map<string, string>;
  watch!: Watch;
  /** Number of batches that it accepts before applying backpressure. */
  patience = Number.POSITIVE_INFINITY;
  lastRevision = 0;
  end: WatchEnd | undefined;

  constructor(range: KeyRange, keys: ReadonlyMap<string, string>) {
    this.range = range;
    this.keys = new Map(keys);
  }

  begun(): void {}

  changed({ changes }: ChangeBatch): boolean {
    for (const { revision, key, state, previous } of changes) {
      const name = key.toString("latin1");
      assert.ok(isWithin(key, this.range), `${name} is not watched`);
      assert.ok(revision >= this.lastRevision, "changes come in order");
      this.lastRevision = revision;
      const before = previous === undefined ? undefined : shown(previous);
      assert.equal(this.keys.get(name), before, `${name} at ${revision}`);
      if (state === undefined) this.keys.delete(name);
      else this.keys.set(name, shown(state));
    }
    return --this.patience > 0;
  }

  ended(end: WatchEnd): void {
    this.end = end;
  }
}

function shown({ type, value, version }: { type: string; value: Buffer; version: number }): string {
  return `${type} ${value.length} ${version}`;
}

class Setting {
  readonly client = new EngineClient();
  readonly clock = new TurnClock();
  readonly hub: WatchHub;
  readonly availability = { hasData: true, cutOffMs: 0 };

  constructor() {
    this.client.engine.raiseVersion(engineVersionMax);
    this.hub = new WatchHub({
      reader: new ChangeReader(this.client.engine),
      clock: this.clock,
      enableHistory: (db) => {
        this.client.db = db;
        this.client.run("ETCD", "KEEP", "");
        this.client.db = 0;
        return "";
      },
      availability: this.availability,
    });
  }

  keysIn({ db, from, to }: KeyRange): Map<string, string> {
    const keys = new Map<string, string>();
    const { engine } = this.client;
    forEachKey(engine.keyspaces[db]!, { from, to }, false, (key, { kind, value, version }) => {
      const type = ["string", "list", "set", "hash", "zset"][kind]!;
      keys.set(key.copy().toString("latin1"), shown({ type, value: value.copy(), version }));
      return true;
    });
    return keys;
  }

  follow(range: KeyRange): Follower {
    const follower = new Follower(range, this.keysIn(range));
    follower.watch = this.hub.watch(range, this.client.engine.revision + 1, follower);
    return follower;
  }

  run(): void {
    this.clock.run(() => false);
  }
}

const ranges: readonly KeyRange[] = [
  { db: 0, from: Buffer.from("k1"), to: Buffer.from("k1\0") },
  { db: 0, from: Buffer.from("k1"), to: prefixEnd(Buffer.from("k1")) },
  { db: 0, from: Buffer.from("k"), to: prefixEnd(Buffer.from("k")) },
  { db: 0, from: Buffer.from("k3"), to: Buffer.from("k7") },
  { db: 0, from: Buffer.alloc(0), to: undefined },
  { db: 1, from: Buffer.alloc(0), to: undefined },
];

for (const seed of [1, 2, 3]) {
  test(`watches deliver every change exactly once and in order, seed ${seed}`, () => {
    const chance = new Chance(seed);
    const setting = new Setting();
    const { client } = setting;
    for (const db of [0, 1]) {
      client.db = db;
      client.run("ETCD", "KEEP", "");
    }
    let followers: Follower[] = [];
    let compared = 0;
    for (let i = 0; i < 1_500; i++) {
      client.db = chance.below(2);
      if (chance.percent(5)) {
        client.now += chance.below(50);
        client.engine.advance(client.now, 100);
      } else client.run(...anyWrite(chance));
      if (chance.percent(10)) followers.push(setting.follow(chance.pick(ranges)));
      if (chance.percent(5) && followers.length > 0) chance.pick(followers).patience = 1;
      if (chance.percent(30)) setting.run();
      if (!chance.percent(5)) continue;
      for (const follower of followers) {
        follower.patience = Number.POSITIVE_INFINITY;
        follower.watch.resume();
      }
      setting.run();
      while (client.engine.advance(client.now, 100) > 0);
      setting.hub.tick();
      setting.run();
      for (const follower of followers) {
        if (follower.end === undefined) {
          assert.deepEqual(sorted(follower.keys), sorted(setting.keysIn(follower.range)));
          assert.equal(follower.watch.upTo, client.engine.revision);
          compared++;
        } else assert.equal(follower.end.reason, "compacted");
      }
      followers = followers.filter(({ end }) => end === undefined && chance.percent(80));
    }
    assert.ok(compared > 100, String(compared));
  });
}

function sorted(keys: ReadonlyMap<string, string>): [string, string][] {
  return [...keys].sort(([a], [b]) => (a < b ? -1 : 1));
}

test("a watch starts the history, and a watch from an earlier revision ends as compacted", () => {
  const setting = new Setting();
  setting.client.run("SET", "k1", 1);
  setting.client.run("SET", "k1", 2);
  const now = setting.follow(ranges[2]!);
  const early = new Follower(ranges[2]!, new Map());
  setting.hub.watch(ranges[2]!, 1, early);
  setting.run();
  setting.hub.tick();
  setting.run();
  assert.deepEqual(early.end, { reason: "compacted", next: 1, oldest: setting.client.engine.revision });
  setting.client.run("DEL", "k1");
  setting.run();
  assert.equal(now.keys.size, 0);
  assert.equal(now.end, undefined);
});

test("a partitioned member ends its watches, and reports where to resume", () => {
  const setting = new Setting();
  const follower = setting.follow(ranges[2]!);
  setting.run();
  setting.hub.tick();
  setting.run();
  setting.availability.cutOffMs = 2_900;
  setting.hub.tick();
  assert.equal(follower.end, undefined);
  setting.availability.cutOffMs = 3_100;
  setting.hub.tick();
  assert.deepEqual(follower.end, { reason: "cut-off", next: setting.client.engine.revision + 1 });
  assert.equal(setting.hub.size, 0);
});

test("ten thousand watchers of a prefix share one read of each change", (t) => {
  const setting = new Setting();
  setting.client.run("ETCD", "KEEP", "");
  const delivered = new Map<ChangeBatch, number>();
  const changed = (batch: ChangeBatch): boolean => {
    delivered.set(batch, (delivered.get(batch) ?? 0) + 1);
    return true;
  };
  for (let i = 0; i < 10_000; i++) {
    const from = Buffer.from("flags/");
    setting.hub.watch({ db: 0, from, to: prefixEnd(from) }, 0, {
      begun() {},
      changed,
      ended: () => assert.fail(),
    });
  }
  setting.run();
  const { mock: readings } = t.mock.method(ChangeReader.prototype, "read");
  for (const key of ["flags/a", "other", "flags/b"]) {
    setting.client.run("SET", key, "on");
    setting.run();
  }
  const counts = [...delivered].map(([{ changes }, count]) => `${changes.map(({ key }) => key)} ${count}`);
  assert.deepEqual(counts, ["flags/a 10000", "flags/b 10000"]);
  assert.equal(readings.callCount(), 3);
});

test("many overlapping ranges get many changes over several event loop iterations, each change once", () => {
  const setting = new Setting();
  setting.client.run("ETCD", "KEEP", "");
  const [watches, keys] = [300, 2_000];
  const delivered = Array.from({ length: watches }, () => 0);
  for (const i of delivered.keys())
    setting.hub.watch({ db: 0, from: Buffer.from(`a${i}`), to: Buffer.from("z") }, 0, {
      begun() {},
      changed({ changes }) {
        delivered[i]! += changes.length;
        return true;
      },
      ended: () => assert.fail(),
    });
  setting.run();
  setting.client.run("MSET", ...Array.from({ length: keys }, (_, i) => [`k${i}`, "v"]).flat());
  let isWritten = false;
  setting.clock.run(() => {
    if (isWritten || !delivered.includes(keys) || !delivered.includes(0)) return false;
    setting.client.run("SET", "later", "v");
    isWritten = true;
    return true;
  });
  assert.deepEqual(new Set(delivered), new Set([keys + 1]));
});

test("overwriting a value that is too large for the history ends only watches that need it", () => {
  const setting = new Setting();
  const { client } = setting;
  client.run("ETCD", "KEEP", "");
  const rangeOf = (prefix: string): KeyRange => {
    const from = Buffer.from(prefix);
    return { db: 0, from, to: prefixEnd(from) };
  };
  const [other, all] = [setting.follow(rangeOf("k")), setting.follow(rangeOf(""))];
  setting.run();
  client.run("SET", "k1", "v");
  client.run("SETBIT", "bitmap", 8 * limits.historyValueBytesMax, 1);
  const next = client.engine.revision;
  for (const bit of [1, 2]) client.run("SETBIT", "bitmap", bit, 1);
  client.run("SET", "k2", "v");
  setting.run();
  assert.deepEqual([other.end, [...other.keys.keys()]], [undefined, ["k1", "k2"]]);
  assert.deepEqual(
    [all.end, [...all.keys.keys()]],
    [{ reason: "compacted", next, oldest: next + 1 }, ["k1"]],
  );
});

test("a watch ends at a revision whose sparse strings are too large to expand", (t) => {
  t.mock.getter(ChangeReader.prototype, "gapBytesMax", () => 20e6);
  const setting = new Setting();
  const { client } = setting;
  client.run("ETCD", "KEEP", "");
  const follower = setting.follow({ db: 0, from: Buffer.from("a"), to: Buffer.from("z") });
  for (const keys of ["abc", "defgh"]) {
    client.transaction(...[...keys].map((key) => ["SETBIT", key, 8 * 5e6, 1]));
    setting.run();
  }
  assert.deepEqual([follower.end?.reason, [...follower.keys.keys()]], ["compacted", [..."abc"]]);
});

test("watches that resume before a large revision read it once each", () => {
  const turnsFor = (count: number): number => {
    const { client, hub, clock } = new Setting();
    client.run("ETCD", "KEEP", "");
    const next = client.engine.revision + 1;
    client.run("EVAL", "for i = 1, 150000 do redis.call('set', 'k' .. i, 'v') end", 0);
    client.run("SET", "z", "v");
    const followers = Array.from({ length: count }, (_, i) => {
      const follower = new Follower({ db: 0, from: Buffer.from(`y${i}`), to: Buffer.from("zz") }, new Map());
      hub.watch(follower.range, next, follower);
      return follower;
    });
    clock.run(() => false);
    for (const { keys } of followers) assert.deepEqual([...keys.keys()], ["z"]);
    return clock.turns;
  };
  const [one, eight] = [turnsFor(1), turnsFor(8)];
  assert.ok(eight <= 16 * one, `${eight} iterations, and ${one} for one watch`);
});
