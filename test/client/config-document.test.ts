import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { z } from "zod";
import { KvClient } from "../../src/client/api/client.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";

/** A live configuration together with the document, the lock and other keys of its name. */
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

function shows(config: { readonly current: unknown }, expected: object): Promise<unknown> {
  return until(() => JSON.stringify(config.current) === JSON.stringify(expected));
}

test("a configuration follows the document of its name, and nested keys take precedence", async () => {
  const schema = z.object({ checkout: z.boolean().default(true), burst: z.number().default(1) });
  for (const [view, name, key] of [
    [client, "flags", "flags"],
    [client, "slash/", "slash/"],
    [client, "app:", "app:"],
    [client.prefix("tenant:"), "flags", "flags"],
    [client.prefix("view"), "", ""],
  ] as const) {
    await view.json.set(key, "$", { checkout: false });
    await using config = await view.config(name, { schema });
    assert.deepEqual(config.current, { checkout: false, burst: 1 });
    await view.json.set(key, "$.burst", 2);
    await shows(config, { checkout: false, burst: 2 });
    await view.set(`${name}${/[/:]$/.test(name) ? "" : "/"}burst`, 3);
    await shows(config, { checkout: false, burst: 3 });
    await view.delete(key);
    await shows(config, { checkout: true, burst: 3 });
    await view.json.set(key, "$", { checkout: false, burst: 4 });
    await shows(config, { checkout: false, burst: 3 });
  }
});

test("a name with a trailing slash neither reads, watches nor changes the document above it", async () => {
  const schema = z.record(z.string(), z.boolean());
  for (const [view, name] of [
    [client, "tenant/7/"],
    [client.prefix("tenant/"), "7/"],
    [client.prefix("tenant/7"), "/"],
    [client.prefix("tenant/7/"), ""],
  ] as const) {
    await client.call("FLUSHALL");
    await client.json.set("tenant/7", "$", { name: "Acme" });
    await using config = await view.config(name, { schema, onRefused: assert.ifError });
    await client.json.set("tenant/7", "$.apiKey", "private");
    await config.set("name", true);
    assert.deepEqual(config.current, { name: true });
    await client.delete("tenant/7/name");
    await shows(config, {});
    assert.deepEqual(await client.json.get("tenant/7"), { name: "Acme", apiKey: "private" });
  }
});

test("set stores null only for null or a toJSON that returns it", async () => {
  await using config = await client.config("flags");
  for (const value of [Number.NaN, Object(Infinity), new Date(Number.NaN), { toJSON: () => Number.NaN }])
    for (const placed of [value, [value], { value }])
      await assert.rejects(config.set("a", placed), { code: "ERR", message: /^a: .*JSON cannot hold/ });
  await config.set({ b: null, c: { toJSON: () => null } });
  assert.deepEqual({ ...config.current }, { b: null, c: null });
});

test("set changes the document in place, and accepts what JSON.stringify accepts", async () => {
  await client.json.set("flags", "$", { a: 1 });
  await using config = await client.config("flags");
  const id = 2n ** 63n + 1n;
  await config.set({ a: 2, "b/c": { at: new Date(0), none: undefined }, id });
  const stored = { a: 2, b: { c: { at: "1970-01-01T00:00:00.000Z" } }, id };
  assert.deepEqual({ ...config.current }, { ...stored, id: String(id) });
  assert.deepEqual([await client.call("KEYS", "*"), await client.json.get("flags")], [["flags"], stored]);
});

test("a transaction on the document and on nested keys is never seen in part", async () => {
  const seen: string[] = [];
  const schema = z.looseObject({}).transform((value) => seen.push(JSON.stringify(value)));
  await client.set("flags/n", 0);
  await using _ = await client.config("flags", { schema });
  for (let n = 1; n <= 20; n += 2) {
    await client.transaction().delete("flags/n").json.set("flags", "$", { n }).commit();
    await client
      .transaction()
      .delete("flags")
      .set("flags/n", n + 1)
      .commit();
  }
  await until(() => seen.at(-1) === '{"n":20}');
  assert.deepEqual(
    seen,
    Array.from({ length: 21 }, (_, n) => `{"n":${n}}`),
  );
});

test("locks, elections and other keys of that name are not fields, and cause no change", async () => {
  await client.setMany({ flags: '{"a":1}', "flags-old": 1, "flags/on": 1 });
  await using lease = await client.lease();
  await lease.set("flags/leased", 2);
  const early = await client.lock("flags");
  await using config = await client.config("flags");
  assert.deepEqual({ ...config.current }, { leased: 2, on: 1 });
  const changed = config.changes().next();
  await early.release();
  await using _ = await client.election("flags").campaign("host-7");
  await using nested = await client.lock("flags/job");
  await client.delete("flags");
  await client.hash("flags").set({ a: 1 });
  await config.set("job", 3);
  assert.deepEqual({ ...(await changed).value }, { job: 3, leased: 2, on: 1 });
  await nested.verify();
});

test("a document of that name is ignored while it is not an object", async () => {
  await client.json.set("flags", "$", ["unrelated"]);
  await using config = await client.config("flags");
  await config.set("b", 2);
  assert.deepEqual([{ ...config.current }, await client.json.get("flags")], [{ b: 2 }, ["unrelated"]]);
  await client.json.set("flags", "$", { a: 1 });
  await shows(config, { a: 1, b: 2 });
  await client.json.set("flags", "$", 7);
  await shows(config, { b: 2 });
});

test("a restricted user needs only the keys of the configuration", async () => {
  await client.json.set("flags", "$", { a: 1 });
  for (const [username, patterns, expected] of [
    ["both", ["~flags", "~flags/*"], { a: 1, b: 2 }],
    ["nested", ["~flags/*"], { b: 2 }],
  ] as const) {
    await client.call("ACL", "SETUSER", username, "on", "nopass", "+@all", ...patterns);
    await using restricted = new KvClient(`127.0.0.1:${node.port}`, { username, password: "secret" });
    await using config = await restricted.config("flags");
    await config.set("b", 2);
    assert.deepEqual({ ...config.current }, expected);
  }
});
