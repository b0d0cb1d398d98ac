import assert from "node:assert/strict";
import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, test } from "node:test";
import express from "express";
import session, { type SessionData } from "express-session";
import { KvorumStore, type StoredSession } from "../../src/adapters/express-session.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";

declare module "express-session" {
  interface SessionData {
    user: string;
  }
}

const prefix = "session:";
let node: LiveServer;
let client: KvClient;
let store: KvorumStore;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
  store = new KvorumStore({ keys: client.prefix(prefix) });
});

after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

/** An application whose instances could be separate processes: they share only the store. */
class Application {
  readonly #server: Server;
  /** The browser. */
  #cookie = "";

  constructor(maxAge?: number) {
    const app = express();
    const cookie = maxAge === undefined ? {} : { maxAge };
    app.use(session({ store, cookie, secret: "s", resave: false, saveUninitialized: false }));
    app.get("/login", (request, response) => {
      request.session.user = String(request.query.user);
      response.send("welcome");
    });
    app.get("/who", (request, response) => void response.send(request.session.user ?? "nobody"));
    app.get("/save", (request, response, next) => {
      request.session.user = String(request.query.user);
      request.session.save((error) => (error ? next(error) : response.send("saved")));
    });
    app.get("/renew", (request, response, next) =>
      request.session.regenerate((error) => (error ? next(error) : response.send("renewed"))),
    );
    app.get("/logout", (request, response, next) =>
      request.session.destroy((error) => (error ? next(error) : response.send("bye"))),
    );
    this.#server = app.listen(0, "127.0.0.1");
  }

  async get(path: string): Promise<string> {
    if (!this.#server.listening) await once(this.#server, "listening");
    const { port } = this.#server.address() as AddressInfo;
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers: { cookie: this.#cookie } });
    this.#cookie = response.headers.get("set-cookie")?.split(";")[0] ?? this.#cookie;
    return response.text();
  }

  /** The same browser, routed to another instance by a load balancer. */
  follow(other: Application): void {
    this.#cookie = other.#cookie;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, "close");
  }
}

async function onlySession(): Promise<string> {
  const keys = await Array.fromAsync(client.scan({ match: `${prefix}*` }));
  assert.equal(keys.length, 1);
  return keys[0]!;
}

test("a login is valid on every instance until logout", async () => {
  await using one = new Application();
  await using two = new Application();
  assert.equal(await one.get("/who"), "nobody");
  await one.get("/login?user=alice");
  assert.equal(await one.get("/who"), "alice");
  two.follow(one);
  assert.equal(await two.get("/who"), "alice");
  assert.equal(await two.get("/logout"), "bye");
  assert.equal(await one.get("/who"), "nobody");
  assert.deepEqual(await Array.fromAsync(client.scan({ match: `${prefix}*` })), []);
});

test("a session expires with its cookie, or after a day if the cookie has no expiry", async () => {
  await using app = new Application();
  await app.get("/login?user=bob");
  const dayMs = 86_400_000;
  const ms = (await client.ttl(await onlySession()))!;
  assert.ok(ms > dayMs - 60_000 && ms <= dayMs, String(ms));
  await app.get("/logout");
  await using short = new Application(60_000);
  await short.get("/login?user=bob");
  const shortMs = (await client.ttl(await onlySession()))!;
  assert.ok(shortMs > 30_000 && shortMs <= 60_000, String(shortMs));
  await short.get("/logout");
});

test("a request that changes nothing extends the expiry and leaves the data alone", async () => {
  await using app = new Application(60_000);
  await app.get("/login?user=carol");
  const key = await onlySession();
  const before = await client.getWithRevision(key);
  await client.expire(key, 20_000);
  assert.equal(await app.get("/who"), "carol");
  assert.ok((await client.ttl(key))! > 30_000);
  assert.equal((await client.get(key))!, before!.value);
  await app.get("/logout");
});

test("an expired session is no longer logged in", async () => {
  await using app = new Application(60_000);
  await app.get("/login?user=dan");
  const key = await onlySession();
  await client.expire(key, 1);
  await until(async () => !(await client.has(key)));
  assert.equal(await app.get("/who"), "nobody");
});

test("regenerating a session id invalidates the old id", async () => {
  await using app = new Application();
  await app.get("/login?user=eve");
  const key = await onlySession();
  assert.equal(await app.get("/renew"), "renewed");
  assert.equal(await client.has(key), false);
  await app.get("/logout");
});

test("all, length and clear see only the sessions under the prefix", async () => {
  await client.set("sessionless", "stays");
  const cookie = { originalMaxAge: null };
  for (const sid of ["a", "b"])
    await new Promise<void>((resolve) => store.set(sid, { cookie, user: sid }, () => resolve()));
  store.set("over", { cookie: { originalMaxAge: 1, expires: new Date(0) }, user: "x" });
  const all = await new Promise<StoredSession[]>((resolve) =>
    store.all((_error, sessions) => resolve(sessions!)),
  );
  assert.deepEqual(
    all.sort((one, other) => (one.id < other.id ? -1 : 1)),
    [
      { id: "a", cookie, user: "a" },
      { id: "b", cookie, user: "b" },
    ],
  );
  assert.equal(await new Promise((resolve) => store.length((_error, length) => resolve(length))), 2);
  await new Promise((resolve) => store.clear(resolve));
  assert.equal(await new Promise((resolve) => store.length((_error, length) => resolve(length))), 0);
  assert.equal(await client.get("sessionless"), "stays");
});

/** Resolves with the result that a store method passes to its callback. */
function result<T>(call: (callback: (error?: unknown, value?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    call((error, value) => (error ? reject(error) : resolve(value as T)));
  });
}

test("a session kept alive only by touches survives a save in the middle of a request", async () => {
  const maxAge = 60_000;
  await using app = new Application(maxAge);
  await app.get("/login?user=frank");
  const key = await onlySession();
  // Simulates the state after 70 s, with a request at 50 s that changed nothing.
  const { cookie, ...data } = JSON.parse((await client.get(key))!);
  const expires = new Date(Date.now() - 10_000).toISOString();
  await client.set(key, JSON.stringify({ ...data, cookie: { ...cookie, expires } }), { ttl: 40_000 });
  assert.equal(await app.get("/save?user=grace"), "saved");
  assert.equal(await app.get("/who"), "grace");
  const ms = (await client.ttl(key))!;
  assert.ok(ms > 45_000 && ms <= maxAge, String(ms));
  await app.get("/logout");
});

test("a session round-trips, and a touch changes only the expiry of its cookie", async () => {
  const session = (maxAge: number, user = "a") => {
    return { cookie: { originalMaxAge: maxAge, expires: new Date(Date.now() + maxAge) }, user };
  };
  /** Returns the only session as `get` and `all` report it, and the ms until its cookie expires. */
  const read = async () => {
    const got = await result<SessionData | null>((done) => store.get("a", done));
    const all = await result<StoredSession[] | null>((done) => store.all(done));
    return [got!, all![0]!].map(({ cookie: { expires, ...cookie }, user }) => {
      return { cookie, user, ms: new Date(expires!).getTime() - Date.now() };
    });
  };
  await result<void>((done) => store.set("a", session(600_000), done));
  for (const { ms, ...data } of await read()) {
    assert.deepEqual(data, { cookie: { originalMaxAge: 600_000 }, user: "a" });
    assert.ok(ms > 300_000 && ms <= 601_000, String(ms));
  }
  await result<void>((done) => store.touch("a", session(2_000_000, "b"), done));
  for (const { ms, ...data } of await read()) {
    assert.deepEqual(data, { cookie: { originalMaxAge: 600_000 }, user: "a" });
    assert.ok(ms > 1_000_000 && ms <= 2_001_000, String(ms));
  }
  await result<void>((done) => store.touch("a", session(-1), done));
  assert.equal(await result((done) => store.get("a", done)), null);
  await result<void>((done) => store.touch("a", session(90_000), done));
  assert.equal(await result((done) => store.get("a", done)), null, "a session that is over stays so");
  await result<void>((done) => store.destroy("a", done));
});

test("ttl applies to cookies without an expiry, may be a numeric string, and 0 means no expiry", async () => {
  const endless = { cookie: { originalMaxAge: null }, user: "a" };
  const ending = { cookie: { originalMaxAge: 1, expires: new Date(Date.now() + 500_000) }, user: "b" };
  const invalid = { cookie: { originalMaxAge: null, expires: new Date(Number.NaN) }, user: "c" };
  const never = Number.POSITIVE_INFINITY;
  for (const [ttl, mostMs] of [
    [100_000, 100_000],
    ["100000", 100_000],
    [null, 86_400_000],
    [0, never],
  ] as const) {
    const one = new KvorumStore({ keys: client.prefix("one:"), ttl: ttl as number });
    for (const [session, most] of [
      [endless, mostMs],
      [ending, 500_000],
      [invalid, mostMs],
    ] as const) {
      await result<void>((done) => one.set("a", session, done));
      const setMs = (await client.ttl("one:a"))!;
      assert.ok(setMs === most || (setMs < most && setMs > most - 50_000), `${ttl}, set: ${setMs}`);
      await client.expire("one:a", 10_000);
      await result<void>((done) => one.touch("a", session, done));
      const touchedMs = (await client.ttl("one:a"))!;
      assert.ok(
        touchedMs === most || (touchedMs < most && touchedMs > most - 50_000),
        `${ttl}, touched: ${touchedMs}`,
      );
    }
  }
  for (const ttl of [Number.NaN, "1d", () => 86_400])
    assert.throws(
      () => new KvorumStore({ keys: client, ttl: ttl as number }),
      /ttl must be a number of milliseconds/,
    );
  await result<void>((done) => new KvorumStore({ keys: client.prefix("one:") }).clear(done));
});

test("connect-redis options are rejected, and the error lists the valid options", () => {
  for (const options of [
    { client, prefix: "sess:" },
    { keys: client, prefix: "sess:" },
    { keys: client, disableTTL: true },
    { keys: client, serializer: JSON },
  ])
    assert.throws(
      () => new KvorumStore(options as never),
      /no option `\w+`; the options are `keys` .* `ttl` \(in milliseconds/,
    );
  for (const options of [undefined, {}, { ttl: 1 }, { keys: "redis://127.0.0.1:6379" }])
    assert.throws(() => new KvorumStore(options as never), /needs the option `keys`: a KvClient, or/);
  assert.ok(new KvorumStore({ keys: client, ...{ prefix: undefined } }));
});

test("a ttl in seconds, as in connect-redis, causes a warning", async () => {
  const warnings: string[] = [];
  const listen = (warning: Error): unknown => warnings.push(warning.message);
  process.on("warning", listen);
  for (const ttl of [0, 1, 60_000, 86_400_000, 3_600, 86_400, "604800"])
    new KvorumStore({ keys: client, ttl: ttl as number });
  await new Promise(setImmediate);
  process.off("warning", listen);
  assert.deepEqual(
    warnings.map((warning) =>
      /milliseconds: with (\d+), sessions end after ([\d.]+) seconds/.exec(warning)?.slice(1),
    ),
    [
      ["3600", "3.6"],
      ["86400", "86.4"],
      ["604800", "604.8"],
    ],
  );
});

test("with disableTouch, requests that change nothing do not extend the expiry", async () => {
  const still = new KvorumStore({ keys: client.prefix("one:"), disableTouch: true });
  const session = { cookie: { originalMaxAge: 90_000, expires: new Date(Date.now() + 90_000) }, user: "a" };
  await result<void>((done) => still.set("a", session, done));
  await client.expire("one:a", 10_000);
  await result<void>((done) => still.touch("a", session, done));
  assert.ok((await client.ttl("one:a"))! <= 10_000);
  await result<void>((done) => still.clear(done));
});

test("glob characters in a prefix are treated literally", async () => {
  const odd = new KvorumStore({ keys: client.prefix("s[ab]*?:") });
  const session = { cookie: { originalMaxAge: null }, user: "x" };
  await client.set("sa1:1", "stays");
  for (const sid of ["1", "a:*", "__proto__"]) await result<void>((done) => odd.set(sid, session, done));
  assert.equal(await result((done) => odd.length(done)), 3);
  const all = await result<StoredSession[] | null>((done) => odd.all(done));
  assert.deepEqual(all!.map(({ id }) => id).sort(), ["1", "__proto__", "a:*"]);
  await result<void>((done) => odd.clear(done));
  assert.equal(await result((done) => odd.length(done)), 0);
  assert.deepEqual(await result((done) => odd.all(done)), []);
  assert.equal(await client.get("sa1:1"), "stays");
});

test("an unreachable cluster fails the request", async () => {
  await using gone = new KvClient({ addresses: ["127.0.0.1:1"], timeout: 50 });
  const lost = new KvorumStore({ keys: gone });
  const error = await new Promise((resolve) => lost.get("a", resolve));
  assert.match(String(error), /KvClientError/);
});

test("sessions that do not fit in one reply are still counted and listed", async () => {
  await new Promise((resolve) => store.clear(resolve));
  const text = JSON.stringify({ cookie: {}, user: "x".repeat(5_000_000) });
  for (const id of ["a", "b"]) await client.set(prefix + id, text);
  const counted = await new Promise((resolve, reject) =>
    store.length((error, length) => (error ? reject(error) : resolve(length))),
  );
  const listed = await new Promise<StoredSession[]>((resolve, reject) =>
    store.all((error, sessions) => (error ? reject(error) : resolve(sessions!))),
  );
  assert.equal(counted, 2);
  assert.deepEqual(listed.map(({ id }) => id).sort(), ["a", "b"]);
  await new Promise((resolve) => store.clear(resolve));
});
