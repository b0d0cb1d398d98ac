import assert from "node:assert/strict";
import { test } from "node:test";
import { privateField, takeCensus } from "../../sim/checkers/census.ts";
import { newestClient } from "../../test/support/engine/harness.ts";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { Changes } from "../engine/state/changes.ts";
import { commandOf } from "../protocol/commands/table.ts";
import type { PushMessage } from "../protocol/push-message.ts";
import { ReplyDecoder } from "../protocol/reply-decoder.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import { encodeCall } from "../replica/caller.ts";
import { addReadKeys } from "./tracked-reads.ts";
import { type TrackedClient, Tracker } from "./tracker.ts";
import { Tracking } from "./tracking.ts";

const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => `k${i}`);

function parse(line: string) {
  const args = encodeCall(line.split(" "));
  return [commandOf(args), args] as const;
}

/** Tracking on a real engine. `expect` checks the messages since its last call, as "client: keys", with * for all keys. */
function start(trackedBytesMax: number = 1 << 20, otherShards: number = 0) {
  const store = newestClient();
  const { engine } = store;
  const clock = new TurnClock();
  const member = { hasLeader: true, keysMax: 0 };
  const tracking = new Tracking({
    ...{ limits: { trackedBytesMax }, events: engine.changes, clock },
    ...{ hasLeader: () => member.hasLeader, hasConfinedUsers: () => false, keysMax: () => member.keysMax },
  });
  const feeds = { isComplete: true, size: otherShards, open: () => undefined };
  tracking.feeds = feeds;
  const sent: string[] = [];
  const clients: TrackedClient[] = [];
  const [writer, decoder] = [Object.assign(new ReplyWriter(), { protocol: 3 }), new ReplyDecoder("text")];
  const connect = (
    name: string,
    options: Partial<Tracker> = {},
    libraryName: string = "",
    onlyDb?: number,
  ) => {
    const out = Object.assign(new ReplyWriter(), { protocol: 3 });
    const push = (message: PushMessage): void => {
      writer.pushMessage(message);
      decoder.push(writer.cut(0));
      decoder.next();
      sent.push(`${name}: ${(decoder.value as unknown[]).at(-1) ?? "*"}`);
    };
    const state = { isSubscribed: false, libraryName };
    const client = {
      out,
      state,
      hasWaitingInput: false,
      seesDatabase: (db: number) => onlyDb === undefined || db === onlyDb,
      push,
      pushInvalidation: push,
    };
    clients.push(client);
    const tracker = Object.assign(new Tracker(client, (id) => clients[id - 1]), { isOn: true }, options);
    tracking.add(tracker);
    if (tracker.isBroadcast) tracking.prefixes.join("", tracker);
    const read = (...keys: string[]): void =>
      tracking.reads(tracker, ...parse(`MGET ${keys.join(" ")}`), true);
    const write = (line: string): unknown => engine.executor.execute(...parse(line), 0, out);
    return { client, tracker, read, write };
  };
  const expect = (...messages: string[]): void => {
    clock.run(() => false);
    assert.deepEqual(sent.splice(0), messages);
  };
  const flushShard = (shard: number): void =>
    tracking.changedElsewhere(shard, [{ db: 0, key: undefined, label: "" }], () => undefined);
  return { store, engine, clock, member, feeds, tracking, sent, connect, expect, flushShard };
}

test("the table of tracked keys does not reference a client that has disconnected", () => {
  const tracking = new Tracking({
    ...{ limits: { trackedBytesMax: 1_000 }, events: new Changes(), clock: new TurnClock() },
    ...{ hasLeader: () => true, hasConfinedUsers: () => false, keysMax: () => 0 },
  });
  const args = encodeCall(["GET", "flags"]);
  const connect = (inputBytes: number): Tracker => {
    const tracker = new Tracker({ inputBytes } as unknown as TrackedClient, () => undefined);
    tracking.add(tracker);
    tracking.reads(tracker, commandOf(args), args, false);
    return tracker;
  };
  connect(1);
  const worker = connect(100);
  const largestInput = (): number | undefined =>
    takeCensus([tracking]).get("Tracker.client.inputBytes")?.size;
  assert.equal(largestInput(), 100);
  tracking.remove(worker);
  assert.equal(largestInput(), 1);
});

test("a change is reported once to each client that has read the key and still tracks", () => {
  const { store, tracking, connect, expect } = start();
  const [a, b, off, broadcast] = [connect("a"), connect("b"), connect("off"), connect("broadcast")];
  for (const { read } of [a, a, b, b, off, broadcast]) read("k");
  b.read("other");
  assert.deepEqual([tracking.keys, tracking.copies], [2, 5]);
  tracking.remove(off.tracker);
  broadcast.tracker.isBroadcast = true;
  for (const _ of [1, 2]) tracking.prefixes.join("k", broadcast.tracker);
  assert.equal(broadcast.tracker.prefixBytes, 681);
  for (const value of [1, 2]) store.run("SET", "k", value);
  expect("a: k", "b: k", "broadcast: k");
  assert.deepEqual([tracking.keys, tracking.copies, tracking.writes], [1, 1, 2]);
});

test("NOLOOP hides the client's own write, but not an expiration that its command has found", () => {
  const { store, engine, connect, expect } = start();
  const [own, other] = [connect("own", { noLoop: true }), connect("other", { noLoop: true })];
  for (const elapsedMs of [0, 10]) {
    store.run("SET", "k", 1, "PX", 10);
    for (const { read } of [own, other]) read("k");
    engine.advance(store.now + elapsedMs, 0);
    own.write("INCR k");
    expect(...(elapsedMs === 0 ? [] : ["own: k"]), "other: k");
  }
});

test("the oldest keys are invalidated when the table exceeds its bytes or its number of keys", () => {
  // A key costs its length, and 100 bytes for each client.
  const { member, tracking, connect, expect } = start(402);
  const [a, b, c] = [connect("a"), connect("b"), connect("c")];
  for (const _ of [1, 2]) {
    for (const { read } of [a, b, c]) read("1");
    a.read("2");
    expect();
    b.read("2");
    expect("a: 1", "b: 1", "c: 1");
    a.read("3", "4");
    expect("a: 2", "b: 2");
    member.keysMax = 1;
    tracking.tick();
    expect("a: 3");
    assert.equal(privateField(tracking, "#evictionCursor"), undefined);
    member.keysMax = 0;
    a.write("INCR 4");
    expect("a: 4");
  }
});

test("a write of too many keys to broadcast invalidates all keys", () => {
  const { connect, expect } = start(64);
  const { write } = connect("a", { isBroadcast: true });
  write("MSET k 1 j 1");
  expect("a: j,k");
  write("MSET k 1 j 1 i 1");
  expect("a: *");
});

test("a flush names the keys of a client that might cache the reply to an outstanding read", () => {
  const { store, tracking, connect, expect } = start();
  const clients = [
    connect("idle", {}, "ioredis"),
    connect("broadcast", { isBroadcast: true, hasUnansweredReads: true }),
    connect("redirected", { redirect: 1, hasUnansweredReads: true }),
    connect("reading", { hasUnansweredReads: true }),
    connect("sending"),
    connect("node-redis", {}, "node-redis(app)"),
    connect("gone"),
  ];
  clients[4]!.client.hasWaitingInput = true;
  connect("empty", {}, "node-redis");
  for (const [i, { read }] of clients.entries()) read("k", `k${i}`);
  tracking.remove(clients[6]!.tracker);
  store.run("FLUSHALL");
  expect("idle: *", "broadcast: *", "idle: *", "reading: k,k3", "sending: k,k4", "node-redis: k,k5");
  assert.deepEqual([tracking.keys, tracking.copies], [0, 0]);
});

test("a flush names at most 100 keys in a message", () => {
  const { store, connect, expect } = start();
  const { read } = connect("a", {}, "node-redis");
  const keys = numbered(201);
  for (const count of [200, 201]) {
    read(...keys.slice(0, count));
    store.run("FLUSHALL");
    expect(`a: ${keys.slice(0, 100)}`, `a: ${keys.slice(100, 200)}`, ...(count > 200 ? ["a: k200"] : []));
  }
});

for (const cause of ["the loss of the leader", "a snapshot"])
  test(`${cause} invalidates the tracked keys by name, in batches`, () => {
    const { engine, member, tracking, sent, connect, expect } = start();
    const [a, gone] = [connect("a"), connect("gone")];
    connect("broadcast", { isBroadcast: true });
    gone.read("unused", "k0");
    tracking.remove(gone.tracker);
    const keys = numbered(2_000);
    a.read(...keys);
    const forwarded = tracking.beginForwarded(a.tracker, ["forwarded"]);
    tracking.tick();
    expect();
    member.hasLeader = cause === "a snapshot";
    if (member.hasLeader) engine.changes.replaced(100);
    tracking.tick();
    assert.equal(sent.length, 1_000);
    a.read("later");
    expect("broadcast: *", ...keys.map((key) => `a: ${key}`));
    tracking.endForwarded(forwarded);
    tracking.tick();
    expect("a: forwarded");
  });

test("the loss of a feed affects the clients that have read from other shards, and a split the others", () => {
  const { tracking, connect, expect } = start();
  const [local, spanning] = [connect("local"), connect("spanning")];
  const forwarded = tracking.beginForwarded(spanning.tracker, ["forwarded"]);
  local.read("l");
  spanning.read("s");
  tracking.invalidateOtherShards();
  tracking.endForwarded(forwarded);
  expect("spanning: s", "spanning: forwarded");
  tracking.invalidateOwnShard();
  expect("local: l");
});

test("a forwarded read is invalidated after its reply if the key may have changed meanwhile", () => {
  const { feeds, tracking, connect, expect, flushShard } = start(1 << 20, 1);
  const { tracker, client } = connect("a", { noLoop: true });
  const change = (key: string, label: string): void =>
    tracking.changedElsewhere(1, [{ db: 0, key: Buffer.from(key), label }], () => client.out);
  for (const [key, event, ...expected] of [
    ["unchanged", () => change("other", "")],
    ["own", () => change("own", "1@n1")],
    ["changed", () => change("changed", ""), "a: changed"],
    ["flushed", () => flushShard(1), "a: *", "a: flushed"],
    ["off", () => [change("off", ""), tracking.remove(tracker), tracking.add(tracker)]],
  ] as const) {
    const read = tracking.beginForwarded(tracker, [key]);
    event();
    tracking.endForwarded(read);
    expect(...expected);
  }
  feeds.isComplete = false;
  tracking.endForwarded(tracking.beginForwarded(tracker, ["unfed"]));
  expect("a: unfed");
});

test("a flush of all shards is reported once, and to a client with BCAST after the last shard or a timeout", () => {
  const { store, clock, connect, expect, flushShard } = start(1 << 20, 2);
  connect("local");
  const spanning = connect("spanning", { spansShards: true });
  connect("broadcast", { spansShards: true, isBroadcast: true });
  connect("cluster", { isBroadcast: true });
  for (const _ of [1, 2]) {
    flushShard(1);
    expect("spanning: *");
    store.run("FLUSHALL");
    expect("local: *", "cluster: *");
    flushShard(2);
    expect("broadcast: *");
  }
  flushShard(1);
  spanning.read("k");
  flushShard(2);
  expect("spanning: *", "spanning: *");
  clock.advance(250);
  expect("broadcast: *");
  store.run("SET", "j", 1);
  expect("broadcast: j", "cluster: j");
  spanning.read("k");
  store.run("SWAPDB", 0, 1);
  expect("local: *", "spanning: *", "broadcast: *", "cluster: *");
});

test("only the keys of reads and the declared keys of scripts can be cached", () => {
  const keys: string[] = [];
  for (const line of ["MGET a b", "SET c 1", "EVAL return 1 d e", "EVAL return 2 f", "PING"])
    addReadKeys(keys, ...parse(line));
  assert.deepEqual(keys, ["a", "b", "d"]);
});

test("a flush does not reach the clients that are confined to other databases", () => {
  const { connect, expect } = start(1 << 20);
  const [own, other] = [connect("own", {}, "", 0), connect("other", {}, "", 3)];
  connect("broadcast", { isBroadcast: true }, "", 3);
  own.write("SET a 1");
  own.read("a");
  other.read("a");
  own.write("FLUSHDB");
  expect("own: *");
  own.write("FLUSHDB");
  expect();
  own.write("SET a 1");
  expect();
  own.write("COPY a a DB 3");
  expect("other: a", "broadcast: a");
  other.read("a");
  own.write("FLUSHALL");
  expect("own: *", "other: *", "broadcast: *");
});

test("a flush in another shard does not reach the clients that are confined to other databases", () => {
  const { tracking, connect, expect, flushShard } = start(1 << 20, 1);
  for (const db of [0, 3])
    for (const isBroadcast of [false, true])
      connect(`${isBroadcast ? "broadcast" : "reader"} ${db}`, { isBroadcast, spansShards: true }, "", db);
  flushShard(1);
  expect("reader 0: *");
  tracking.invalidateAllSoon();
  expect("broadcast 0: *");
});
