import assert from "node:assert/strict";
import { test } from "node:test";
import type { KvClientOptions } from "./options.ts";
import { settingsOf } from "./options.ts";

/** Options as passed by a program that was not type-checked. */
type Anything = Parameters<typeof settingsOf>;
const settings = (...given: readonly unknown[]) => settingsOf(...(given as Anything));

test("ioredis and node-redis options have their usual effect", () => {
  const cases: readonly (readonly [given: unknown, expected: object])[] = [
    [{ host: "db", port: 7000 }, { seeds: [{ host: "db", port: 7000 }] }],
    [{ host: "::1", port: "7000" }, { seeds: [{ host: "::1", port: 7000 }] }],
    [{ port: 7000 }, { seeds: [{ host: "127.0.0.1", port: 7000 }] }],
    [{ host: "db" }, { seeds: [{ host: "db", port: 6379 }] }],
    [{ host: "db:7000" }, { seeds: [{ host: "db", port: 7000 }] }],
    [{ host: "::1" }, { seeds: [{ host: "::1", port: 6379 }] }],
    [
      [{ host: "db", port: 7000 }, "db:7001"],
      {
        seeds: [
          { host: "db", port: 7000 },
          { host: "db", port: 7001 },
        ],
      },
    ],
    [{ address: "db:7000" }, { seeds: [{ host: "db", port: 7000 }] }],
    [
      { db: 3, connectionName: "me", commandTimeout: 70 },
      { database: 3, name: "me", timeoutMs: 70 },
    ],
    [
      { socket: { host: "db", port: 7000, connectTimeout: 80 } },
      { seeds: [{ host: "db", port: 7000 }], connectMs: 80, tls: undefined },
    ],
    [{ socket: { host: "db", tls: true } }, { tls: {} }],
    [{ socket: { tls: true, rejectUnauthorized: false } }, { tls: { rejectUnauthorized: false } }],
    [{ url: "redis://db" }, { seeds: [{ host: "db", port: 6379 }], tls: undefined, database: 0 }],
    [
      "rediss://me:p%40ss,word@[::1]:7000/2",
      { seeds: [{ host: "::1", port: 7000 }], username: "me", password: "p@ss,word", database: 2, tls: {} },
    ],
    [
      "redis://:a,b@db:1,redis://:a,b@other:2",
      {
        seeds: [
          { host: "db", port: 1 },
          { host: "other", port: 2 },
        ],
        password: "a,b",
        username: undefined,
      },
    ],
    [{ url: "rediss://db", tls: { servername: "other" } }, { tls: { servername: "other" } }],
    [{ username: "" }, { username: undefined }],
    [{ password: null, keyPrefix: undefined }, { password: undefined }],
  ];
  for (const [given, expected] of cases) {
    const made = settings(given);
    const seen = Object.fromEntries(
      Object.keys(expected).map((name) => [name, made[name as keyof typeof made]]),
    );
    assert.deepEqual(seen, expected, JSON.stringify(given));
  }
});

test("options may follow addresses, and may be inherited from the object's class", () => {
  assert.equal(settings("db:1", { timeout: 50 }).timeoutMs, 50);
  assert.equal(settings(["db:1"], { db: 2 }).database, 2);
  class Configured {
    get timeout(): number {
      return 60;
    }
  }
  assert.equal(settings(new Configured()).timeoutMs, 60);
});

test("an unknown option is reported with the likely intended name", () => {
  const cases: readonly (readonly [given: readonly unknown[], message: RegExp])[] = [
    [[{ tiemout: 1 }], /^tiemout: .* did you mean timeout\?/],
    [[{ colour: "red" }], /^colour: .* the options are addresses, username, /],
    [[{ keyPrefix: "app:" }], /^keyPrefix: .* client\.prefix/],
    [[{ maxRetriesPerRequest: null }], /^maxRetriesPerRequest: .* did you mean timeout\?/],
    [[{ socket: { host: "db", reconnectStrategy: () => 1 } }], /^reconnectStrategy: /],
    [[{ socket: { host: "db", ca: "…" } }], /^ca: .* tls: \{ ca \}/],
    [["db:1", { hots: "db" }], /^hots: /],
    [[{ pool: { maximum: 1 } }], /^maximum: .* the options are min, max, /],
    [[{ host: "a", addresses: ["b:1"] }], /^addresses: two different values/],
    [[{ url: "redis://db/1", database: 2 }], /^database: two different values/],
    [[{ url: "rediss://db", tls: false }], /^tls: two different values/],
    [[{ host: "db:7000", port: 7001 }], /^addresses: expected HOST:PORT/],
    [[{ host: "db", port: "" }], /^addresses: expected HOST:PORT/],
    [[{ natMap: {} }], /^natMap: .* translateAddress/],
    [[{ translateAddress: {} }], /^translateAddress: expected a function/],
    [[{ exactlyOnce: "false" }], /^exactlyOnce: expected true or false/],
    [[{ tls: "false" }], /^tls: expected true, false/],
    [[{ tls: { minTlsVersion: "TLSv1.3" } }], /^minTlsVersion: .* did you mean minVersion\?/],
    [[{ port: "http" }], /^addresses: expected HOST:PORT/],
    [[6380], /^addresses: expected HOST:PORT.* got 6380/],
    [[null], /^addresses: expected HOST:PORT/],
    [["http://db"], /^addresses: expected HOST:PORT or redis:/],
    [["redis://db?db=1"], /^addresses: expected HOST:PORT or redis:/],
  ];
  for (const [given, message] of cases)
    assert.throws(
      () => settings(...given),
      { name: "KvClientError", code: "ERR", message },
      JSON.stringify(given),
    );
  assert.throws(
    () => settings("redis://:secret@db/x"),
    ({ message }: Error) => !message.includes("secret"),
  );
});

test("the documented option names match the types, and the types accept the other names too", () => {
  const options: KvClientOptions = { host: "db", port: 7000, db: 1 };
  assert.equal(settingsOf(options).database, 1);
  assert.deepEqual(settingsOf({ tls: { caFromTomorrow: 1, host: "db" } as object }).tls, {
    caFromTomorrow: 1,
    host: "db",
  });
  // @ts-expect-error unknown option
  assert.throws(() => settingsOf({ retryStrategy: () => 1 }));
});
