import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { z } from "zod";
import { KvClient } from "../../src/client/api/client.ts";
import type { KvClientError } from "../../src/client/errors.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";

/** Watches and listings of the client, and what is built on them. Each test has a database that nobody has watched before. */
let node: LiveServer;
let databases = 0;

before(async () => {
  node = await LiveServer.start();
});

after(() => node[Symbol.asyncDispose]());

function newClient(): KvClient {
  const pool = { maxOpen: 2, acquireTimeout: 1_000 };
  return new KvClient(`127.0.0.1:${node.port}`, { database: databases++, pool });
}

async function take<T>(source: AsyncIterator<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  while (taken.length < count) taken.push((await source.next()).value);
  return taken;
}

const names = Array.from({ length: 1_200 }, (_, i) => `r/${1_000 + i}`);

function setAll(client: KvClient, value: string): Promise<void> {
  return client.setMany(names.map((name) => [name, value] as const));
}

test("the first watch of a database reports all changes once it is ready", async () => {
  await using client = newClient();
  await using watch = client.watch("f/");
  await watch.ready;
  for (const value of ["1", "2", "3"]) await client.set("f/a", value);
  assert.deepEqual(
    (await take(watch, 3)).map(({ value }) => value),
    ["1", "2", "3"],
  );
  await assert.rejects(client.watch("f/", { since: 1e12 }).ready, { code: "COMPACTED" });
});

test("a watch continues from the first read of a database", async () => {
  const readings: ((client: KvClient) => Promise<number>)[] = [
    async (client) => {
      for await (const { bookmark } of client.watch("f/", { initial: true })) return bookmark!;
      return 0;
    },
    async (client) => {
      const listing = client.range("f/", { history: true });
      await listing.toArray();
      return listing.revision!;
    },
    async (client) => {
      using connection = await client.acquire();
      return ((await connection.call("CHANGES", "PREFIX", "f/", "TIMEOUT", 1)) as [number])[0];
    },
  ];
  for (const read of readings) {
    await using client = newClient();
    await client.set("f/a", "1");
    const since = await read(client);
    await client.set("f/b", "2");
    assert.equal((await take(client.watch("f/", { since }), 1))[0]!.key, "f/b");
  }
});

test("many watches share a connection, and one that reads slowly misses nothing", async () => {
  await using client = newClient();
  const watches = Array.from({ length: 130 }, (_, i) => client.watch(`w/${i}/`));
  const slow = client.watch("long/");
  await Promise.all([slow, ...watches].map(({ ready }) => ready));
  const value = "x".repeat(400_000);
  for (let i = 0; i < 8; i++) await client.set(`long/${i}`, value);
  await client.setMany(watches.map((_, i) => [`w/${i}/a`, i] as const));
  for (const [i, watch] of watches.entries()) assert.equal((await take(watch, 1))[0]!.value, String(i));
  using connection = await client.acquire();
  // The client has cancelled the unread watch instead of buffering all its changes.
  await until(
    async () => String(await connection.call("INFO", "commandstats")).includes("cmdstat_unwatchkeys"),
    0,
  );
  assert.equal((await take(slow, 8)).map(({ key }) => key.at(-1)).join(""), "01234567");
});

test("a watch reports an interruption and resumes", async () => {
  await using client = newClient();
  const errors: KvClientError[] = [];
  const watch = client.watch("f/", { onInterrupted: (error) => errors.push(error) });
  await watch.ready;
  using connection = await client.acquire();
  await connection.call("CLIENT", "KILL", "TYPE", "normal");
  await connection.call("SET", "f/a", "1");
  assert.equal((await take(watch, 1))[0]!.key, "f/a");
  assert.deepEqual(
    errors.map(({ code }) => code),
    ["CLOSED"],
  );
});

test("a listing with a history shows one revision, in both directions", async () => {
  await using client = newClient();
  for (const reverse of [false, true]) {
    await setAll(client, "old");
    const listing = client.range("r/", { history: true, reverse });
    const seen: string[] = [];
    for await (const { key, value } of listing) {
      if (seen.push(`${key} ${value}`) > 1) continue;
      await setAll(client, "new");
      await client.deleteMany(names.slice(550, 650));
    }
    assert.deepEqual(
      seen,
      (reverse ? names.toReversed() : names).map((name) => `${name} old`),
    );
    assert.equal(await client.range("r/", { at: listing.revision! }).count(), 1_200);
    assert.equal(await client.range("r/").count(), 1_100);
  }
  const part = client.range("r/", { from: "r/1010", to: "r/1013" });
  assert.deepEqual(
    (await part.toArray()).map(({ key }) => key),
    names.slice(10, 13),
  );
  assert.equal(await client.range("r/", { from: "a", to: "z" }).count(), 1_100);
  assert.deepEqual(await client.range("r/", { from: "s" }).toArray(), []);
});

test("a listing without a history does not start one, and never shows half a transaction", async () => {
  await using client = newClient();
  const list = async (meanwhile: () => Promise<unknown>, options = {}): Promise<number> => {
    await setAll(client, "old");
    let count = 0;
    for await (const _ of client.range("r/", options)) if (count++ === 0) await meanwhile();
    return count;
  };
  assert.equal(await list(() => client.setMany({ other: 1, "r/1000": "read already" })), 1_200);
  const refusal = { code: "COMPACTED", message: /history: true/ };
  await assert.rejects(
    list(() => setAll(client, "new")),
    refusal,
  );
  await assert.rejects(
    list(() => client.delete("r/2000")),
    refusal,
  );
  await assert.rejects(
    list(() => client.delete("r/1001"), { reverse: true }),
    refusal,
  );
  assert.equal(await list(() => client.delete("r/2000"), { at: "latest" }), 1_199);
});

test("collections show their type, and binary keys stay distinct", async () => {
  await using client = newClient();
  const keys = [0xfe, 0xff].map((byte) => Buffer.of(0x62, byte));
  await client.setMany(keys.map((key) => [key, "1"] as const));
  await client.hash("b").set({ a: 1 });
  assert.equal((await client.range("b").toArray())[0]!.collection, "hash");
  const watch = client.watch("b", { initial: true });
  assert.deepEqual(
    (await take(watch, 3)).map(({ collection, keyBytes }) => collection ?? keyBytes),
    ["hash", ...keys],
  );
  await client.list("bl").push("x");
  assert.equal((await take(watch, 1))[0]!.collection, "list");
});

test("a service skips foreign keys, and an instance registers again when its key is deleted", async () => {
  await using client = newClient();
  await client.setMany({ "services/api/note": "no JSON", "services/api/null": "null" });
  const service = client.service("api");
  await using _ = await service.register({ address: "a" }, { ttl: 3_000 });
  assert.deepEqual(await service.list(), [{ address: "a" }]);
  const lists = service.instances();
  assert.deepEqual(await take(lists, 1), [[{ address: "a" }]]);
  await (await service.register({ address: "a" })).close();
  assert.deepEqual(await take(lists, 2), [[], [{ address: "a" }]]);
  await client.delete("services/api/a");
  assert.deepEqual(await take(lists, 2), [[], [{ address: "a" }]]);
});

test("a configuration keeps the digits of numbers, needs no slash, and ends with its client", async () => {
  await using client = newClient();
  const id = "12345678901234567890";
  await client.setMany({ "cfg/id": id, "cfg/version": "1.10", "cfg/share": "0.50", "cfg/n": 7, cfgs: 1 });
  await client.set("cfg/ids", `[${id}, 1.0, "${id}"]`);
  const plain = await client.config("cfg");
  assert.deepEqual({ ...plain.current }, { id, ids: [id, 1, id], n: 7, share: "0.50", version: "1.10" });
  const schema = z.object({ version: z.string(), share: z.number() });
  assert.deepEqual((await client.config("cfg/", { schema })).current, { version: "1.10", share: 0.5 });
  await assert.rejects(client.config("cfg/", { schema: z.object({ id: z.number() }) }), /cfg\/: id:/);
  const next = plain.changes().next();
  await client.close();
  assert.equal((await next).done, true);
});
