import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../../test/support/engine/harness.ts";
import { ProtobufWriter } from "../../../base/protobuf.ts";
import { ReplyError } from "../../../protocol/reply.ts";
import { reloadFault } from "../../snapshot/reload.ts";

type Client = ReturnType<typeof newestClient>;

function put(c: Client, key: string): void {
  const request = new ProtobufWriter();
  request.bytes(1, Buffer.from(key));
  assert.ok(!(c.reply("ETCD", "PUT", request.take()) instanceof ReplyError));
}

function errorOf(reply: unknown): string {
  assert.ok(reply instanceof ReplyError);
  return reply.message;
}

/** The databases that have a key. */
function databasesOf({ engine }: Client, key: string): number[] {
  return engine.keyspaces.map(({ db }) => db).filter((db) => engine.revisionOf(db, Buffer.from(key)) > 0);
}

test("FLUSHALL and SWAPDB leave the etcd database alone, also in a script", () => {
  const c = newestClient();
  assert.equal(c.reply("ETCD", "DATABASE", 15), "OK");
  put(c, "lock");
  for (const run of [[], ["EVAL", "return redis.pcall(unpack(ARGV))", 0]]) {
    c.run("SET", "cached", "1");
    assert.match(errorOf(c.reply(...run, "SWAPDB", 0, 15)), /reserved by etcd-database/);
    assert.match(errorOf(c.reply(...run, "SWAPDB", 15, 1)), /reserved by etcd-database/);
    assert.equal(c.reply(...run, "SWAPDB", 15, 15), "OK");
    assert.equal(c.reply(...run, "SWAPDB", 0, 1), "OK");
    assert.equal(c.reply(...run, "FLUSHALL"), "OK");
    assert.deepEqual([databasesOf(c, "lock"), databasesOf(c, "cached")], [[15], []]);
  }
  assert.equal(reloadFault(c.engine), "");
});

test("database 0 is not reserved", () => {
  const c = newestClient();
  assert.equal(c.reply("ETCD", "DATABASE", 0), "OK");
  put(c, "lock");
  assert.equal(c.reply("SWAPDB", 0, 1), "OK");
  assert.equal(c.reply("SWAPDB", 0, 1), "OK");
  c.run("FLUSHALL");
  assert.deepEqual(databasesOf(c, "lock"), []);
});

test("eviction neither chooses nor removes a key of the etcd database, whoever wrote it", () => {
  const c = newestClient();
  c.run("SET", "written by Redis", "1");
  assert.equal(c.reply("ETCD", "DATABASE", 3, "MOVE"), "OK");
  const { eviction, keyspaces } = c.engine;
  eviction.setPolicy("allkeys-random");
  assert.deepEqual([eviction.choose(1_000, 10), eviction.isExhausted], [[], true]);
  const key = Buffer.from("written by Redis");
  assert.equal(eviction.mayGo(keyspaces[3]!, keyspaces[3]!.find(key, 0, key.length), false), false);
  c.run("SET", "cached", "1");
  assert.deepEqual(
    eviction.choose(1_000, 10).map(({ db, keys }) => `${db} ${keys}`),
    ["0 cached"],
  );
});

test("the first initial value wins, unless etcd clients have keys in database 0", () => {
  const fresh = newestClient();
  fresh.run("SET", "cached", "1");
  for (const db of [15, 14]) assert.equal(fresh.reply("ETCD", "DATABASE", db, "INITIAL"), 0);
  assert.deepEqual([fresh.engine.etcdDatabase, databasesOf(fresh, "cached")], [15, [0]]);

  const used = newestClient();
  for (let i = 0; i < 3_000; i++) used.run("SET", `cached${i}`, "1");
  put(used, "object");
  used.run("ETCD", "DATABASE", 15, "INITIAL");
  used.run("DEL", "object");
  used.run("ETCD", "DATABASE", 15, "INITIAL");
  assert.equal(used.engine.etcdDatabase, 0);
});

test("a database with keys is reserved only on request, or with a count of them", () => {
  const [commanded, configured] = [newestClient(), newestClient()];
  for (const c of [commanded, configured]) {
    c.run("SET", "cached", "1");
    c.run("COPY", "cached", "cached", "DB", 2);
  }
  assert.match(errorOf(commanded.reply("ETCD", "DATABASE", 2)), /not empty.*ETCD DATABASE 2 LEAVE/);
  assert.equal(commanded.reply("ETCD", "DATABASE", 3), "OK");
  assert.equal(commanded.reply("ETCD", "DATABASE", 0), "OK", "database 0 is shared");
  assert.equal(commanded.reply("ETCD", "DATABASE", 2, "LEAVE"), "OK");
  for (const keys of [1, 0]) assert.equal(configured.reply("ETCD", "DATABASE", 2, "INITIAL"), keys);
  assert.deepEqual([commanded.engine.etcdDatabase, configured.engine.etcdDatabase], [2, 2]);
});

test("keys of etcd clients are hidden or moved only on request", () => {
  const c = newestClient();
  c.run("SET", "cached", "1");
  c.run("MOVE", "cached", 2);
  c.run("ETCD", "KEEP", "");
  put(c, "object");
  const revision = c.engine.revisionOf(0, Buffer.from("object"));
  assert.match(errorOf(c.reply("ETCD", "DATABASE", 15)), /ETCD DATABASE 15 MOVE/);
  assert.match(errorOf(c.reply("ETCD", "DATABASE", 2, "MOVE")), /database 2 is not empty/);
  for (const wrong of [[16], [-1], ["x"], [1, "COPY"], [1, "MOVE", "MOVE"]])
    assert.ok(c.reply("ETCD", "DATABASE", ...wrong) instanceof ReplyError);
  assert.equal(c.engine.etcdDatabase, 0);

  for (let tries = 0; tries < 2; tries++) assert.equal(c.reply("ETCD", "DATABASE", 15, "MOVE"), "OK");
  assert.deepEqual(
    [databasesOf(c, "object"), c.engine.revisionOf(15, Buffer.from("object"))],
    [[15], revision],
  );
  assert.ok(c.engine.history.oldest(15) > revision, "the history continues after the move");
  assert.match(errorOf(c.reply("ETCD", "DATABASE", 0)), /keys in database 15/);
  assert.equal(c.reply("ETCD", "DATABASE", 14, "LEAVE"), "OK");
  assert.deepEqual([c.engine.etcdDatabase, databasesOf(c, "object")], [14, [15]]);
  assert.equal(reloadFault(c.engine), "");
});
