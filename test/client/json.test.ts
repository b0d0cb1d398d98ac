import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { z } from "zod";
import { KvClient } from "../../src/client/api/client.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";

/** JSON documents in the client's operations, watches, ranges and live configuration, against a real node. */
let node: LiveServer;
let client: KvClient;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
});
beforeEach(() => client.call("FLUSHALL"));
after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

test("documents are read and changed by path, under a view's prefix", async () => {
  const { json } = client.prefix("app:");
  assert.deepEqual([await json.get("u"), await json.getAll("u", "$.*")], [null, []]);
  assert.equal(await json.set("u", "$", { name: "Ada", visits: 1, admin: false, tags: [] }), true);
  assert.equal(await json.set("u", "$.name", "Bob", { ifAbsent: true }), false);
  assert.equal(await json.set("u", "$.age", 36, { ifPresent: true }), false);
  assert.equal(await json.set("u", "$.no.parent", 1), false);
  assert.deepEqual(
    [await json.increment("u", "$.visits"), await json.increment("u", "$.visits", 0.5)],
    [2, 2.5],
  );
  assert.deepEqual([await json.toggle("u", "$.admin"), await json.toggle("u", "$.admin")], [true, false]);
  assert.deepEqual([await json.push("u", "$.tags", "a"), await json.push("u", "$.tags", ["b"])], [1, 2]);
  assert.deepEqual(await json.getAll("u", "$.tags[*]"), ["a", ["b"]]);
  for (const last of [["b"], "a", null]) assert.deepEqual(await json.pop("u", "$.tags"), last);
  for (const path of ["$.name", "$.absent"] as const) {
    const results = [
      json.increment("u", path),
      json.toggle("u", path),
      json.push("u", path, 1),
      json.pop("u", path),
    ];
    assert.deepEqual(await Promise.all(results), [null, null, null, null]);
  }
  assert.equal(await json.merge("u", "$", { visits: null, home: { city: "Köln" } }), true);
  assert.equal(await json.delete("u", "$.tags"), 1);
  assert.deepEqual(await client.json.get("app:u"), { name: "Ada", admin: false, home: { city: "Köln" } });
  assert.deepEqual([await json.get("u", "$.admin"), await json.get("u", "$.absent")], [false, null]);
  await client.set("app:text", "{}");
  assert.deepEqual(await json.getMany(["absent", "u", "text"], "$.name"), [null, "Ada", null]);
  assert.deepEqual(await json.getMany([]), []);
});

test("64-bit integers survive a read-modify-write", async () => {
  const text = '{"id":9007199254740993,"min":-9223372036854775808,"double":1e16,"n":1}';
  await client.call("JSON.SET", "d", "$", text);
  const read = await client.json.get<object>("d");
  assert.deepEqual(read, { id: 9007199254740993n, min: -(2n ** 63n), double: 1e16, n: 1 });
  await client.json.set("d", "$", { ...read, n: 2 });
  assert.equal(await client.call("JSON.GET", "d"), text.replace('"n":1', '"n":2'));
  assert.equal(await client.json.increment<bigint>("d", "$.id", 2n), 9007199254740995n);
});

test("set, merge and push accept what JSON.stringify accepts", async () => {
  const { json } = client;
  const user = { phone: undefined, created: new Date(0), list: [undefined, Number.NaN], slash: "\\ud800" };
  const expected = JSON.parse(JSON.stringify(user));
  await json.set("u", "$", { set: user, merged: { phone: "1" }, pushed: [] });
  await json.merge<{ phone?: string; created: Date }>("u", "$.merged", user);
  await json.push("u", "$.pushed", user);
  assert.deepEqual(await json.get("u"), {
    set: expected,
    merged: { ...expected, phone: "1" },
    pushed: [expected],
  });
  await json.set("u", "$", { "\udc00": "\ud83d😀" });
  assert.deepEqual(await json.get("u"), { "\ufffd": "\ufffd😀" });
});

test("every way to read a document returns 64-bit integers exactly", async () => {
  const max = 2n ** 64n - 1n;
  await client.json.set("d", "$", { n: max - 1n, list: [max] });
  const { json } = client;
  assert.equal(await json.increment<bigint>("d", "$.n"), max);
  assert.deepEqual([await json.getAll("d", "$.n"), await json.getMany(["d"], "$.n")], [[max], [max]]);
  assert.equal((await json.getWithRevision("d", "$.n"))!.value, max);
  const transaction = client.transaction().json.pop("d", "$.list").json.increment<bigint>("d", "$.n", -1n);
  assert.deepEqual(await transaction.commit(), [max, max - 1n]);
});

test("ttl is set together with a document, and only if the write is applied", async () => {
  const app = client.prefix("app:");
  const minutes = async (): Promise<number> => Math.round((await app.ttl("d"))! / 60_000);
  assert.equal(await app.json.set("d", "$", { n: 1 }, { ttl: 60_000, ifAbsent: true }), true);
  assert.equal(await app.json.set("d", "$", { n: 2 }, { ttl: 600_000, ifAbsent: true }), false);
  assert.equal(await app.json.set("d", "$.no.parent", 1, { ttl: 600_000 }), false);
  assert.equal(await app.json.merge("d", "$", { n: 3 }, { ttl: 600_000, ifRevision: 0 }), null);
  await app.json.set("d", "$", { n: 4 });
  await app.json.set("d", "$", { n: 5 }, { keepTtl: true });
  assert.equal(await minutes(), 1);
  await using watch = app.watch("d");
  await watch.ready;
  assert.equal(await app.json.merge("d", "$", { n: 6 }, { ttl: 120_000 }), true);
  assert.equal(await minutes(), 2);
  await app.json.set("d", "$.n", 7, { ttl: 20 });
  for (const expected of ['{"n":6}', '{"n":7}', null])
    assert.equal((await watch.next()).value!.value, expected);
  assert.equal(await client.call("JSON.SET", "past", "$", "1", "PXAT", 1, "IFREV", 0), 0);
  assert.equal(await client.has("past"), false);
});

test("the history has a large document as it was before a write that added a TTL", async () => {
  const text = "x".repeat(100_000);
  await using watch = client.watch("d");
  await watch.ready;
  const at = (await client.json.set("d", "$", { n: 1, text }, { ifRevision: 0 }))!;
  await client.json.set("d", "$.n", "longer", { ttl: 60_000 });
  await client.transaction().persist("d").json.merge("d", "$", { n: null }, { ttl: 60_000 }).commit();
  const earlier = async (revision: number): Promise<unknown> =>
    JSON.parse((await client.range("d", { at: revision }).toArray())[0]!.value);
  assert.deepEqual(
    [await earlier(at), await earlier(at + 1)],
    [
      { n: 1, text },
      { n: "longer", text },
    ],
  );
});

test("ifRevision makes set, merge and delete a compare-and-set", async () => {
  const { json } = client.prefix("app:");
  assert.equal(await json.getWithRevision("d"), null);
  const created = (await json.set("d", "$", { n: 0 }, { ifRevision: 0, ttl: 60_000 }))!;
  assert.deepEqual(await json.getWithRevision("d"), { value: { n: 0 }, revision: created });
  assert.deepEqual(await json.getWithRevision("d", "$.absent"), { value: null, revision: created });
  assert.equal(await json.set("d", "$", { n: 9 }, { ifRevision: 0 }), null);
  const add = async (): Promise<void> => {
    const { value, revision } = (await json.getWithRevision<{ n: number }>("d"))!;
    if ((await json.set("d", "$.n", value.n + 1, { ifRevision: revision })) === null) await add();
  };
  await Promise.all(Array.from({ length: 10 }, add));
  const { value, revision } = (await json.getWithRevision("d", "$.n"))!;
  assert.equal(value, 10);
  assert.equal(await json.merge("d", "$", { m: 1 }, { ifRevision: created }), null);
  const merged = (await json.merge("d", "$", { m: 1 }, { ifRevision: revision }))!;
  assert.equal(await json.delete("d", "$", { ifRevision: revision }), 0);
  assert.equal(await json.delete("d", "$.n", { ifRevision: merged }), 1);
  assert.deepEqual(await json.get("d"), { m: 1 });
  await client.set("app:text", "1");
  await assert.rejects(json.getWithRevision("text"), { code: "WRONGTYPE" });
  await assert.rejects(json.set("text", "$", 1, { ifRevision: 0 }), { code: "WRONGTYPE" });
});

test("the condition of a document applies only to its own command, also in a branch", async () => {
  const app = client.prefix("app:");
  const decide = (revision: number) =>
    app
      .transaction()
      .if("d", "revision", "=", revision)
      .do((tx) =>
        tx.json
          .set("d", "$", { n: 9 }, { ifRevision: 1e9, ttl: 1 })
          .json.set("d", "$", { n: 1 }, { ifRevision: 0, ttl: 60_000 })
          .increment("writes"),
      )
      .else((tx) => tx.json.getWithRevision<{ n: number }>("d"))
      .commit();
  const first = await decide(0);
  const { revision } = (await app.getWithRevision("writes"))!;
  assert.deepEqual(first, { held: true, results: [null, revision, 1] });
  assert.deepEqual(await decide(0), { held: false, results: [{ value: { n: 1 }, revision }] });
});

test("merge deletes a member only for null, and not for a value that serializes to it", async () => {
  const { json } = client;
  const stored = { a: 1, b: { c: 2 } };
  await json.set("d", "$", stored);
  const refusal = { code: "ERR", applied: "no", message: /JSON cannot hold|toJSON returns null/ };
  const converted = [null, Number.NaN].map((result) => ({ toJSON: () => result }));
  for (const value of [
    Number.NaN,
    Infinity,
    -Infinity,
    Object(Number.NaN),
    new Date(Number.NaN),
    ...converted,
  ])
    for (const [path, patch] of [
      ["$", value],
      ["$.a", value],
      ["$", { a: value }],
      ["$", { a: 2, b: { toJSON: () => ({ c: value }) } }],
    ] as const) {
      await assert.rejects(json.merge("d", path, patch), refusal);
      assert.throws(() => client.transaction().json.merge("d", path, patch), refusal);
    }
  assert.deepEqual(await json.get("d"), stored);
  await json.merge("d", "$", { a: null, b: [Number.NaN, { c: Number.NaN }] });
  assert.deepEqual(await json.get("d"), { b: [null, { c: null }] });
});

test("an invalid path, value or option rejects and changes nothing", async () => {
  const { json } = client;
  await json.set("d", "$", { a: 1 });
  const refusal = (message: RegExp): object => ({ code: "ERR", applied: "no", message });
  await assert.rejects(json.merge("d", "$", undefined), refusal(/cannot hold undefined/));
  await assert.rejects(json.increment("d", "$.a", Number.NaN), refusal(/cannot hold NaN/));
  await assert.rejects(json.get("d", ".a" as never), refusal(/^path: expected "\$"/));
  await assert.rejects(json.set("d", { a: 2 } as never, undefined), refusal(/^path: expected "\$"/));
  await assert.rejects(json.set("d", "$", 1, { tll: 5 } as never), refusal(/^tll: unknown option/));
  await assert.rejects(json.set("d", "$", 1, { ttl: 0 }), refusal(/invalid expire time/));
  await assert.rejects(json.merge("d", "$", 1, { ttl: 1.5 }), refusal(/not an integer/));
  await assert.rejects(json.set("d", "$", 1, { ttl: 5, keepTtl: true }), refusal(/syntax error/));
  await assert.rejects(json.set("d", "$", 1, { ifRevision: 0, ifAbsent: true }), refusal(/syntax error/));
  assert.throws(() => client.transaction().json.set("d", "$", undefined), refusal(/undefined/));
  assert.deepEqual(await json.get("d"), { a: 1 });
});

test("a transaction can contain operations on documents", async () => {
  const results = await client
    .transaction()
    .add(({ json }) => json.set("d", "$", { n: 1, list: ["ü"] }, { ifAbsent: true }))
    .expire("d", 60_000)
    .add(({ json }) => json.increment("d", "$.n"))
    .add(({ json }) => json.pop("d", "$.list"))
    .add(({ json }) => json.get("d"))
    .get("absent", { as: "bytes" })
    .commit();
  assert.deepEqual(results, [true, true, 2, "ü", { n: 2, list: [] }, null]);
});

test("the cache serves a new object for each read, until the document changes", async () => {
  await using cached = new KvClient(`127.0.0.1:${node.port}`, { cache: true });
  const served = async (): Promise<string | undefined> =>
    /json\.get:calls=(\d+)/i.exec(String(await client.call("INFO", "commandstats")))?.[1];
  await client.json.set("d", "$", { n: 1 });
  await until(async () => {
    const before = await served();
    (await cached.json.get<{ n: number }>("d"))!.n++;
    return before !== undefined && before === (await served());
  });
  assert.deepEqual([await cached.json.get("d"), await cached.json.get("d", "$.n")], [{ n: 1 }, 1]);
  await cached.json.increment("d", "$.n");
  assert.deepEqual(await cached.json.get("d"), { n: 2 });
  await client.json.increment("d", "$.n");
  await until(async () => (await cached.json.get("d", "$.n")) === 3);
});

test("watches and ranges deliver the text of a document", async () => {
  await client.json.set("w/d", "$", { n: 1 });
  await client.set("w/s", "{}");
  const entries = await client.range("w/").toArray();
  assert.deepEqual(
    entries.map(({ value, isDocument, collection }) => [value, isDocument, collection]),
    [
      ['{"n":1}', true, undefined],
      ["{}", undefined, undefined],
    ],
  );
  await using watch = client.watch("w/d", { initial: true });
  await watch.ready;
  await client.json.increment("w/d", "$.n");
  await client.json.delete("w/d", "$");
  for (const expected of [
    ['{"n":1}', null, true],
    ['{"n":2}', '{"n":1}', true],
    [null, '{"n":2}', undefined],
  ]) {
    const { value, previous, isDocument } = (await watch.next()).value!;
    assert.deepEqual([value, previous, isDocument], expected);
  }
});

test("a configuration follows documents, whose types are exact", async () => {
  await client.call("JSON.SET", "c/load", "$", "2.0");
  await client.json.set("c/pool", "$", { max: 8, id: 2n ** 60n });
  await using config = await client.config("c");
  assert.deepEqual({ ...config.current }, { load: 2, pool: { max: 8, id: String(2n ** 60n) } });
  const changed = config.changes().next();
  await client.json.merge("c/pool", "$", { max: 9, id: null });
  assert.deepEqual((await changed).value!.pool, { max: 9 });
  await assert.rejects(client.config("c", { schema: z.object({ load: z.string() }) }), /c\/: load/);
});

test("a configuration that rewrites a document keeps its 64-bit integers", async () => {
  const id = 2n ** 60n + 1n;
  await client.json.set("c/d", "$", { id, text: String(id), users: [{ id }] });
  await using config = await client.config<{ d: { users: object[] } }>("c");
  const { d } = config.current;
  await config.set("d", { ...d, users: [{ id: "7" }, ...d.users] });
  assert.deepEqual(await client.json.get("c/d"), { id, text: String(id), users: [{ id: "7" }, { id }] });
});

test("a configuration rewrites a long array of 64-bit integers, and keeps a string with the same digits", async () => {
  const ids = Array.from({ length: 100_000 }, (_, i) => 2n ** 60n + BigInt(i));
  const document = { ids: [...ids, String(ids[0])] };
  await client.json.set("c/d", "$", document);
  await using config = await client.config<{ d: object }>("c");
  await config.set("d", config.current.d);
  assert.deepEqual(await client.json.get("c/d"), document);
});

test("a configuration sets a field inside its document", async () => {
  await client.call("JSON.SET", "c/d", "$", '{"load":2.0,"hosts":["a"],"off":null}');
  await using config = await client.config<{ d: Record<string, unknown> }>("c");
  const set = (values: Record<string, unknown>): Promise<void> => config.set(values);
  await set({ "d/hosts/0": "b", "d/new/x": 1, "d/new/y": "2", 'd/off/a."b': true });
  const text = '{"load":2.0,"hosts":["b"],"off":{"a.\\"b":true},"new":{"x":1,"y":"2"}}';
  assert.equal(await client.call("JSON.GET", "c/d"), text);
  assert.deepEqual(config.current.d, JSON.parse(text));
  await assert.rejects(set({ "d/hosts/1": "c" }), /the array has no index 1/);
  assert.deepEqual(await client.call("KEYS", "*"), ["c/d"]);

  await client.set("c/d/load", "3");
  await set({ "d/load": 4, "d/off": false });
  assert.deepEqual(
    [await client.get("c/d/load"), await client.json.getAll("c/d", "$['load','off']")],
    ["4", [2, false]],
  );
  await set({ d: { only: 1 } });
  assert.deepEqual([await client.json.get("c/d"), config.current.d], [{ only: 1 }, { only: 1 }]);
});
