import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { z } from "zod";
import { KvClient } from "../../src/client/api/client.ts";
import type { StandardSchema } from "../../src/client/coordination/config-schema.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";

/** How a live configuration interprets stored texts, and `set`. */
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

/** Stores the texts and returns what a new configuration makes of them. */
async function load<T>(schema: StandardSchema<T>, texts: Record<string, string> = {}): Promise<T> {
  await client.prefix("c/").setMany(texts);
  await using config = await client.config("c", { schema });
  return config.current;
}

const texts = [
  "10115",
  "01234",
  "1.10",
  "1e3",
  "-0",
  " 7\r\n",
  "true",
  "null",
  "[1, 2]",
  '{"a": 1}',
  "",
  "é",
];

test("a string schema gets the stored text, at the start and after a change", async () => {
  const schema = z.object({ text: z.string().default("none"), round: z.number().default(-1) });
  await using live = await client.config("c", { schema });
  for (const [round, text] of texts.entries()) {
    assert.deepEqual(await load(schema, { text, round: String(round) }), { text, round });
    await until(() => live.current.round === round);
    assert.equal(live.current.text, text);
  }
  assert.equal((await load(schema, { text: '"10115"' })).text, "10115");
});

test("strings are found in enums, records and unions of objects", async () => {
  const target = z.union([
    z.object({ zip: z.string(), floor: z.number(), share: z.number(), isOpen: z.boolean() }),
    z.object({ url: z.string() }),
  ]);
  const schema = z.object({
    level: z.enum(["1", "2"]),
    api: z.discriminatedUnion("v", [
      z.object({ v: z.literal("2"), id: z.string() }),
      z.object({ v: z.literal("x") }),
    ]),
    targets: z.record(z.string(), target),
  });
  const stored = { level: "2", "api/v": "2", "api/id": "7", "targets/b/url": "true" };
  const a = {
    "targets/a/zip": "10115",
    "targets/a/floor": "3",
    "targets/a/share": "0.50",
    "targets/a/isOpen": "true",
  };
  assert.deepEqual(await load(schema, { ...stored, ...a }), {
    level: "2",
    api: { v: "2", id: "7" },
    targets: { a: { zip: "10115", floor: 3, share: 0.5, isOpen: true }, b: { url: "true" } },
  });
});

test("an error names only the invalid key, with the reason for each interpretation", async () => {
  const schema = z.object({ zip: z.string(), burst: z.number().positive() });
  await assert.rejects(load(schema, { zip: "10115", burst: "-5" }), {
    message: /c\/: burst: Too small[^;]* \(as a string: [^;]*\)$/,
  });
});

test("the search for an interpretation is bounded", async () => {
  let calls = 0;
  const never = z.unknown().refine(() => ++calls < 0);
  const many = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`k${i}`, "1"]));
  await assert.rejects(load(never, many), { code: "ERR" });
  assert.equal(calls, 1 + 1_024);
});

test("set stores a string as it is if the schema reads it back", async () => {
  const schema = z.object({ text: z.string().default("") });
  await using config = await client.config("c", { schema });
  for (const text of texts) {
    await config.set("text", text);
    assert.deepEqual([config.current.text, await client.get("c/text")], [text, text]);
  }
});

test("set round-trips every value, with any schema or none", async () => {
  const strings = [...texts, '"quoted"', '""', "\ud800", "12345678901234567890"];
  const others = [10115, 0.5, 1e21, 2 ** 60, [2 ** 60], true, null, [1, "2"], {}, { a: { "b/c": "1" } }];
  for (const [schema, values] of [
    [undefined, [...strings, ...others]],
    [z.object({ v: z.string().optional() }), strings],
    [z.object({ v: z.union([z.number(), z.string()]).nullish() }), [...strings, 10115, null]],
  ] as const) {
    await client.delete("c/v");
    await using config = await client.config<{ v?: unknown }>("c", schema === undefined ? {} : { schema });
    for (const value of values) {
      await config.set("v", value);
      assert.deepEqual(config.current.v, value);
    }
  }
});

test("set replaces nested keys with an object, and overrides a part of an object", async () => {
  await client.setMany({ "c/a/old": 1, "c/ab": 1 });
  await using config = await client.config("c");
  await config.set("a", { list: [1], n: 1 });
  const before = config.current;
  await config.set("a/list", [2]);
  assert.equal(JSON.stringify(before), '{"a":{"list":[1],"n":1},"ab":1}');
  assert.equal(JSON.stringify(config.current), '{"a":{"list":[2],"n":1},"ab":1}');
});

test("set changes several fields atomically, and stores nothing that the schema rejects or ignores", async () => {
  const fields = z.object({ min: z.number(), max: z.number(), name: z.string().optional() });
  const schema = fields.refine(({ min, max }) => min <= max, "min exceeds max");
  await client.setMany({ "c/min": 1, "c/max": 2 });
  await using config = await client.config("c", { schema, onRefused: assert.ifError });
  await config.set({ min: 5, max: 6 });
  const set = config.set.bind(config) as (...args: unknown[]) => Promise<void>;
  for (const [message, ...args] of [
    [/min exceeds max/, "min", 7],
    [/name: .*expected string/, "name", null],
    [/min: .*expected number/, "min", "5"],
    [/mni: the schema has no such field/, "mni", 1],
    [/min: .*cannot hold NaN/, "min", Number.NaN],
    [/^name: .*cannot hold undefined/, "name"],
    [/expected a path/, "", 1],
    [/part of name/, { name: {}, "name/a": 1 }],
    [/expected a path and a value/, new Map([["min", 1]])],
    [/did you mean timeout/, "min", 1, { timout: 1 }],
  ] as const)
    await assert.rejects(set(...args), { code: "ERR", applied: "no", message });
  assert.deepEqual(config.current, { min: 5, max: 6 });
  assert.equal(await client.range("c/").count(), 2);
  await config.close();
  await assert.rejects(config.set("min", 1), { code: "CLOSED", applied: "no" });
});

test("concurrent calls of set cannot store a combination that the schema rejects", async () => {
  const schema = z.object({ min: z.number(), max: z.number() }).refine(({ min, max }) => min <= max);
  await client.setMany({ "c/min": 1, "c/max": 9 });
  await using one = await client.config("c", { schema });
  await using other = await client.prefix("c").config("", { schema });
  const outcomes = await Promise.allSettled([one.set("min", 8), other.set("max", 3)]);
  assert.deepEqual(outcomes.map(({ status }) => status).sort(), ["fulfilled", "rejected"]);
  await load(schema);
  await Promise.all([one.set({ min: 0, max: 0 }), one.set("max", 7), one.set("min", 7)]);
  assert.deepEqual(one.current, { min: 7, max: 7 });
});

test("set accepts a field that the schema renames, and an unchanged value", async () => {
  const schema = z
    .object({ seconds: z.number().default(1) })
    .transform(({ seconds }) => ({ ms: seconds * 1e3 }));
  await using config = await client.config("c", { schema });
  for (const seconds of [1, 2, 2]) {
    await config.set("seconds", seconds);
    assert.deepEqual(config.current, { ms: seconds * 1e3 });
  }
});

test("set does not report success if a concurrent change keeps its value out of current", async () => {
  let intrude: (() => Promise<unknown>) | undefined;
  const schema = z.object({ a: z.number().optional(), b: z.number().optional() }).refine(async () => {
    const write = intrude;
    intrude = undefined;
    await write?.();
    return true;
  });
  await using config = await client.config("c", { schema });
  intrude = () => client.set("c/b", "many");
  await assert.rejects(config.set("a", 1), { code: "ERR", applied: "yes" });
});
