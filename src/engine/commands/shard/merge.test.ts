import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { EngineClient, newestClient, type Word } from "../../../../test/support/engine/harness.ts";
import { loadedCopy, startSnapshot } from "../../../../test/support/engine/snapshot-chunks.ts";
import { WaitingClients } from "../../../../test/support/engine/waiting-clients.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { limits } from "../../../base/limits.ts";
import { ShardExport } from "../../snapshot/merge/export.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { mergeOffline } from "./merge-offline.ts";

const locations = [0, 1].map((shard) => ({
  ...{ shard, first: shard * 8192, ticket: 0 },
  members: [{ id: `s${shard}`, isVoter: true, client: `s${shard}:1`, peer: `s${shard}:2` }],
}));

function step(client: EngineClient, ...words: Word[]): string {
  return client.run("KVORUM", "SHARD", ...words);
}

/** Two shards. The target has the keys with the hash tag {b}, and the source those with {a}. */
class Pair {
  target = newestClient();
  readonly source = newestClient();
  sentBytes = 0;
  #data!: ShardExport;
  #sequence = 0;

  /** The target's cluster time is `offsetMs` ahead. Both have the same wall time. */
  constructor(offsetMs = 0) {
    this.target.now += offsetMs;
    this.target.engine.setWallAhead(-offsetMs);
    for (const [shard, client] of [this.target, this.source].entries())
      step(client, "ASSIGN", shard, JSON.stringify(locations));
  }

  begin(): void {
    step(this.source, "EXPORT", 1, 0);
    assert.equal(step(this.target, "IMPORT", 1, 1, 8192, 16_383, ++this.#sequence), "1");
    while (step(this.target, "SWEEP") === "1");
    this.#data = new ShardExport(this.source.engine, this.target.now - this.source.now);
  }

  round(isLast = false, afterPart: () => void = () => {}): void {
    for (const batch of this.#data.round(isLast))
      for (let at = 0; at < batch.length; at += limits.mergePartBytes) {
        const bytes = batch.subarray(at, at + limits.mergePartBytes);
        const part = ["PART", 1, this.#sequence++, batch.length, at, bytes];
        assert.deepEqual([step(this.target, ...part), step(this.target, ...part)], ["1", "0"]);
        this.sentBytes += bytes.length;
        afterPart();
      }
  }

  freeze(): void {
    for (const name of ["MERGE-PREPARE", "MERGE-FREEZE"]) assert.equal(step(this.source, name, 1), "1");
    this.round(true);
    this.#data.close();
  }

  release(): void {
    assert.deepEqual(
      [step(this.source, "MERGE-RELEASE", 1), step(this.target, "MERGE-ADOPT", 1)],
      ["1", "1"],
    );
  }

  merge(): void {
    this.begin();
    this.freeze();
    this.release();
  }

  pass(ms: number): void {
    for (const client of [this.source, this.target]) {
      client.now += ms;
      client.engine.advance(client.now, 1_000_000);
    }
  }
}

/** Returns a random write to the source. Collections of all types grow to many leaves. */
function anyWrite(chance: Chance, wallMs: number): Word[] {
  const key = (type: string): string => `{a}${type}${chance.below(2)}`;
  const text = (): string => String(chance.below(600)).padEnd(60, "x");
  const many = (make: () => Word[]): Word[] => Array.from({ length: chance.pick([1, 2, 120]) }, make).flat();
  const type = chance.pick(["l", "s", "h", "z", "x", "v"]);
  const ttl = chance.pick([5, 50, 1_000_000]);
  const rare: Word[][] = [
    ["DEL", key(type)],
    ["RENAME", key(type), key(type)],
    ["COPY", key(type), key(type), "REPLACE"],
    ["PEXPIRE", key(type), ttl],
    ["PEXPIREAT", key(type), wallMs + ttl],
    ["SETRANGE", key("v"), 400_000, text()],
    ["HSET", key("h"), text(), Buffer.alloc(150_000, "v")],
    ["XTRIM", key("x"), "MAXLEN", 20],
  ];
  const frequent: (() => Word[])[] = [
    () => ["SET", `{a}v${chance.below(300)}`, text(), "PX", ttl],
    () => [chance.pick(["LPUSH", "RPUSH"]), key("l"), ...many(() => [text()])],
    () => ["BITFIELD", key("b"), "INCRBY", "u8", chance.below(1_000_000), 1],
    () => ["LPOP", key("l"), chance.below(30)],
    () => ["LSET", key("l"), chance.below(100), text()],
    () => [chance.pick(["SADD", "SADD", "SREM"]), key("s"), ...many(() => [text()])],
    () => ["HSET", key("h"), ...many(() => [text(), text()])],
    () => ["HSETEX", key(chance.pick(["h", "hsmall"])), "PX", ttl, "FIELDS", 1, text(), "v"],
    () => ["ZADD", key("z"), ...many(() => [chance.below(100), text()])],
    () => ["ZPOPMIN", key("z"), chance.below(30)],
    () => ["XADD", key("x"), "*", ...many(() => ["f", text()])],
    () => ["XADD", key("x"), "IDMP", type, chance.below(9), "*", "f", text()],
    () => ["XGROUP", "CREATE", key("x"), "g", 0, "MKSTREAM"],
    () => ["XREADGROUP", "GROUP", "g", type, "COUNT", 3, "CLAIM", ttl, "STREAMS", key("x"), ">"],
  ];
  return chance.percent(4) ? chance.pick(rare) : chance.pick(frequent)();
}

/** Returns everything that a client can read of the source's keys. */
function contentsOf(client: EngineClient): string[] {
  const keys = (client.reply("KEYS", "{a}*") as Buffer[]).map(String).sort();
  return keys.flatMap((key) => {
    const names = (...words: Word[]) => client.reply(...words) as Buffer[];
    const reads: Word[][] = [
      ["DUMP", key],
      ["PTTL", key],
      ["OBJECT", "ENCODING", key],
      ["MEMORY", "USAGE", key],
    ];
    if (key[3] === "z")
      reads.push(["ZMSCORE", key, ...names("ZRANGE", key, 0, -1)], ["ZSCAN", key, 0, "COUNT", 999]);
    if (key[3] === "h") {
      // HPTTL needs a field, and all fields may have just expired.
      const fields = [...names("HKEYS", key), "absent"];
      reads.push(["HLEN", key], ["HPTTL", key, "FIELDS", fields.length, ...fields]);
    }
    if (key[3] === "x") reads.push(["XINFO", "STREAM", key, "FULL", "COUNT", 0]);
    return reads.map((words) => `${words[0]} ${key} ${client.run(...words)}`);
  });
}

test("a merge under writes, expiry, snapshots and restarts preserves all values, TTLs and revisions", () => {
  for (let seed = 1; seed <= testSize(2, 100); seed++) {
    const chance = new Chance(seed);
    const pair = new Pair([0, 3_600_000, -77_000][seed % 3]);
    const { source } = pair;
    const write = (count: number): void => {
      for (let i = 0; i < count; i++) source.reply(...anyWrite(chance, source.now));
      pair.pass(chance.below(20));
    };
    let snapshot: ((records: number) => boolean) | undefined;
    let restarts = 0;
    write(400);
    pair.begin();
    for (let round = 0; round < testSize(6, 25); round++) {
      write(20);
      pair.round(false, () => {
        write(3);
        snapshot ??= startSnapshot(pair.target.engine, () => {});
        if (snapshot(150)) return;
        snapshot = undefined;
        const { engine, now } = pair.target;
        const restarted = Object.assign(new EngineClient(loadedCopy(engine)), { now });
        assert.equal(restarted.engine.earliestDeadline, engine.earliestDeadline);
        pair.target = restarted;
        restarts++;
      });
    }
    assert.ok(restarts > 0, `seed ${seed}`);
    assert.deepEqual([pair.target.run("DBSIZE"), pair.target.reply("KEYS", "*")], ["0", []]);
    const unmerged = Object.assign(new EngineClient(loadedCopy(source.engine)), { now: source.now });
    pair.freeze();
    pair.release();
    const { target } = pair;
    while (snapshot?.(1_000));
    for (const key of unmerged.reply("KEYS", "*") as Buffer[])
      assert.equal(target.engine.revisionOf(0, key), unmerged.engine.revisionOf(0, key));
    assert.ok(target.engine.revision > unmerged.engine.revision);
    // Further writes use the indexes that reads do not show.
    for (let i = 0; i < 100; i++) {
      const words = anyWrite(chance, unmerged.now++);
      target.now++;
      assert.equal(target.run(...words), unmerged.run(...words), `seed ${seed}: ${words[0]}`);
    }
    const [actual, expected] = [contentsOf(target), contentsOf(unmerged)];
    assert.equal(expected.find((line, at) => line !== actual[at])?.slice(0, 40), undefined, `seed ${seed}`);
    assert.equal(actual.length, expected.length);
  }
});

test("only the changed parts of a large collection are sent again", () => {
  const pair = new Pair();
  pair.source.run("RPUSH", "a", ...Array.from({ length: 20_000 }, (_, i) => `element ${i}`));
  pair.begin();
  pair.round();
  pair.sentBytes = 0;
  pair.source.run("LMOVE", "a", "a", "LEFT", "RIGHT");
  pair.freeze();
  pair.release();
  assert.ok(pair.sentBytes < 4_000, `${pair.sentBytes} bytes`);
  assert.equal(String(pair.target.reply("LINDEX", "a", 19_999)), "element 0");
});

test("a merged key keeps its idle time or its frequency, if both shards track the same", () => {
  const [idle, frequency] = [["allkeys-lru", "IDLETIME"] as const, ["allkeys-lfu", "FREQ"] as const];
  for (const [[from], [to, query], expected] of [
    [idle, idle, "20 70000 0"],
    [frequency, frequency, "200 7 0"],
    [idle, frequency, "5 5 5"],
    [frequency, idle, "0 0 0"],
    [["noeviction"], idle, "0 0 0"],
  ] as const) {
    const pair = new Pair(3_600_000);
    const { source, target } = pair;
    source.engine.eviction.setPolicy(from);
    target.engine.eviction.setPolicy(to);
    source.run("SET", "{a}small", "v");
    source.run("RPUSH", "{a}large", "v".repeat(20_000));
    const [option, values] = from === frequency[0] ? ["FREQ", [200, 7, 0]] : ["IDLETIME", [20, 70_000, 0]];
    const keys = ["{a}small", "{a}large", "{a}new"];
    const dumps = keys.map((_, i) => source.reply("DUMP", keys[i % 2]!) as Buffer);
    for (const [i, key] of keys.entries())
      source.run("RESTORE", key, 0, dumps[i]!, "REPLACE", option, values[i]!);
    pair.merge();
    assert.equal(keys.map((key) => target.run("OBJECT", query, key)).join(" "), expected, `${from} to ${to}`);
  }
});

test("the keys of each part are spread over the target's index, where they would otherwise collide", () => {
  const pair = new Pair();
  pair.source.run("MSET", ...Array.from({ length: 10_000 }, (_, i) => [`{a}${i}`, i]).flat());
  pair.begin();
  pair.round(false, () => {
    const keyspace = pair.target.engine.keyspaces[0]!;
    let inUpperHalf = 0;
    keyspace.walk(2 ** 30, Number.POSITIVE_INFINITY, () => inUpperHalf++);
    assert.ok(Math.abs(inUpperHalf / keyspace.records - 0.5) < 0.1);
  });
  assert.equal(pair.target.engine.keyspaces[0]!.records, 10_000);
});

test("the target reports no event for the import, and the expiry of keys and fields once it owns them", () => {
  const pair = new Pair(5_000);
  const events: string[] = [];
  pair.target.engine.changes.listen((changes) =>
    events.push(...changes.map(({ key, event }) => `${event} ${key}`)),
  );
  pair.source.run("SET", "a", 1, "PX", 10);
  pair.source.run("HSETEX", "{a}h", "PX", 20, "FIELDS", 1, "f", "v");
  pair.begin();
  pair.round();
  pair.source.run("HSET", "{a}h", "g", "v");
  pair.freeze();
  pair.pass(100);
  pair.release();
  assert.equal(events.join(), "");
  pair.pass(0);
  assert.deepEqual(events, ["expired a", "hexpired {a}h"]);
});

test("the target reports all keys that expire during the freeze, also more than it can defer", () => {
  using _ = lowerLimits({ mergeDeferredKeysMax: testSize(256, limits.mergeDeferredKeysMax) });
  const pair = new Pair();
  const count = limits.mergeDeferredKeysMax + 100;
  for (let i = 0; i < count; i++) pair.source.run("SET", `{a}${i}`, 1, "PX", 10);
  pair.target.run("SET", "b", 1, "PX", 20);
  pair.begin();
  pair.freeze();
  pair.pass(100);
  const { engine, now } = pair.target;
  pair.target = Object.assign(new EngineClient(loadedCopy(engine)), { now });
  const events: string[] = [];
  pair.target.engine.changes.listen((changes) => {
    for (const { key, event } of changes) events.push(`${event} ${key}`);
  });
  assert.deepEqual([engine.isDue(now), pair.target.engine.isDue(now)], [false, false]);
  assert.ok(engine.isDue(now + 1), "a later read waits for a log entry, because a key may have expired");
  assert.equal(pair.target.run("EXISTS", "b"), "0");
  pair.release();
  pair.pass(0);
  assert.deepEqual([events.length, new Set(events).size], [count + 1, count + 1]);
});

test("only the shard that serves a key evicts it, and reports that once", () => {
  const pair = new Pair();
  const { source, target } = pair;
  const events: string[] = [];
  source.run("SET", "a", 1);
  for (const { engine } of [source, target])
    engine.changes.listen((changes) => events.push(...changes.map(({ event }) => event)));
  const evict = (shard: EngineClient): string => shard.run("KVORUM", "EVICT", "ALLKEYS", "a");
  pair.begin();
  pair.freeze();
  assert.deepEqual([evict(source), evict(target)], ["0", "0"]);
  pair.release();
  assert.equal(evict(target), "1");
  assert.equal(events.filter((event) => event === "evicted").length, 1);
});

test("the first of MERGE-RELEASE and CANCEL decides, and a stale map cannot take the slots back", () => {
  const [merged, canceled] = [new Pair(), new Pair()] as const;
  for (const pair of [merged, canceled]) {
    pair.source.run("SET", "a", 1);
    pair.begin();
    assert.equal(step(pair.target, "MERGE-ADOPT", 1), "0");
    pair.freeze();
    for (const shard of [pair.source, pair.target]) {
      for (const words of [["GET", "a"], ["FLUSHALL"]]) assert.match(shard.run(...words), /^-TRYAGAIN/);
      assert.match(step(shard, "PREPARE", 2, 2, 1), /^-BUSY/);
    }
  }
  assert.deepEqual(
    [step(canceled.source, "CANCEL", 1), step(canceled.source, "MERGE-RELEASE", 1)],
    ["1", "0"],
  );
  step(canceled.target, "DISCARD", 1);
  step(canceled.target, "SWEEP");
  assert.deepEqual(
    [canceled.source.run("INCR", "a"), canceled.target.engine.keyspaces[0]!.records],
    ["2", 0],
  );

  const { source, target } = merged;
  merged.release();
  assert.deepEqual([step(source, "CANCEL", 1), source.run("GET", "a")], ["0", "-MOVED 15495 s0:1"]);
  assert.equal(step(target, "LOCATE", JSON.stringify(locations[1])), "0");
  assert.match(step(target, "PREPARE", 2, 1, 100), /not available/);
  assert.deepEqual([target.engine.shard.isActive, target.run("INCR", "a")], [false, "2"]);
});

test("a flush or a damaged batch invalidates the import, and a new copy replaces it", () => {
  for (const words of [["FLUSHALL"], ["KVORUM", "SHARD", "PART", 1, 2, 3, 0, "bad"]]) {
    const pair = new Pair();
    pair.source.run("MSET", "a", 1, "{a}deleted", 1);
    pair.begin();
    pair.round();
    pair.target.run(...words);
    assert.equal(pair.target.engine.shard.ownership.importing?.status, "invalid");
    pair.source.run("DEL", "{a}deleted");
    pair.merge();
    assert.equal(String(pair.target.reply("KEYS", "*")), "a");
  }
});

test("no numbered write is applied again after a merge, even if its session has ended in one shard", () => {
  const pair = new Pair();
  const { source, target } = pair;
  const increment = (shard: EngineClient, id: string, sequence: number, key: string): string =>
    shard.run("SESSION", "ID", id, sequence, 1, "INCR", `{${key}}${id}`);
  const [inBoth, inTarget, inSource] = [0, 1, 2].map(() => {
    const id = target.run("SESSION", "OPEN", 60_000);
    step(source, "GUEST", id, 60_000, "");
    assert.deepEqual([increment(source, id, 1, "a"), increment(target, id, 2, "b")], ["1", "1"]);
    return id;
  }) as [string, string, string];
  const unshared = [source, target].map((shard) => shard.run("SESSION", "OPEN", 60_000));
  source.run("SESSION", "CLOSE", inTarget);
  target.run("SESSION", "CLOSE", inSource);
  pair.merge();
  const merged = new EngineClient(loadedCopy(target.engine));
  assert.deepEqual([increment(merged, inBoth, 1, "a"), increment(merged, inBoth, 2, "b")], ["1", "1"]);
  assert.deepEqual([increment(merged, inTarget, 3, "b"), increment(merged, inSource, 3, "a")], ["2", "2"]);
  assert.match(increment(merged, inTarget, 1, "a"), /^-NOSESSION/);
  assert.match(increment(merged, inSource, 2, "b"), /^-NOSESSION/);
  for (const id of unshared)
    assert.deepEqual([increment(merged, id, 1, "a"), increment(merged, id, 2, "b")], ["1", "1"]);
  assert.match(source.run("SESSION", "OPEN", 60_000), /^-TRYAGAIN/);
});

test("an offline merge copies long values and cached scripts", () => {
  const { source, target } = new Pair(1_000);
  const value = new Chance(1).bytes(1_000).toString("hex").repeat(1_500);
  source.run("SET", "a", value, "PX", 500);
  const digest = source.reply("SCRIPT", "LOAD", "return 7") as Buffer;
  mergeOffline(target.engine, source.engine);
  assert.ok(String(target.reply("GET", "a")) === value);
  assert.deepEqual([target.run("PTTL", "a"), target.run("EVALSHA", digest, 0)], ["500", "7"]);
  assert.equal(stateHash(loadedCopy(target.engine)), stateHash(target.engine));
});

for (const mode of ["online", "offline"])
  test(`an ${mode} merge returns the elements of held replies to their keys`, () => {
    const pair = new Pair();
    const { source, target } = pair;
    const run = (client: EngineClient, line: string): string => client.run(...line.split(" "));
    const readGroup = "XREADGROUP GROUP g c BLOCK 0 STREAMS {a}s >";
    source.engine.waiters.presence.beginEntry(1);
    run(source, "XGROUP CREATE {a}s g 0 MKSTREAM");
    const clients = new WaitingClients(source.engine);
    for (const line of ["BLPOP a 0", "BLMOVE a {a}to LEFT LEFT 0", readGroup])
      clients.call(line, line.split(" "));
    for (const line of ["RPUSH a x y z", "XADD {a}s 1 f v", "XADD {a}s 2 f v", readGroup]) run(source, line);
    assert.equal(run(source, "LLEN a"), "1");
    if (mode === "offline") mergeOffline(target.engine, loadedCopy(source.engine));
    else {
      pair.begin();
      pair.round();
      pair.freeze();
      pair.release();
    }
    assert.deepEqual(
      ["LRANGE a 0 -1", "LLEN {a}to", readGroup].map((line) => run(target, line)),
      ['["x", "y", "z"]', "0", '[["{a}s", [["1-0", ["f", "v"]]]]]'],
    );
  });

for (const owner of ["target", "source"] as const)
  test(`keys and fields that expire between the freeze and their copy are reported by the ${owner} if it gets the slots`, () => {
    const pair = new Pair(5_000);
    const events: string[] = [];
    pair.begin();
    pair.round();
    pair.source.run("SET", "{a}", "v", "PX", 5);
    pair.source.run("HSET", "{a}kept", "g", "v");
    pair.source.run("HSETEX", "{a}kept", "PX", 6, "FIELDS", 1, "f", "v");
    pair.source.run("HSETEX", "{a}emptied", "PX", 7, "FIELDS", 1, "f", "v");
    pair[owner].engine.changes.listen((changes) =>
      events.push(...changes.map(({ key, event }) => `${key} ${event}`)),
    );
    for (const name of ["MERGE-PREPARE", "MERGE-FREEZE"]) step(pair.source, name, 1);
    pair.pass(10);
    assert.equal(pair.source.engine.isDue(pair.source.now), false);
    pair.round(true);
    if (owner === "target") pair.release();
    else step(pair.source, "CANCEL", 1);
    assert.equal(pair[owner].run("EXISTS", "{a}"), "0");
    pair.pass(1);
    assert.deepEqual(events, ["{a} expired", "{a}kept hexpired", "{a}emptied hexpired", "{a}emptied del"]);
  });

test("after a canceled merge, the source's sessions can become guests, unless they have written to the target", () => {
  const pair = new Pair();
  const { source, target } = pair;
  const [used, unused] = [0, 1].map(() => source.run("SESSION", "OPEN", 100)) as [string, string];
  pair.begin();
  pair.freeze();
  assert.equal(target.run("SESSION", "ID", used, 1, 1, "INCR", "b"), "1");
  target.run("SESSION", "CLOSE", used);
  step(target, "DISCARD", 1);
  pair.target = new EngineClient(loadedCopy(target.engine));
  pair.pass(200);
  assert.equal(pair.target.engine.sessions.size, 0);
  assert.deepEqual(
    [used, unused].map((id) => step(pair.target, "GUEST", id, 100, "")),
    ["0", "1"],
  );
});

test("a guest of the source cannot return to the target, at whichever step of the merge it ends", () => {
  const id = 2;
  for (const endsAfter of [0, 1, 2, 3]) {
    const pair = new Pair();
    const steps = [() => pair.begin(), () => pair.round(), () => pair.freeze(), () => pair.release()];
    assert.equal(step(pair.source, "GUEST", id, 60_000, ""), "1");
    for (const [at, next] of steps.entries()) {
      next();
      if (at === endsAfter) (at === 0 ? pair.source : pair.target).run("SESSION", "CLOSE", id);
      if (at >= Math.max(2, endsAfter)) assert.equal(step(pair.target, "GUEST", id, 60_000, ""), "0");
    }
  }
});

test("a restored target frees the partial batch of its merge", () => {
  const pair = new Pair();
  pair.begin();
  step(pair.target, "PART", 1, 1, 1_000_000, 0, "the first part");
  const restored = new EngineClient(loadedCopy(pair.target.engine));
  const { shard, longArguments } = restored.engine;
  // A restore changes only this row.
  shard.update({ importing: undefined, sweepAt: 0 });
  assert.equal(longArguments.residentBytes, 1_000_000);
  step(restored, "SWEEP");
  assert.equal(longArguments.residentBytes, 0);
});
