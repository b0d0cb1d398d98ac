import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { z } from "zod";
import { KvClient } from "../../src/client/api/client.ts";
import type { KeyChange } from "../../src/client/coordination/watch.ts";
import { LiveServer } from "../support/server/live-server.ts";

/** The client's watches, leases, locks, elections, services and configuration, against a real node. */
let node: LiveServer;
let client: KvClient;
let other: KvClient;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
  other = new KvClient(`127.0.0.1:${node.port}`);
  // A database records its history from the first watch on. These tests need earlier changes.
  await using watch = client.watch("");
  await watch.ready;
});

after(async () => {
  await client.close();
  await other.close();
  await node[Symbol.asyncDispose]();
});

/** Takes the given number of elements from an iterator, then closes it. */
async function take<T>(source: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const element of source) if (taken.push(element) === count) break;
  return taken;
}

const shown = ({ type, key, value, previous }: KeyChange): string => `${type} ${key} ${previous} ${value}`;

test("a range comes in order, page by page", async () => {
  const names = Array.from({ length: 1_200 }, (_, i) => `range/${String(i).padStart(5, "0")}`);
  await client.setMany(names.map((name, i) => [name, i] as const));
  const keys = (await client.range("range/").toArray()).map(({ key }) => key);
  assert.deepEqual(keys, names);
  const last = await client.range("range/", { reverse: true, limit: 700 }).toArray();
  assert.deepEqual(
    last.map(({ value }) => Number(value)),
    Array.from({ length: 700 }, (_, i) => 1_199 - i),
  );
  assert.throws(() => client.range("range/", { limti: 1 } as object), /limti: .*limit/);
});

test("a watch reports changes, and optionally the initial state", async () => {
  await client.set("flags/a", "on");
  const watch = client.watch("flags/", { initial: true });
  await watch.ready;
  const following = take(watch, 4);
  const { revision } = (await client.getWithRevision("flags/a"))!;
  const changes = take(client.watch("flags/", { since: revision }), 3);
  await other.set("flags/b", "off");
  await other.set("flags/a", "off");
  await other.delete("flags/a");
  const expected = ["set flags/b null off", "set flags/a on off", "delete flags/a off null"];
  assert.deepEqual((await changes).map(shown), expected);
  assert.deepEqual((await following).map(shown).at(-1), expected[2]);
});

test("a watch ends with its signal", async () => {
  const end = new AbortController();
  const changes = take(client.watch("nothing/", { signal: end.signal }), 1);
  setImmediate(() => end.abort());
  assert.deepEqual(await changes, []);
});

test("an aborted watch reports nothing more, not even changes that have already arrived", async () => {
  const end = new AbortController();
  const [watch, witness] = [client.watch("unread/", { signal: end.signal }), client.watch("unread/")];
  await Promise.all([watch.ready, witness.ready]);
  const first = watch.next();
  for (const key of ["unread/\ufffd", "unread/2", "unread/3"]) {
    await other.set(key, "v");
    await witness.next();
  }
  // In a valid UTF-8 key, the replacement character is an ordinary character.
  const { key, keyBytes } = (await first).value!;
  assert.deepEqual([key, keyBytes], ["unread/\ufffd", undefined]);
  end.abort();
  assert.equal((await watch.next()).done, true);
  await witness.return();
});

test("keys expire with their lease, and the program is notified when the lease is lost", async () => {
  const lease = await client.lease({ ttl: 1_000 });
  await lease.set("workers/7", "busy");
  assert.equal(await lease.set("workers/7", "again", { ifAbsent: true }), null);
  await other.call("LEASE", "REVOKE", lease.id);
  assert.equal(await other.get("workers/7"), null);
  if (!lease.signal.aborted) await new Promise((resolve) => lease.signal.addEventListener("abort", resolve));
  assert.equal((lease.signal.reason as { code: string }).code, "NOLEASE");
  await assert.rejects(client.lease({ ttl: 10 }), { code: "ERR", message: /^ttl: / });
});

test("a program may have many leases, at once and one after the other", async () => {
  const warnings: Error[] = [];
  const onWarning = (warning: Error): void => void warnings.push(warning);
  process.on("warning", onWarning);
  const leases = await Promise.all(Array.from({ length: 12 }, () => client.lease()));
  for (const lease of leases) await lease.release();
  for (let i = 0; i < 12; i++) await (await client.lease()).release();
  await new Promise(setImmediate);
  process.off("warning", onWarning);
  assert.deepEqual(warnings, []);
});

test("a lock has one holder at a time, and its tokens grow", async () => {
  let holders = 0;
  const tokens: number[] = [];
  const work = async (by: KvClient): Promise<void> => {
    await using lock = await by.lock("report", { ttl: 5_000 });
    holders++;
    assert.equal(holders, 1);
    tokens.push(lock.token);
    await by.set("some", "work");
    holders--;
  };
  await Promise.all([work(client), work(other), work(client), work(other), work(client)]);
  assert.equal(tokens.length, 5);
  assert.deepEqual(
    tokens,
    [...tokens].sort((a, b) => a - b),
  );
  const held = await client.lock("report");
  assert.equal(await other.lock("report", { wait: 50 }), null);
  await held.release();
  assert.ok(held.signal.aborted);
});

test("an election has one leader, whom all see", async () => {
  const first = await client.election("scheduler").campaign("one");
  const second = other.election("scheduler").campaign("two");
  const leaders = client.election("scheduler").leaders();
  assert.equal((await leaders.next()).value, "one");
  assert.equal(await other.election("scheduler").leader(), "one");
  await first.release();
  assert.equal((await second).token > first.token, true);
  assert.equal(await client.election("scheduler").leader(), "two");
  assert.notEqual((await take(leaders, 1))[0], "one");
  await (await second).release();
});

test("a service lists its instances", async () => {
  const service = client.service("api");
  const instances = service.instances();
  assert.deepEqual((await instances.next()).value, []);
  const lists = take(instances, 2);
  const registration = await other.service("api").register({ address: "10.0.0.5:80", zone: "a" });
  assert.deepEqual(await service.list(), [{ address: "10.0.0.5:80", zone: "a" }]);
  await registration.close();
  assert.deepEqual(
    (await lists).map((list) => list.map(({ address }) => address)),
    [["10.0.0.5:80"], []],
  );
});

test("a configuration is typed, validated and kept up to date", async () => {
  const schema = z.object({ name: z.string(), limits: z.object({ burst: z.number() }) });
  await client.setMany({ "app/name": "shop", "app/limits/burst": 5 });
  const refused: string[] = [];
  await using config = await client.config("app/", {
    schema,
    onRefused: ({ message }) => void refused.push(message),
  });
  assert.deepEqual(config.current, { name: "shop", limits: { burst: 5 } });
  const changes = take(config.changes(), 1);
  await other.set("app/limits/burst", "many");
  await other.set("app/limits/burst", 9);
  assert.equal((await changes)[0]!.limits.burst, 9);
  assert.equal(config.current.limits.burst, 9);
  await assert.rejects(client.config("elsewhere/", { schema }), {
    code: "ERR",
    message: /^invalid configuration/,
  });
});

test("a configuration and a list of instances show only whole transactions", async () => {
  await client.setMany({ "pair/a": 1, "pair/b": 1, "services/db/old": '{"address":"old"}' });
  const refused: Error[] = [];
  const schema = z.object({ a: z.number(), b: z.number() }).refine(({ a, b }) => a === b);
  await using config = await client.config("pair/", { schema, onRefused: (error) => refused.push(error) });
  const changes = take(config.changes(), 1);
  await other.setMany({ "pair/a": 2, "pair/b": 2 });
  assert.deepEqual([await changes, refused], [[{ a: 2, b: 2 }], []]);

  const lists = client.service("db").instances();
  await lists.next();
  await other.transaction().delete("services/db/old").set("services/db/new", '{"address":"new"}').commit();
  assert.deepEqual(await take(lists, 1), [[{ address: "new" }]]);
});

test("a watch that resumes from its last bookmark loses no part of a transaction", async () => {
  await client.set("marks/b", 0);
  await client.set("marks/a", 0);
  const [first, last] = await take(client.watch("marks/", { initial: true }), 2);
  assert.equal(first!.bookmark, undefined);
  assert.ok(last!.bookmark! >= first!.revision);
  await client.setMany({ "marks/a": 1, "marks/b": 1 });
  const changes = await take(client.watch("marks/", { since: last!.bookmark! }), 2);
  assert.deepEqual(changes.map(shown), ["set marks/a 0 1", "set marks/b 0 1"]);
  assert.deepEqual(
    changes.map(({ bookmark }) => bookmark),
    [undefined, changes[0]!.revision],
  );
});

test("__proto__ is a name like any other in a configuration and a hash", async () => {
  await client.setMany({ "odd/a": "{}", "odd/a/__proto__/isAdmin": "true" });
  await using config = await client.config("odd/");
  assert.equal("isAdmin" in {}, false);
  assert.equal(JSON.stringify(config.current), '{"a":{"__proto__":{"isAdmin":true}}}');
  await client.call("HSET", "odd", "__proto__", "x");
  assert.deepEqual(Object.entries(await client.hash("odd").getAll()), [["__proto__", "x"]]);
});

test("a lock is lost when its key is deleted, and announce does not recreate the key", async () => {
  const election = client.election("deposed");
  const term = await election.campaign("one");
  await term.announce("two");
  assert.equal(await election.leader(), "two");
  await other.delete(term.key);
  await assert.rejects(term.announce("three"), { code: "NOLEASE" });
  assert.deepEqual([term.signal.aborted, await election.leader()], [true, null]);

  const lock = await client.lock("broken");
  await Promise.all([once(lock.signal, "abort"), other.delete(lock.key)]);
  assert.match(lock.signal.reason.message, /its key broken\/\w+ was deleted/);
});

test("a lock overwrites no key under its name", async () => {
  await using lease = await client.lease();
  const keys = Array.from({ length: 20 }, (_, i) => `orders/${(lease.id + i).toString(16)}`);
  await client.setMany(keys.map((key) => [key, "paid"] as const));
  await assert.rejects(client.lock("orders"), { message: /holds other data/ });
  assert.equal(await client.call("EXISTS", ...keys), keys.length);
});

test("call takes XREAD without BLOCK, whatever its streams are named", async () => {
  assert.equal(await client.call("XREAD", "STREAMS", "block", 0), null);
});

test("watching a list on a new store does not miss the first write", async () => {
  await using empty = await LiveServer.start();
  await using early = new KvClient(`127.0.0.1:${empty.port}`);
  const lists = early.service("db").instances(AbortSignal.timeout(30_000));
  await lists.next();
  await early.set("services/db/a", '{"address":"a"}');
  assert.deepEqual(await take(lists, 1), [[{ address: "a" }]]);
});

test("a loop over leaders or instances whose signal is aborted ends without an error", async () => {
  const signal = AbortSignal.abort();
  assert.equal((await client.election("none").leaders(signal).next()).done, true);
  assert.equal((await client.service("none").instances(signal).next()).done, true);
});
