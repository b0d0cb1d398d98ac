import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { BadServer } from "../support/clients/bad-server.ts";
import type { MockReply } from "../support/clients/replies.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";
import { FaultProxy } from "./fault-proxy.ts";

/** The client's hashes, lists, sets and sorted sets, against a real node. */
let node: LiveServer;
let client: KvClient;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
});

after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

interface User {
  name: string;
  visits: number;
  role?: "admin" | "editor";
  photo?: Uint8Array;
}

const asBytes = { as: "bytes" } as const;

test("a hash has typed fields, which may expire one by one", async () => {
  const user = client.hash<User>("user");
  assert.deepEqual([await user.getAll(), await user.get("name"), await user.size()], [{}, null, 0]);
  assert.equal(await user.set({ name: "Ada", visits: 1 }), true);
  assert.equal(await user.increment("visits", 2), 3);
  assert.deepEqual(await user.getAll(), { name: "Ada", visits: "3" });
  assert.deepEqual(await user.getMany(["role", "name"]), [null, "Ada"]);
  assert.equal(await user.set({ role: "admin", name: "Bob" }, { ifAbsent: true }), false);
  assert.equal(await user.set({ role: "admin" }, { ifPresent: true }), false);
  assert.equal(await user.set({ role: "admin" }, { ttl: 60_000, ifAbsent: true }), true);
  const leftMs = await user.ttl("role");
  assert.ok(leftMs !== null && leftMs > 0 && leftMs <= 60_000, String(leftMs));
  assert.equal(await user.set({ role: "editor" }, { keepTtl: true }), true);
  assert.equal(await user.persist("role"), true);
  assert.deepEqual([await user.ttl("role"), await user.ttl("photo")], [Number.POSITIVE_INFINITY, null]);
  assert.deepEqual([await user.expire("photo", 1_000), await user.expire("role", 60_000)], [false, true]);
  assert.deepEqual([await user.has("role"), await user.delete(["role", "photo"])], [true, 1]);
  await assert.rejects(client.hash("user").increment("name"), { code: "ERR", applied: "no" });
  await assert.rejects(client.list("user").pop(), { code: "WRONGTYPE", applied: "no" });
});

test("bytes round-trip through each collection, alone and in a transaction", async () => {
  const bytes = Buffer.from([0, 255, 13, 10, 128]);
  await client.hash<User>("bytes:hash").set({ photo: bytes });
  await client.list("bytes:list").push([bytes, bytes]);
  await client.setOf("bytes:set").add(bytes);
  await client.sortedSet("bytes:scores").add([[bytes, 1.5]]);
  assert.deepEqual(await client.hash<User>("bytes:hash").getAll(asBytes), { photo: bytes });
  assert.deepEqual(await client.hash<User>("bytes:hash").scan(asBytes).toArray(), [["photo", bytes]]);
  assert.deepEqual(await client.list("bytes:list").pop(asBytes), bytes);
  assert.deepEqual(await client.setOf("bytes:set").getAll(asBytes), [bytes]);
  assert.deepEqual(await client.sortedSet("bytes:scores").range(asBytes).toArray(), [[bytes, 1.5]]);
  const results = await client
    .transaction()
    .add((keys) => keys.hash<User>("bytes:hash").get("photo", asBytes))
    .add((keys) => keys.hash<User>("user").getAll())
    .add((keys) => keys.list("bytes:list").range(0, -1, asBytes))
    .add((keys) => keys.setOf("text:set").add(["a"]))
    .add((keys) => keys.setOf("text:set").getAll())
    .commit();
  assert.deepEqual(results, [bytes, { name: "Ada", visits: "3" }, [bytes], 1, ["a"]]);
});

test("a list has the methods of an array", async () => {
  const list = client.list("list");
  const array: string[] = [];
  assert.deepEqual([await list.pop(), await list.shift(), await list.range()], [null, null, []]);
  assert.equal(await list.push(["a", "b"]), array.push("a", "b"));
  assert.equal(await list.unshift(["c", "d"]), array.unshift("c", "d"));
  assert.equal(await list.push(1), array.push("1"));
  assert.equal(await list.push([]), array.length);
  assert.deepEqual(await list.range(), array);
  assert.deepEqual([await list.pop(), await list.shift()], [array.pop(), array.shift()]);
  assert.deepEqual(await list.range(-2), array.slice(-2));
  await list.trim(0, 1);
  assert.deepEqual([await list.delete("a"), await list.range()], [1, ["d"]]);
  const many = Array.from({ length: 250 }, (_, i) => String(i));
  await client.list("many").push(many);
  assert.deepEqual(await client.list("many").scan().toArray(), many);
});

test("a set holds each member once", async () => {
  const roles = client.setOf<"admin" | "editor">("roles");
  assert.deepEqual([await roles.getAll(), await roles.pop()], [[], null]);
  assert.deepEqual([await roles.add(["admin", "editor"]), await roles.add("admin")], [2, 0]);
  assert.deepEqual([await roles.has("editor"), await roles.delete("editor")], [true, 1]);
  assert.deepEqual([await roles.size(), await roles.pop(), await roles.size()], [1, "admin", 0]);
  const many = Array.from({ length: 1_000 }, (_, i) => `m${i}`);
  await client.setOf("many:set").add(many);
  const seen: string[] = [];
  for await (const member of client.setOf("many:set")) seen.push(member);
  assert.deepEqual(seen.sort(), many.sort());
  assert.deepEqual(await client.setOf("many:set").scan({ match: "m99?" }).toArray().then(sorted), [
    ...Array.from({ length: 10 }, (_, i) => `m99${i}`),
  ]);
});

function sorted<T>(all: readonly T[]): T[] {
  return [...all].sort();
}

test("a sorted set orders members by score and supports conditional updates", async () => {
  const scores = client.sortedSet("scores");
  assert.deepEqual(
    [await scores.popMin(), await scores.score("Ada"), await scores.rank("Ada")],
    [null, null, null],
  );
  assert.equal(await scores.add({ Ada: 90, Bob: 70, Cleo: 80 }), 3);
  assert.equal(await scores.add({ Ada: 10, Bob: 75 }, { ifGreater: true }), 1);
  assert.equal(await scores.add(new Map([["Dan", Number.POSITIVE_INFINITY]]), { ifPresent: true }), 0);
  assert.equal(await scores.increment("Bob", 0.5), 75.5);
  assert.deepEqual([await scores.rank("Ada"), await scores.rank("Ada", { reverse: true })], [2, 0]);
  assert.deepEqual(await scores.range({ min: "(75.5", max: 80 }).toArray(), [["Cleo", 80]]);
  assert.deepEqual(
    [await scores.popMax(), await scores.popMin()],
    [
      ["Ada", 90],
      ["Bob", 75.5],
    ],
  );
  assert.deepEqual([await scores.delete(["Cleo", "Ada"]), await scores.size()], [1, 0]);
});

test("ranges of any size are complete, ordered and free of duplicates, even with equal scores", async () => {
  const scores = client.sortedSet("ties");
  // Longer than a page: 5 members with different scores, 330 with the same one, and 115 in groups of ten.
  const all = Array.from({ length: 450 }, (_, i): [string, number] => [
    `m${1_000 + i}`,
    i < 5 ? i : i < 335 ? 5 : 6 + Math.floor(i / 10),
  ]);
  await scores.add(all);
  const backwards = all.toReversed();
  assert.deepEqual(await scores.range().toArray(), all);
  assert.deepEqual(await scores.range({ reverse: true }).toArray(), backwards);
  for (const [offset, limit] of [
    [0, 100],
    [3, 101],
    [5, 300],
    [7, 500],
    [340, 7],
    [500, 5],
    [0, 0],
  ] as const) {
    const shown = `offset ${offset}, limit ${limit}`;
    const end = offset + limit;
    assert.deepEqual(await scores.range({ offset, limit }).toArray(), all.slice(offset, end), shown);
    const back = await scores.range({ offset, limit, reverse: true }).toArray();
    assert.deepEqual(back, backwards.slice(offset, end), shown);
  }
  assert.deepEqual(
    await scores.range({ min: 5, max: "(45" }).toArray(),
    all.filter(([, s]) => s >= 5 && s < 45),
  );
  const names = all.map(([name]) => name);
  await client.sortedSet("names").add(names.map((name) => [name, 0] as const));
  assert.deepEqual(await client.sortedSet("names").rangeByMember().toArray(), names);
  const part = client
    .sortedSet("names")
    .rangeByMember({ min: "m1100", max: "m1350", reverse: true, offset: 2 });
  assert.deepEqual(await part.toArray(), names.slice(100, 349).reverse());
});

test("remaining members are returned once, even if earlier ones are removed meanwhile", async () => {
  const cases = [
    { ties: 1, reverse: true },
    { ties: 7, reverse: false },
    { ties: 1_000, reverse: true },
  ];
  for (const { ties, reverse } of cases) {
    const scores = client.sortedSet(`moving:${ties}`);
    const all = Array.from({ length: 250 }, (_, i) => [`m${1_000 + i}`, Math.floor(i / ties)] as const);
    await scores.add(all);
    const seen: string[] = [];
    for await (const [member] of scores.range({ reverse })) {
      seen.push(member);
      // Some stay, so that pages begin anywhere.
      if (seen.length % 3 !== 0) await scores.delete(member);
    }
    const names = all.map(([name]) => name);
    assert.deepEqual(seen, reverse ? names.reverse() : names, `${ties} with the same score`);
  }
});

test("a pop whose reply was lost gives the same element again, and takes no other", async () => {
  await client.list("queue").push(["first", "second"]);
  await client.setOf("bag").add(["a", "b", "c"]);
  await client.sortedSet("line").add({ first: 1, second: 2 });
  await using proxy = await FaultProxy.before(node.port);
  // No other address is given, so all connections go through the proxy.
  await using other = new KvClient({ addresses: [proxy.address], translateAddress: () => proxy.address });
  /** Drops the reply to `pop`, which the node executes, leaving `size` elements. */
  const losing = async <T>(pop: () => Promise<T>, size: () => Promise<number>, left: number): Promise<T> => {
    // Opens the connections for writes and for reads: while replies are held, none can be opened.
    await Promise.all([other.set("a", 1), other.get("a")]);
    const { retries } = other.stats;
    proxy.begin("hold");
    const popped = pop();
    popped.catch(() => {});
    await until(async () => (await size()) === left, 0);
    proxy.begin("kill");
    proxy.begin("none");
    await popped.finally(() => assert.ok(other.stats.retries > retries, "it was sent again"));
    assert.equal(await size(), left);
    return popped;
  };
  const [queue, line, bag] = [client.list("queue"), client.sortedSet("line"), client.setOf("bag")];
  assert.equal(
    await losing(
      () => other.list("queue").shift(),
      () => queue.size(),
      1,
    ),
    "first",
  );
  assert.deepEqual(
    await losing(
      () => other.sortedSet("line").popMin(),
      () => line.size(),
      1,
    ),
    ["first", 1],
  );
  const drawn = await losing(
    () => other.setOf("bag").pop(),
    () => bag.size(),
    2,
  );
  assert.equal(await bag.has(drawn!), false);
  await queue.push("x".repeat(limits.sessionReplyBytesMax));
  const large = losing(
    () => other.list("queue").pop(),
    () => queue.size(),
    1,
  );
  await assert.rejects(large, { code: "REPLY_NOT_KEPT", applied: "yes" });
});

test("a transaction takes one operation at a time, under its prefix, and nothing else", async () => {
  const app = client.prefix("app:");
  const results = await app
    .transaction()
    .set("stock", 3)
    .add((keys) => keys.hash<Record<string, number>>("cart").increment("lamp"))
    .add((keys) => keys.getMany(["stock", "none"]))
    .add((keys) => keys.sortedSet("sold").popMin())
    .commit();
  assert.deepEqual(results, [true, 1, ["3", null], null]);
  assert.deepEqual(await client.hash("app:cart").getAll(), { lamp: "1" });
  const transaction = client.transaction().set("a", 1);
  const wrong = { code: "ERR", message: /^add: expected a function that returns one operation/ };
  assert.throws(() => transaction.add(() => Promise.resolve(1)), wrong);
  assert.throws(() => transaction.add(async (keys) => keys.list("l").push("a")), wrong);
  assert.throws(() => transaction.add((keys) => keys.sortedSet("s").range().toArray()), wrong);
  assert.throws(() => transaction.add((keys) => [keys.get("a"), keys.get("b")][1]!), wrong);
  assert.throws(() => transaction.add((keys) => keys.transaction().set("a", 2).commit()), wrong);
  assert.throws(() => transaction.add((keys) => keys.set("a", 2, { w: 1 })), /commit\(\{ w \}\)/);
  assert.deepEqual(await transaction.commit(), [true], "what was refused is not a part of it");
});

test("invalid arguments from untyped code are rejected, and no element is lost", async () => {
  const list = client.list("strict") as unknown as Record<string, (...given: unknown[]) => Promise<unknown>>;
  await assert.rejects(list.push!(1, 2), { code: "ERR", message: /push\(\[a, b\]\)/ });
  await assert.rejects(list.push!("a", "b"), { code: "ERR" });
  await assert.rejects(list.push!("a", { tll: 1 }), { code: "ERR", message: /tll/ });
  await assert.rejects(list.push!({ a: 1 }), { code: "ERR", applied: "no" });
  assert.equal(await client.has("strict"), false);
  const hash = client.hash("strict") as unknown as typeof list;
  assert.throws(() => hash.set!("name", 5), { code: "ERR", message: /got string/ });
  assert.equal(await client.has("strict"), false);
  await hash.set!(new Map([["name", "Ada"]]));
  assert.deepEqual(await hash.getAll!(), { name: "Ada" });
  await client.delete("strict");
  await client.list("strict").push("a");
  await assert.rejects(list.pop!(5), { code: "ERR" });
  assert.equal(await client.list("strict").size(), 1);
});

test("a RESP2-only server gives the same results", async () => {
  const said: Readonly<Record<string, MockReply>> = {
    HGETALL: ["name", "Ada", "visits", "3"],
    SMEMBERS: ["a", "b"],
    ZRANGE: ["Ada", "1.5", "Bob", "inf"],
    ZSCORE: "inf",
    ZPOPMIN: ["Ada", "1.5"],
  };
  await using server = await BadServer.start(([name]) =>
    name === "PING" ? "+PONG" : (said[name!] ?? `-ERR unknown command '${name}'`),
  );
  await using old = new KvClient(server.address);
  assert.deepEqual(await old.hash("a").getAll(), { name: "Ada", visits: "3" });
  assert.deepEqual(await old.setOf("a").getAll(), ["a", "b"]);
  const both = [
    ["Ada", 1.5],
    ["Bob", Number.POSITIVE_INFINITY],
  ];
  assert.deepEqual(await old.sortedSet("a").range().toArray(), both);
  assert.equal(await old.sortedSet("a").score("Ada"), Number.POSITIVE_INFINITY);
  assert.deepEqual(await old.sortedSet("a").popMin(), ["Ada", 1.5]);
});

interface Mail {
  to: string;
  tries?: number;
}

test("a stream has typed entries, which are fetched page by page in both directions", async () => {
  const mails = client.stream<Mail>("mails");
  const ids: string[] = [];
  for (let i = 0; i < 250; i++) ids.push(await mails.add({ to: `user ${i}`, tries: i }));
  assert.deepEqual(
    (await mails.range().toArray()).map(({ id }) => id),
    ids,
  );
  const last = await mails.range({ reverse: true, limit: 101 }).toArray();
  assert.deepEqual(
    [last.length, last[100]!.id, last[0]!.fields],
    [101, ids[149], { to: "user 249", tries: "249" }],
  );
  const some = await mails.range({ from: ids[10]!, to: ids[12]! }).toArray();
  assert.deepEqual(
    some.map(({ fields }) => fields.to),
    ["user 10", "user 11", "user 12"],
  );
  assert.deepEqual(
    [await mails.delete(ids.slice(0, 2)), await mails.trim(100), await mails.size()],
    [2, 148, 100],
  );
  await mails.add({ to: "last" }, { maxLength: 10 });
  assert.ok((await mails.size()) <= 101);
});

test("consumers share the entries of a stream, and claim those that one of them left pending", async () => {
  const mails = client.stream<Mail>("shared");
  for (let i = 0; i < 30; i++) await mails.add({ to: `${i}` });
  // This program gets an entry, and dies before it is done.
  const dead = client.consume<Mail>("shared", "senders", { count: 1 });
  const { value } = await dead.next();
  assert.deepEqual(value?.fields, { to: "0" });
  const done: string[] = [];
  const end = new AbortController();
  const work = async (): Promise<void> => {
    const options = { signal: end.signal, count: 3, takeOver: 1_000 };
    for await (const mail of client.consume<Mail>("shared", "senders", options)) {
      done.push(mail.fields.to!);
      await mail.done();
      if (done.length === 31) end.abort();
    }
  };
  const workers = [work(), work()];
  await until(() => done.length >= 30, 10);
  await mails.add({ to: "later" });
  await Promise.all(workers);
  assert.deepEqual(new Set(done), new Set([...Array.from({ length: 30 }, (_, i) => `${i}`), "later"]));
  assert.equal(done.length, 31);
  // Only the dead one is still a consumer of the group.
  const groups = (await client.call("XINFO", "CONSUMERS", "shared", "senders")) as unknown[];
  assert.equal(groups.length, 1);
});

test("a range keeps to its limit when the loop deletes each member", async () => {
  const scores = client.sortedSet("drained");
  await scores.add(Array.from({ length: 400 }, (_, i) => [`m${i}`, i] as const));
  let count = 0;
  for await (const [member] of scores.range({ limit: 150 })) count += Number(await scores.delete(member));
  assert.equal(count, 150);
});
