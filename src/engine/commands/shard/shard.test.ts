import assert from "node:assert/strict";
import { test } from "node:test";
import {
  argumentsOf,
  decode,
  EngineClient,
  newestClient,
  show,
  type Word,
} from "../../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { WaitingClients } from "../../../../test/support/engine/waiting-clients.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import { keySlot } from "../../../protocol/key-slot.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { applyTransaction } from "../../executor/apply-transaction.ts";
import { crossSlot, streamsMoving } from "../../executor/slot-check.ts";
import { encodeTransaction } from "../../executor/transaction.ts";
import { stateHash } from "../../snapshot/state-hash.ts";

/** Keys in the slots 3300 and 15495, which a split at 8192 keeps and moves. */
const [kept, moved] = ["b", "a"];
const movedError = "-MOVED 15495 child:1";

function step(client: EngineClient, ...words: Word[]): string {
  return client.run("KVORUM", "SHARD", ...words);
}

function freeze(parent: EngineClient, ticket = 1): void {
  const locationOf = (shard: number, first: number, host: string) => {
    const members = [{ id: host, isVoter: true, client: `${host}:1`, peer: `${host}:2` }];
    return { shard, first, ticket: shard && ticket, members };
  };
  const plan = {
    founders: [{ id: "child", about: "" }],
    parent: locationOf(0, 0, "parent"),
    child: locationOf(1, 8192, "child"),
  };
  assert.equal(step(parent, "PREPARE", ticket, 1, 8192), "1");
  assert.equal(step(parent, "FREEZE", ticket, JSON.stringify(plan)), "1");
}

function forkOf(parent: EngineClient): EngineClient {
  const child = new EngineClient(loadedCopy(parent.engine));
  assert.equal(step(child, "FORK", 1), "1");
  return child;
}

/** Splits `parent`, and returns the new shard. Both still have each other's keys. */
function split(parent: EngineClient): EngineClient {
  freeze(parent);
  const child = forkOf(parent);
  assert.equal(step(parent, "RELEASE", 1), "1");
  assert.equal(step(child, "ADOPT", 1), "1");
  return child;
}

function exec(client: EngineClient, watched: readonly string[], ...commands: Word[][]): string {
  const queued = commands
    .map(argumentsOf)
    .map(({ bytes, from, to }) => ({ db: 0, bytes: bytes.subarray(from, to) }));
  const watches = watched.map((key) => ({ db: 0, key: Buffer.from(key), revision: 0 }));
  const out = new ReplyWriter();
  applyTransaction(client.engine.executor, encodeTransaction(watches, queued), out, () => {});
  return decode(out).map(show).join();
}

test("a moved slot is served by the parent, then by neither shard, then by the new one", () => {
  const parent = newestClient();
  parent.run("MSET", kept, 1, moved, 1);
  freeze(parent);
  const child = forkOf(parent);
  for (const shard of [parent, child])
    for (const name of ["GET", "INCR"]) assert.match(shard.run(name, moved), /^-TRYAGAIN/);
  assert.equal(parent.run("INCR", kept), "2");
  step(parent, "RELEASE", 1);
  assert.equal(parent.run("GET", moved), movedError);
  assert.match(child.run("GET", moved), /^-TRYAGAIN/);
  step(child, "ADOPT", 1);
  assert.equal(child.run("INCR", moved), "2");
  assert.equal(child.run("GET", kept), "-MOVED 3300 parent:1");
});

test("the first of RELEASE and CANCEL decides a split, and a ticket is accepted once", () => {
  const canceled = newestClient();
  freeze(canceled);
  assert.deepEqual(
    ["CANCEL", "RELEASE", "CANCEL"].map((name) => step(canceled, name, 1)),
    ["1", "0", "1"],
  );
  assert.equal(canceled.engine.shard.isActive, false);
  assert.equal(canceled.run("MSET", kept, 1, moved, 1), "OK");
  assert.equal(step(canceled, "PREPARE", 1, 1, 8192), "0");
  assert.deepEqual([step(canceled, "CANCEL", 2), step(canceled, "PREPARE", 2, 1, 8192)], ["1", "0"]);

  const released = newestClient();
  const child = split(released);
  assert.deepEqual(
    ["CANCEL", "RELEASE"].map((name) => step(released, name, 1)),
    ["0", "1"],
  );
  assert.match(step(child, "RELEASE", 1), /only the parent/);
});

test("a parent that was recovered from before the release gives up the slots of a serving child", () => {
  const parent = newestClient();
  parent.run("SET", moved, "old");
  const recovered = new EngineClient(loadedCopy(parent.engine));
  const location = split(parent).engine.shard.locations[1];
  assert.equal(step(recovered, "LOCATE", JSON.stringify(location)), "1");
  assert.deepEqual([recovered.run("GET", moved), recovered.run("DBSIZE")], [movedError, "0"]);
});

test("commands and transactions that span shards change nothing", () => {
  const parent = newestClient();
  split(parent);
  const { revision } = parent.engine;
  const spanning: Word[][] = [
    ["MSET", kept, 1, moved, 1],
    ["RENAME", kept, moved],
    ["ZUNIONSTORE", kept, 1, moved],
    ["SORT", kept, "BY", "weight:*"],
    ["GEORADIUS", kept, 0, 0, 1, "m", "STORE", kept, "STORE", moved],
    ["EVAL", "return 1", 2, kept, moved],
  ];
  for (const words of spanning) assert.match(parent.run(...words), /^-CROSSSLOT/, words.join(" "));
  assert.match(exec(parent, [], ["SET", kept, 1], ["SET", moved, 1]), /^-CROSSSLOT/);
  assert.match(exec(parent, [moved], ["SET", kept, 1]), /^-CROSSSLOT/);
  assert.equal(exec(parent, [], ["PING"], ["SET", moved, 1]), movedError);
  assert.equal(parent.engine.revision, revision);
  assert.equal(parent.run("SORT", kept, "BY", `{${kept}}:*`), "[]");
  assert.equal(parent.run("MSET", kept, 1, "f", 1), "OK", "different slots of one shard");
});

test("a script cannot reach another shard's keys without declaring them", () => {
  const parent = newestClient();
  parent.run("SET", moved, "old");
  split(parent);
  assert.match(
    parent.run("EVAL", "return redis.call('GET', ARGV[1])", 0, moved),
    /^-ERR Script attempted to access a non local key/,
  );
});

test("a script may list keys only by a pattern that is confined to its shard", () => {
  const parent = newestClient();
  split(parent);
  const run = (...words: Word[]): string =>
    parent.run("EVAL", "return redis.call(unpack(ARGV))", 0, ...words);
  for (const pattern of [kept, `{${kept}}*`, `x{${kept}}:[ab]?`]) {
    assert.equal(run("KEYS", pattern), "[]");
    assert.doesNotMatch(run("SCAN", 0, "COUNT", 5, "MATCH", pattern), /^-/);
  }
  for (const pattern of [moved, `{${moved}}*`, `*{${kept}}`, `?{${kept}}`, `[{${kept}}]`, `{}{${kept}}*`]) {
    assert.match(run("KEYS", pattern), /^-ERR KEYS needs all shards/, pattern);
    assert.match(run("SCAN", 0, "MATCH", kept, "MATCH", pattern), /^-ERR SCAN needs all shards/, pattern);
  }
});

test("a script in a log entry of release 0.2.0 still flushes one shard", () => {
  const parent = new EngineClient();
  parent.engine.raiseVersion(8);
  parent.run("SET", kept, 1);
  const child = split(parent);
  assert.equal(parent.run("EVAL", "return redis.call('FLUSHALL')", 0), "OK");
  assert.equal(parent.run("EXISTS", kept), "0");
  assert.equal(child.run("EVAL", "return redis.call('SWAPDB', 1, 2)", 0), "OK");
});

test("after a split by release 0.2.0, only the log entries of 0.3.0 refuse a script on all keys", () => {
  const parent = new EngineClient();
  parent.engine.raiseVersion(8);
  split(parent);
  const flush = (): string => parent.run("EVAL", "return redis.call('FLUSHALL')", 0);
  parent.engine.raiseVersion(9);
  assert.match(flush(), /needs all shards/);
  parent.engine.raiseVersion(10);
  assert.equal(flush(), "OK");
});

test("changes of a whole shard wait while slots are frozen, since the copy would undo them", () => {
  const parent = newestClient();
  freeze(parent);
  for (const words of [["FLUSHALL"], ["FLUSHDB"], ["FUNCTION", "FLUSH"]])
    assert.match(parent.run(...words), /^-TRYAGAIN/);
});

test("moved keys are invisible until they are deleted, without events", () => {
  const parent = newestClient();
  // More than the 4,096 keys that the estimate samples.
  const keys = Array.from({ length: testSize(5_000, 9_000) }, (_, i) => `key:${i}`);
  parent.run("MSET", ...keys.flatMap((key) => [key, 1]));
  const child = split(parent);
  for (const [shard, owns] of [
    [parent, (slot: number) => slot < 8192],
    [child, (slot: number) => slot >= 8192],
  ] as const) {
    const own = keys.filter((key) => owns(keySlot(Buffer.from(key)))).sort();
    const foreign = keys.find((key) => !own.includes(key))!;
    let events = 0;
    shard.engine.changes.listen((changes) => {
      events += changes.length;
    });
    const copy = new EngineClient(loadedCopy(shard.engine));
    do {
      assert.equal(shard.run("DBSIZE"), String(own.length));
      const estimate = shard.engine.keyspaces[0]!.records - shard.engine.shard.foreignSize().keys;
      assert.ok(Math.abs(estimate - own.length) < own.length / 20, `estimated ${estimate} keys`);
      assert.deepEqual((shard.reply("KEYS", "*") as Buffer[]).map(String).sort(), own);
      assert.equal(shard.run("KEYS", foreign), "[]");
      assert.equal(shard.run("CLUSTER", "COUNTKEYSINSLOT", keySlot(Buffer.from(foreign))), "0");
      for (let i = 0; i < 20; i++) assert.ok(own.includes(String(shard.reply("RANDOMKEY"))));
      step(copy, "SWEEP");
    } while (step(shard, "SWEEP") === "1");
    assert.equal(shard.engine.keyspaces[0]!.records, own.length);
    assert.equal(stateHash(copy.engine), stateHash(shard.engine));
    assert.equal(events, 0);
  }
});

test("a sliced read whose keys are swept fails instead of seeing them as missing", () => {
  const parent = newestClient();
  using _ = lowerLimits({ elementsAtOnce: 100, elementsPerSlice: 40 });
  const members = Array.from({ length: 2_000 }, (_, i) => `member:${i}`);
  for (const key of ["{a}1", "{a}2"]) parent.run("SADD", key, ...members);
  const args = argumentsOf(["SINTER", "{a}1", "{a}2"]);
  const out = new ReplyWriter();
  const slice = parent.engine.executor.execute(commandOf(args), args, 0, out)!;
  split(parent);
  step(parent, "SWEEP");
  while (!slice());
  assert.deepEqual(decode(out).map(show), [movedError]);
});

test("COUNTKEYSINSLOT and GETKEYSINSLOT find the keys of a hash tag", () => {
  const client = newestClient();
  client.run("MSET", "{a}1", 1, "{a}2", 1, "{a}3", 1, kept, 1);
  assert.equal(client.run("CLUSTER", "COUNTKEYSINSLOT", 15495), "3");
  assert.deepEqual(
    [0, 2, 9].map((count) => (client.reply("CLUSTER", "GETKEYSINSLOT", 15495, count) as Buffer[]).length),
    [0, 2, 3],
  );
  assert.equal(client.run("CLUSTER", "COUNTKEYSINSLOT", 16384), "-ERR Invalid slot");
  assert.equal(client.run("CLUSTER", "GETKEYSINSLOT", 0, -1), "-ERR Invalid slot or number of keys");
});

test("a numbered write is applied once across a split, and a rejection does not use up its number", () => {
  const parent = newestClient();
  const id = parent.run("SESSION", "OPEN", 60_000);
  const write = (shard: EngineClient, sequence: number) =>
    shard.run("SESSION", "ID", id, sequence, 1, "INCR", moved);
  assert.equal(write(parent, 1), "1");
  const child = split(parent);
  assert.equal(write(parent, 2), movedError);
  assert.deepEqual([write(child, 1), write(child, 2), write(child, 2)], ["1", "2", "2"]);
});

test("a numbered write that spans shards after a split is answered from its session", () => {
  const parent = newestClient();
  const id = parent.run("SESSION", "OPEN", 1000);
  const write = (sequence: number) => parent.run("SESSION", "ID", id, sequence, 1, "MSET", kept, 1, moved, 1);
  write(1);
  split(parent);
  assert.equal(write(1), "OK");
  assert.match(write(2), /^-CROSSSLOT/);
  parent.now += 1000;
  assert.match(write(1), /^-NOSESSION/);
});

test("a new shard opens no session until it has its slots", () => {
  const parent = newestClient();
  freeze(parent);
  assert.match(forkOf(parent).run("KVORUM", "SESSION", 1000, "user"), /^-TRYAGAIN/);
});

test("shards never issue the same session ID", () => {
  const parent = newestClient();
  const before = parent.run("SESSION", "OPEN", 1000);
  const shards = [parent, split(parent)];
  const ids = shards.flatMap((shard) => [
    shard.run("SESSION", "OPEN", 1000),
    String(shard.engine.openSession(1000)),
  ]);
  assert.equal(new Set([before, ...ids]).size, 5);
  assert.deepEqual(
    [before, ...ids].map((id) => parent.engine.shard.shardOfSession(Number(id))),
    [undefined, 0, 0, 1, 1],
  );
});

test("a guest session that has ended cannot be opened again, even after a restart", () => {
  const parent = newestClient();
  const closed = parent.run("SESSION", "OPEN", 1000);
  parent.run("SESSION", "CLOSE", closed);
  const child = split(parent);
  const [id, later] = [0, 1].map(() => parent.run("SESSION", "OPEN", 1000));
  assert.deepEqual(
    [closed, id!].map((one) => step(child, "GUEST", one, 1000, "")),
    ["0", "1"],
  );
  assert.equal(child.run("SESSION", "ID", id!, 1, 1, "INCR", moved), "1");
  assert.equal(stateHash(loadedCopy(child.engine)), stateHash(child.engine));
  child.now += 1000;
  assert.equal(step(child, "GUEST", id!, 1000, ""), "0", "expired but not removed");
  child.engine.advance(child.now, 10);
  const restarted = new EngineClient(loadedCopy(child.engine));
  assert.deepEqual(
    [id!, later!].map((one) => step(restarted, "GUEST", one, 1000, "")),
    ["0", "1"],
  );
});

test("FREEZE ends only the commands that are blocked on moved keys", () => {
  const parent = newestClient();
  const clients = new WaitingClients(parent.engine);
  clients.call("stays", ["BLPOP", kept, 0]);
  clients.call("moves", ["BLPOP", moved, 0]);
  freeze(parent);
  assert.equal(clients.replies.get("stays"), "waits");
  assert.match(clients.replies.get("moves")!, /^-TRYAGAIN/);
});

test("the refusal of an XREAD that blocks again has its IDs, also if one of them is +", () => {
  const parent = newestClient();
  freeze(parent);
  for (const ids of ["5-0 6-1", "5-0 +"]) {
    parent.replies(...`KVORUM WAIT n1 0 XREAD BLOCK 0 STREAMS {a}s {a}t ${ids}`.split(" "));
    assert.deepEqual(parent.engine.waiters.call.takeOutcome(), {
      name: "refused",
      error: streamsMoving + ids,
    });
  }
});

test("the refusal of a blocking command has IDs only for an XREAD of one shard whose IDs are complete", () => {
  const parent = newestClient();
  split(parent);
  const longest = `${2n ** 64n - 1n}-${2n ** 64n - 1n}`;
  for (const [line, error] of [
    [`XREAD COUNT 1 BLOCK 0 STREAMS a ${longest}`, streamsMoving + longest],
    [`XREAD BLOCK 0 STREAMS a 0${longest}`, movedError.slice(1)],
    ["XREAD BLOCK 0 STREAMS a a 1-1 $", movedError.slice(1)],
    ["XREAD BLOCK 0 STREAMS a 1", movedError.slice(1)],
    ["XREADGROUP GROUP g c BLOCK 0 STREAMS a 1-1", movedError.slice(1)],
    ["XREAD BLOCK 0 STREAMS a b 1-1 1-1", crossSlot],
  ]) {
    assert.deepEqual(parent.replies(...`KVORUM WAIT n1 0 ${line}`.split(" ")), []);
    assert.deepEqual(parent.engine.waiters.call.takeOutcome(), { name: "refused", error }, line);
  }
});

test("FREEZE undoes a held pop whose key was renamed into the moved slots of database 0", () => {
  /** A key in the first slot that moves. */
  const border = Array.from({ length: 20_000 }, (_, i) => `k${i}`).find(
    (key) => keySlot(Buffer.from(key), 0, key.length) === 8192,
  )!;
  for (const [lines, isUndone] of [
    [[`RENAME ${kept} ${border}`], true],
    [[`RENAME ${kept} {${kept}}2`], false],
    [[`RENAME ${kept} ${moved}`, `MOVE ${moved} 1`], false],
    [[`DEL ${kept}`], false],
  ] as const) {
    const parent = newestClient();
    parent.engine.waiters.presence.beginEntry(1);
    const clients = new WaitingClients(parent.engine);
    clients.call("a", ["BLPOP", kept, 0]);
    for (const line of [`RPUSH ${kept} x y`, ...lines]) parent.run(...line.split(" "));
    freeze(parent);
    assert.match(clients.replies.get("a")!, isUndone ? /^-TRYAGAIN/ : /^waits/, lines.join());
  }
});

test("elements are put back only by the shard that serves their key", () => {
  const parent = newestClient();
  const keys = [
    [0, kept],
    [0, moved],
    [1, moved],
  ] as const;
  const tickets = keys.map(([db, key]) => Object.assign(parent, { db }).run("KVORUM", "TRACK", key, 0));
  parent.db = 0;
  const replies = [split(parent), parent].map((client) =>
    keys.map(([db, key], i) =>
      Object.assign(client, { db }).run("KVORUM", "RETURN", key, tickets[i]!, "LEFT", "1-0", "x"),
    ),
  );
  assert.deepEqual(replies, [
    ["-MOVED 3300 parent:1", "1", "-MOVED 0 parent:1"],
    ["1", movedError, "1"],
  ]);
});

test("FREEZE undoes the held commands that use moved keys", () => {
  const parent = newestClient();
  parent.engine.waiters.presence.beginEntry(1);
  const clients = new WaitingClients(parent.engine);
  clients.call("stays", ["BLPOP", kept, 0]);
  clients.call("moves", ["BLPOP", moved, 0]);
  clients.call("spans", ["BRPOPLPUSH", kept, moved, 0]);
  for (const key of [moved, kept]) parent.run("RPUSH", key, "x", "y");
  const child = split(parent);
  clients.confirm("stays");
  assert.equal(clients.replies.get("stays"), '["b", "x"]');
  for (const name of ["moves", "spans"]) assert.match(clients.replies.get(name)!, /^-TRYAGAIN/);
  assert.equal(parent.run("LRANGE", kept, 0, -1), '["y"]');
  assert.equal(child.run("LRANGE", moved, 0, -1), '["x", "y"]');
  assert.equal(child.engine.waiters.held.bytes, 0);
});

test("databases 1 to 15 stay whole in the first shard, with their ranges and leases", () => {
  const parent = newestClient();
  parent.db = 1;
  parent.run("MSET", kept, 1, moved, 1);
  parent.db = 0;
  const child = split(parent);
  for (const words of [
    ["RANGE", "a", "z"],
    ["LEASE", "GRANT", 1000],
    ["MOVE", kept, 1],
    ["SWAPDB", 0, 1],
    ["COPY", kept, kept, "DB", 1],
  ])
    assert.match(
      parent.run(...words),
      /^-ERR .* cannot use database 0 of a sharded cluster/,
      words.join(" "),
    );
  parent.db = child.db = 1;
  assert.equal(parent.run("MGET", kept, moved), '["1", "1"]');
  assert.match(parent.run("LEASE", "GRANT", 1000), /^\d+$/);
  assert.equal(child.run("GET", moved), "-MOVED 0 parent:1");
  assert.equal(child.engine.keyspaces[1]!.records, 0);
});

test("a split is refused while database 0 has a history or leased keys", () => {
  const watched = newestClient();
  watched.run("ETCD", "KEEP", "");
  const leased = newestClient();
  leased.run("LEASE", "SET", leased.run("LEASE", "GRANT", 1000), kept, 1);
  for (const [client, reason] of [
    [watched, /has a history/],
    [leased, /keys with leases/],
  ] as const) {
    assert.match(client.run("KVORUM", "SPLITTABLE"), reason);
    assert.match(step(client, "PREPARE", 1, 1, 8192), reason);
  }
  assert.equal(newestClient().run("KVORUM", "SPLITTABLE"), "OK");
});

test("a forced split discards the history in both shards, and a canceled one keeps it", () => {
  const parent = newestClient();
  parent.run("ETCD", "KEEP", "");
  parent.run("SET", moved, 1);
  assert.equal(step(parent, "PREPARE", 1, 1, 8192, "FORCE"), "1");
  freeze(parent);
  const canceled = new EngineClient(loadedCopy(parent.engine));
  assert.equal(step(canceled, "CANCEL", 1), "1");
  const child = split(parent);
  assert.deepEqual(
    [canceled, parent, child].map(({ engine }) => engine.history.isKept(0)),
    [true, false, false],
  );
  for (const { engine } of [parent, child]) assert.equal(stateHash(loadedCopy(engine)), stateHash(engine));
});

const createIndex = ["FT.CREATE", "i", "SCHEMA", "t", "TAG"];

test("an index prevents a split, even a forced one", () => {
  const client = newestClient();
  client.run("ETCD", "KEEP", "");
  client.run(...createIndex);
  const refusal = /^-ERR database 0 has search indexes, such as "i", .*FT\.DROPINDEX/;
  assert.match(client.run("KVORUM", "SPLITTABLE"), refusal);
  for (const force of [[], ["FORCE"]]) assert.match(step(client, "PREPARE", 1, 1, 8192, ...force), refusal);
  client.run("FT.DROPINDEX", "i");
  assert.equal(step(client, "PREPARE", 1, 1, 8192, "FORCE"), "1");
});

test("no index is created from the start of a split, unless that is canceled", () => {
  const attempts = (client: EngineClient): string[] => [
    client.run(...createIndex),
    exec(client, [], createIndex),
    client.run("EVAL", "return redis.pcall(unpack(ARGV))", 0, ...createIndex),
  ];
  const parent = newestClient();
  step(parent, "PREPARE", 1, 1, 8192);
  for (const reply of attempts(parent)) assert.match(reply, /ERR FT\.CREATE cannot be used during a split/);
  step(parent, "CANCEL", 1);
  assert.equal(parent.run(...createIndex), "OK");

  const sharded = newestClient();
  const child = split(sharded);
  for (const reply of [...attempts(sharded), child.run(...createIndex)])
    assert.match(reply, /ERR FT\.CREATE cannot be used .*sharded cluster.*kvorum shard merge/);
  assert.equal(sharded.run("FT._LIST"), "[]");
});

test("a recovered shard that learns of a split drops its indexes, which would lack the moved keys", () => {
  const client = newestClient();
  client.run(...createIndex);
  const members = [{ id: "child", isVoter: true, client: "child:1", peer: "child:2" }];
  assert.equal(step(client, "LOCATE", JSON.stringify({ shard: 1, first: 8192, ticket: 1, members })), "1");
  assert.equal(client.run("FT._LIST"), "[]");
});
