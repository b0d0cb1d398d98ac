import { test } from "node:test";
import { z } from "zod";
import type { Reply } from "../protocol/reply.ts";
import type { KvClient } from "./api/client.ts";
import type { Revised } from "./api/commands.ts";
import type { Keyspace, SetOptions } from "./api/keyspace.ts";
import { Script } from "./api/script.ts";
import type { LiveConfig } from "./coordination/live-config.ts";

/**
 * Type tests for the client. This code is compiled but never run: each directive must precede a type error.
 */
function exact<T>(_promise: Promise<T>): { is<U extends T>(..._: [T] extends [U] ? [] : [never]): void } {
  return { is: () => {} };
}

export async function typesOfDocuments({ json }: KvClient, client: KvClient): Promise<void> {
  interface User {
    name: string;
    home: { city: string; zip: string };
  }
  exact(json.get<User>("u")).is<User | null>();
  exact(json.getAll<string>("u", "$..city")).is<string[]>();
  exact(json.getMany<User>(["u"])).is<(User | null)[]>();
  exact(json.increment("u", "$.visits")).is<number | null>();
  exact(
    client
      .transaction()
      .add((keys) => keys.json.get<User>("u"))
      .commit(),
  ).is<[User | null]>();
  exact(json.getWithRevision<User>("u")).is<Revised<User> | null>();
  exact(json.set("u", "$", {}, { ttl: 1 })).is<boolean>();
  exact(json.merge("u", "$", {}, { ifRevision: 1 })).is<number | null>();
  exact(client.transaction().json.set("u", "$", {}, { ifRevision: 1 }).json.get<User>("u").commit()).is<
    [number | null, User | null]
  >();
  await json.merge<{ at: Date; phone?: string }>("u", "$", { at: new Date(), phone: undefined });
  await json.merge<User>("u", "$", { home: { zip: null } });
  // @ts-expect-error: a user has no such member
  await json.merge<User>("u", "$", { home: { town: "Köln" } });
  // @ts-expect-error: the home is missing
  await json.set<User>("u", "$", { name: "Ada" });
  // @ts-expect-error: a path starts with $
  await json.get("u", "name");
}

export async function typesOf(client: KvClient): Promise<void> {
  exact(client.get("a")).is<string | null>();
  exact(client.get("a", { as: "bytes" })).is<Buffer | null>();
  exact(client.get(Buffer.from("a"), { consistency: "stale", maxLag: 100 })).is<string | null>();
  exact(client.getMany(["a"])).is<(string | null)[]>();
  exact(client.getMany(["a"], { as: "bytes" })).is<(Buffer | null)[]>();
  exact(client.getWithRevision("a")).is<Revised<string> | null>();
  exact(client.set("a", 1n, { ttl: 1_000, ifAbsent: true, w: 2 })).is<boolean>();
  exact(client.set("a", "b", { ifRevision: 3 })).is<number | null>();
  exact(client.set("a", "b", "EX", 60, "NX")).is<boolean>();
  exact(client.set("a", "b", { EX: 60, NX: true })).is<boolean>();
  exact(client.set("a", "b", { expiration: { type: "EX", value: 60 }, condition: "NX" })).is<boolean>();
  const options: SetOptions = { ifRevision: 3 };
  exact(client.set("a", "b", options)).is<boolean | number | null>();
  exact(client.transaction().set("a", "b", options).commit()).is<[boolean | number | null]>();
  exact(client.setMany({ a: 1, b: "two" })).is<void>();
  exact(client.setMany(new Map([["a", Buffer.from("x")]]))).is<void>();
  exact(client.ttl("a")).is<number | null>();
  for await (const key of client.scan({ match: "a*" })) key.toUpperCase();
  for await (const key of client.scan({ as: "bytes" })) key.readUInt8(0);
  exact(client.transaction().get("a").set("b", 1).increment("c").commit()).is<
    [string | null, boolean, number]
  >();
  exact(
    client.transaction().get("a", { as: "bytes" }).get("a").getWithRevision("a", { as: "bytes" }).commit(),
  ).is<[Buffer | null, string | null, Revised<Buffer> | null]>();
  exact(client.transaction().has("a").ttl("a").commit()).is<[boolean, number | null]>();
  const sold = client
    .transaction()
    .if("stock", "value", ">", 0)
    .and("stock", "revision", "=", 7)
    .do((tx) => tx.increment("stock", -1).get("buyer"))
    .else((tx) => tx.has("stock"));
  exact(sold.commit()).is<
    { held: true; results: [number, string | null] } | { held: false; results: [boolean] }
  >();
  // @ts-expect-error a version is a number
  client.transaction().if("stock", "version", "=", "7");
  // @ts-expect-error conditions come first
  client.transaction().set("a", 1).if("a", "present");
  const condition = client.transaction().if("a", "present");
  // @ts-expect-error nothing has been executed yet
  condition.commit();
  // @ts-expect-error the function returns its transaction
  condition.do(() => {});
  // @ts-expect-error bytes are not a string
  exact(client.transaction().get("a", { as: "bytes" }).commit()).is<[string | null]>();
  const space: Keyspace = client.prefix("app:");
  exact(space.prefix("more:").has("a")).is<boolean>();
  client.on("topology", ({ leader }) => leader?.toUpperCase());

  // @ts-expect-error a value cannot be an object
  await client.set("a", { b: 1 });
  // @ts-expect-error unknown option
  await client.set("a", 1, { tll: 60 });
  // @ts-expect-error a key cannot be a number
  await client.get(1);
  // @ts-expect-error there is no such consistency
  await client.get("a", { consistency: "eventual" });
  // @ts-expect-error conditions are not for reads
  await client.get("a", { ifAbsent: true });
  // @ts-expect-error a string is not a Buffer
  exact(client.get("a")).is<Buffer | null>();
  // @ts-expect-error a transaction has as many results as commands
  exact(client.transaction().get("a").commit()).is<[string | null, string | null]>();
  // @ts-expect-error there is no such event
  client.on("error", () => {});
  // @ts-expect-error a namespace has keys, and is not a client
  await space.close();
}

interface User {
  name: string;
  visits: number;
  role?: "admin" | "editor";
  photo?: Uint8Array;
}

export async function typesOfCollections(client: KvClient): Promise<void> {
  const user = client.hash<User>("user:1");
  exact(user.get("name")).is<string | null>();
  exact(user.get("visits")).is<string | null>();
  exact(user.get("role")).is<"admin" | "editor" | null>();
  exact(user.get("photo", { as: "bytes" })).is<Buffer | null>();
  exact(user.getMany(["name", "role"])).is<(string | null)[]>();
  exact(user.getAll()).is<{ name?: string; visits?: string; role?: "admin" | "editor"; photo?: string }>();
  exact(user.set({ name: "Ada" }, { ttl: 60_000 })).is<boolean>();
  exact(client.hash<Record<string, number>>("cart").getAll()).is<Record<string, string>>();
  exact(client.hash("any").increment("field")).is<number>();
  for await (const [field, value] of user) (await user.get(field)) === value;
  exact(client.list<"a" | "b">("list").range(0, 9)).is<("a" | "b")[]>();
  exact(client.list("list").pop({ as: "bytes" })).is<Buffer | null>();
  exact(client.setOf<"a" | "b">("set").getAll()).is<("a" | "b")[]>();
  exact(client.sortedSet("scores").range({ reverse: true, limit: 10 }).toArray()).is<[string, number][]>();
  exact(client.sortedSet("scores").popMin()).is<[string, number] | null>();
  for await (const [name, score] of client.sortedSet("scores")) name.padEnd(score);
  const both = client.transaction().set("a", 1);
  exact(both.add((keys) => keys.hash<User>("user:1").get("role")).commit()).is<
    [boolean, "admin" | "editor" | null]
  >();

  // @ts-expect-error a user has no such field
  await user.get("nme");
  // @ts-expect-error a name is not a number
  await user.increment("name");
  // @ts-expect-error visits are a number
  await user.set({ visits: "many" });
  // @ts-expect-error numbers come out as text, as with get
  exact(user.get("visits")).is<number | null>();
  // @ts-expect-error a value cannot be an object
  client.hash<{ address: { street: string } }>("user:1");
  // @ts-expect-error a value cannot be an object
  client.list<{ id: number }>("list");
  // @ts-expect-error several elements go into one array
  await client.list("list").push("a", "b");
  // @ts-expect-error the set has no such member
  await client.setOf<"a">("set").add("b");
  // @ts-expect-error a score is a number
  await client.sortedSet("scores").add({ Ada: "90" });
  // @ts-expect-error unknown option
  client.sortedSet("scores").range({ from: 1 });
  // @ts-expect-error pages are several operations
  client.transaction().add((keys) => keys.sortedSet("scores").range());
}

export async function typesOfScripts(client: KvClient): Promise<void> {
  const take = new Script<number | null, [stock: string], [count: number]>("");
  exact(client.eval(take, ["stock"], [2], { timeout: 100 })).is<number | null>();
  exact(client.eval("return 1")).is<Reply>();
  exact(client.eval<number>("return 1", ["a"], [1, "b"])).is<number>();
  exact(client.eval(new Script("", { parse: z.array(z.string()).parse }), ["a"])).is<string[]>();
  const both = client.transaction().has("a");
  exact(both.add((keys) => keys.eval(take, ["stock"], [2])).commit()).is<[boolean, number | null]>();

  // @ts-expect-error the count is a number
  await client.eval(take, ["stock"], ["2"]);
  // @ts-expect-error the script takes one key
  await client.eval(take, ["stock", "other"], [2]);
  // @ts-expect-error the arguments are missing
  await client.eval(take, ["stock"]);
  // @ts-expect-error the result of parse must be the declared one
  new Script<number>("", { parse: String });
}

export async function typesOfCoordination(client: KvClient): Promise<void> {
  const app = client.prefix("app:").prefix(Buffer.of(255));
  exact(app.withLock("a", async ({ token }) => token)).is<number>();
  exact(app.withLock("a", ({ signal }) => signal.aborted, { wait: 0 })).is<boolean>();
  for await (const { value } of app.range("", { as: "bytes" })) value.readUInt8(0);
  const schema = z.object({
    zip: z.string().transform(Number),
    limits: z.object({ burst: z.number() }).default({ burst: 1 }),
    flags: z.record(z.string(), z.boolean()),
  });
  const config = await app.config("shop", { schema });
  await config.set("zip", "10115");
  await config.set("limits", { burst: 2 });
  await config.set("flags/dark", true);
  await config.set({ zip: "1", "limits/burst": 3 }, { timeout: 100 });
  await (await app.config("any")).set("a/b", [1]);
  await (await app.config<{ n: number }>("typed")).set("n", 1);
  await app.config<z.output<typeof schema>>("shop", { schema });
  config satisfies LiveConfig<{ zip: number }>;

  // @ts-expect-error set takes the schema's input
  await config.set("zip", 10115);
  // @ts-expect-error there is no such field
  await config.set("limits/brust", 1);
  // @ts-expect-error a burst is a number
  await config.set({ "limits/burst": "many" });
  // @ts-expect-error withLock releases the lock
  await app.withLock("a", (lock) => lock.release());
  // @ts-expect-error a transaction cannot wait for a lock
  client.transaction().add((keys) => keys.lock("a"));
  // @ts-expect-error a view cannot prefix the keys of an arbitrary command
  await app.call("GET", "a");
}

test("the client's types are as declared (checked at compile time)", () => {});
