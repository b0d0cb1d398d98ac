import assert from "node:assert/strict";
import { test } from "node:test";
import { type EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { WaitingClients } from "../../../../test/support/engine/waiting-clients.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { stepsPerBackfilledEntry } from "../../costs.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { blocksPart } from "../../structures/streams/rows.ts";
import { Stream } from "../../structures/streams/stream.ts";

/** Returns clients of an engine whose stream `s` has the group `g`. */
function start(): WaitingClients {
  const clients = new WaitingClients(newestClient().engine);
  clients.engine.run("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM");
  return clients;
}

function claim(consumer: string, minIdle: number, blockMs = 0): string[] {
  return `XREADGROUP GROUP g ${consumer} BLOCK ${blockMs} CLAIM ${minIdle} STREAMS s >`.split(" ");
}

/** Adds entries and delivers them to a consumer, without letting a blocked client get them first. */
function deliver(client: EngineClient, ...ids: readonly number[]): void {
  client.transaction(
    ...ids.map((id) => ["XADD", "s", id, "f", "v"]),
    "XREADGROUP GROUP g first STREAMS s >".split(" "),
  );
}

function elapse(client: EngineClient, ms: number): void {
  client.now += ms;
  client.engine.advance(client.now, 100);
}

function claimed(id: number, idle: number, deliveries: number): string {
  return `[["s", [["${id}-0", ["f", "v"], ${idle}, ${deliveries}]]]]`;
}

test("a blocked CLAIM is served as soon as an entry has been idle long enough, the shortest minimum first", () => {
  const clients = start();
  const { engine: client, replies } = clients;
  clients.call("plain", "XREADGROUP GROUP g plain BLOCK 0 STREAMS s >".split(" "));
  clients.call("patient", claim("patient", 500));
  clients.call("eager", claim("eager", 100));
  assert.equal(client.engine.waiters.earliest, Number.POSITIVE_INFINITY);
  deliver(client, 1);
  elapse(client, 99);
  assert.deepEqual([...replies.values()], ["waits", "waits", "waits"]);
  elapse(client, 1);
  assert.deepEqual([...replies.values()], ["waits", "waits", claimed(1, 100, 1)]);
  assert.equal(client.engine.waiters.earliest, client.now + 500);
  elapse(client, 500);
  assert.deepEqual([replies.get("plain"), replies.get("patient")], ["waits", claimed(1, 500, 2)]);
  assert.equal(client.engine.waiters.earliest, Number.POSITIVE_INFINITY);
});

test("a blocked CLAIM outlasts an acknowledged entry and another client's timeout, and times out itself", () => {
  const clients = start();
  const { engine: client, replies } = clients;
  clients.call("brief", claim("brief", 100, 50));
  clients.call("next", claim("next", 200, 1_000));
  deliver(client, 1);
  elapse(client, 50);
  deliver(client, 2);
  client.run("XACK", "s", "g", 1);
  elapse(client, 150);
  assert.deepEqual([...replies.values()], ["nil", "waits"]);
  elapse(client, 50);
  assert.equal(replies.get("next"), claimed(2, 200, 1));
  clients.call("late", claim("late", 100, 100));
  client.run("XDEL", "s", 2);
  elapse(client, 100);
  assert.deepEqual([replies.get("late"), client.engine.waiters.count], ["nil", 0]);
});

test("XNACK, a new entry and the end of the group each unblock a CLAIM", () => {
  const clients = start();
  const { engine: client, replies } = clients;
  deliver(client, 1);
  for (const name of ["a", "b", "c"]) clients.call(name, claim(name, 60_000));
  client.run("XNACK", "s", "g", "SILENT", "IDS", 1, 1);
  client.run("XADD", "s", 2, "f", "v");
  client.run("XGROUP", "DESTROY", "s", "g");
  const gone = "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option";
  assert.deepEqual([...replies.values()], [claimed(1, client.now, 0), claimed(2, 0, 0), gone]);
  assert.equal(client.engine.waiters.earliest, Number.POSITIVE_INFINITY);
});

test("a snapshot keeps released entries and the retry time of a blocked CLAIM", () => {
  const clients = start();
  const { engine: client } = clients;
  deliver(client, 1, 2, 3);
  clients.call("a", claim("a", 100));
  client.run("XGROUP", "CREATE", "s", "other", 0);
  client.run("XNACK", "s", "other", "FAIL", "IDS", 2, 3, 1, "FORCE");
  const other = new WaitingClients(loadedCopy(client.engine, undefined, 1)).engine;
  const outcomes = [client, other].map((each) => {
    elapse(each, 100);
    const reply = each.run(..."XREADGROUP GROUP other c COUNT 2 CLAIM 9 STREAMS s >".split(" "));
    return [reply.match(/\d-0/g), each.engine.waiters.count, stateHash(each.engine)];
  });
  assert.deepEqual(outcomes[0]!.slice(0, 2), [["3-0", "1-0"], 0]);
  assert.deepEqual(outcomes[1], outcomes[0]);
});

test("a transaction that is rolled back leaves no trace of XNACK, CLAIM or MSETEX", () => {
  const client = start().engine;
  deliver(client, ...Array.from({ length: 300 }, (_, i) => i + 1));
  client.run("KVORUM", "SCRIPTTIME", 20);
  const contents = (): string[] => [
    client.run("XINFO", "STREAM", "s", "FULL", "COUNT", 0),
    client.run("DBSIZE"),
  ];
  const before = contents();
  const script = `redis.call('XNACK', 's', 'g', 'FATAL', 'IDS', 1, 7)
    redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'CLAIM', 0, 'STREAMS', 's', '>')
    redis.call('MSETEX', 2, 'a', 1, 'b', 2, 'EX', 9)
    while true do end`;
  assert.match(client.run("EVAL", script, 0), /^-TOO_LARGE/);
  assert.deepEqual(contents(), before);
});

test("XINFO counts released entries, and DUMP and COPY keep their order", () => {
  const client = start().engine;
  deliver(client, 1, 2, 3);
  assert.doesNotMatch(client.run("XINFO", "STREAM", "s", "FULL"), /nacked-count/);
  client.run("XNACK", "s", "g", "FATAL", "IDS", 2, 3, 1);
  const info = client.run("XINFO", "STREAM", "s", "FULL");
  assert.match(info, /"pel-count", 3, "nacked-count", 2, "pending", \[\["1-0", "", 0, 9223372036854775807\]/);
  client.run("RESTORE", "restored", 0, client.reply("DUMP", "s") as Buffer);
  client.run("COPY", "s", "copied");
  for (const key of ["restored", "copied"]) {
    assert.equal(client.run("XINFO", "STREAM", key, "FULL"), info);
    const reply = client.run("XREADGROUP", "GROUP", "g", "c", "CLAIM", 0, "STREAMS", key, ">");
    assert.deepEqual(reply.match(/\d-0/g), ["3-0", "1-0", "2-0"]);
  }
});

/** Lowers the time of one command, so that CLAIM indexes `entries` older pending entries per call. */
function backfillsPerCall(entries: number): Disposable {
  return lowerLimits({ atOnceWorkMax: 2 * entries * stepsPerBackfilledEntry });
}

function claimedIds(client: EngineClient, minIdle: number): number[] {
  const reply = client.run("XREADGROUP", "GROUP", "g", "c", "CLAIM", minIdle, "STREAMS", "s", ">");
  assert.doesNotMatch(reply, /^-/);
  return [...reply.matchAll(/(\d+)-0/g)].map((match) => Number(match[1]));
}

test("the first CLAIM orders older pending entries by idle time, before those of the same time that follow", () => {
  const client = start().engine;
  deliver(client, 2, 3, 4, 5);
  client.run("XCLAIM", "s", "g", "first", 0, 4, "IDLE", 50);
  client.run("XNACK", "s", "g", "FAIL", "IDS", 1, 5);
  client.run("XCLAIM", "s", "g", "first", 0, 2);
  assert.deepEqual(claimedIds(client, 0), [5, 4, 3, 2]);
});

test("XNACK and CLAIM work on a group with more pending entries than one command can index", () => {
  const client = start().engine;
  const ids = Array.from({ length: 1_000 }, (_, i) => i + 1);
  deliver(client, ...ids);
  elapse(client, 100);
  const found: number[] = [];
  {
    using _limits = backfillsPerCall(100);
    assert.equal(client.run("XNACK", "s", "g", "FAIL", "IDS", 1, 900), "1");
    found.push(...claimedIds(client, 100));
    // These change entries on both sides of the backfill's position.
    client.run("XACK", "s", "g", 99, 800);
    client.run("XCLAIM", "s", "g", "other", 0, 98, 700);
    for (let calls = 0; calls < 100; calls++) found.push(...claimedIds(client, 100));
  }
  assert.deepEqual(found, [900, ...ids.filter((id) => ![98, 99, 700, 800, 900].includes(id))]);
  elapse(client, 100);
  assert.equal(claimedIds(client, 100).length, 998, "each entry is in the order once");
});

test("a blocked CLAIM continues to index pending entries, also after a snapshot, until it finds an idle one", () => {
  const clients = start();
  const { engine: client, replies } = clients;
  deliver(client, ...Array.from({ length: 350 }, (_, i) => i + 1));
  client.run("XCLAIM", "s", "g", "first", 0, 350, "IDLE", 5_000, "JUSTID");
  using _limits = backfillsPerCall(100);
  clients.call("a", claim("a", 5_000));
  assert.equal(replies.get("a"), "waits");
  const other = new WaitingClients(loadedCopy(client.engine, undefined, 1)).engine;
  for (const each of [client, other]) for (let ms = 0; ms < 3; ms++) elapse(each, 1);
  assert.match(replies.get("a")!, /^\[\["s", \[\["350-0"/);
  assert.equal(stateHash(other.engine), stateHash(client.engine));
});

test("a script keeps its progress in indexing pending entries, and a destroyed group leaves no index", () => {
  const client = start().engine;
  deliver(client, ...Array.from({ length: 20_000 }, (_, i) => i + 1));
  client.run("XCLAIM", "s", "g", "first", 0, 20_000, "IDLE", 5_000, "JUSTID");
  client.run("KVORUM", "SCRIPTTIME", 20);
  const script = "return redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'CLAIM', 5000, 'STREAMS', 's', '>')";
  const replies = Array.from({ length: 10 }, () => client.run("EVAL", script, 0));
  assert.equal(replies[0], "nil");
  assert.match(replies.filter((reply) => reply !== "nil").join(), /^\[\["s", \[\["20000-0"[^-]*$/);
  client.run("XGROUP", "DESTROY", "s", "g");
  const stream = new Stream();
  const keyspace = client.engine.keyspaces[0]!;
  stream.openRecord(keyspace, keyspace.find(Buffer.from("s"), 0, 1));
  assert.equal(stream.rowsBefore(blocksPart), 0);
});
