import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { inspect } from "node:util";
import { KvClient } from "../../src/client/api/client.ts";
import { Script } from "../../src/client/api/script.ts";
import { KvClientError } from "../../src/client/errors.ts";
import { reservePort } from "../support/ports.ts";
import { LiveServer } from "../support/server/live-server.ts";

/** Errors name their command and key, and no value. */
let node: LiveServer;
let client: KvClient;
const secret = "s3cret";

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
  await client.hash("h").set({ field: secret });
  await client.set("s", secret);
});
after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

async function errorOf(action: () => unknown): Promise<KvClientError> {
  try {
    await action();
  } catch (error) {
    assert.ok(error instanceof KvClientError, String(error));
    assert.doesNotMatch(inspect(error, { depth: 9 }), /s3cret|9007199254740/i);
    return error;
  }
  assert.fail(`no error from ${action}`);
}

async function expectNamed(
  action: () => unknown,
  command: string,
  key?: string,
  call?: string,
): Promise<void> {
  const error = await errorOf(action);
  assert.deepEqual([error.command, error.key], [command, key], error.message);
  const expected = call ?? (key === undefined ? command : `${command} "${key}"`);
  assert.equal(error.message.slice(-expected.length - 3), ` (${expected})`);
}

test("an error names the command and its keys, whatever its origin", async () => {
  await using cached = new KvClient(`127.0.0.1:${node.port}`, { cache: true });
  using connection = await client.acquire();
  await client.set("big", 2 ** 53);
  const signal = AbortSignal.abort();
  const parse = (): never => assert.fail();
  await expectNamed(() => client.get("h"), "GET", "h");
  await expectNamed(() => client.prefix("s").list("").push(secret), "RPUSH", "s");
  await expectNamed(() => client.increment("big"), "INCR", "big");
  await expectNamed(() => cached.get("h"), "GET", "h");
  await expectNamed(() => cached.get("h", { tll: 1 } as never), "GET", "h");
  await expectNamed(() => client.set("k", secret, { signal }), "SET", "k");
  await expectNamed(() => client.set("k", secret, { timeout: -1 }), "SET", "k");
  await expectNamed(() => client.set("k", { secret } as never), "SET", "k");
  await expectNamed(() => client.list("k").push("a", secret as never), "RPUSH", "k");
  await expectNamed(() => client.hash("k").set(secret as never), "HSET", "k");
  await expectNamed(() => client.jobs("k").add(undefined), "XADD", "k");
  await expectNamed(() => client.json.set("k", secret as never, 1), "JSON.SET", "k");
  await expectNamed(() => client.json.set("s", "$", { secret }), "JSON.SET", "s");
  await expectNamed(() => client.json.getMany(["a"], "a" as never), "JSON.MGET", "a");
  await expectNamed(() => client.setMany({ a: secret, b: secret }, { signal }), "MSET", "a", 'MSET "a" "b"');
  await expectNamed(
    () => client.call("SUNION", "a", "b", "c", "h"),
    "SUNION",
    "a",
    'SUNION "a" "b" "c" and 1 more',
  );
  await expectNamed(() => client.call("BLPOP", "k", 0), "BLPOP", "k");
  await expectNamed(() => client.eval("return redis.call('INCR', KEYS[1])", ["s"], [secret]), "EVAL", "s");
  await expectNamed(() => client.eval(new Script("return ARGV[1]", { parse }), [], [secret]), "EVAL");
  await expectNamed(() => client.publish("news", secret, { signal }), "PUBLISH", "news");
  await expectNamed(() => client.range("users/", { at: 1e9 }).toArray(), "RANGE", "users/");
  await expectNamed(() => client.watch("users/", { since: -1 }).ready, "WATCHKEYS", "users/");
  await expectNamed(() => connection.call("APPEND", "h", secret), "APPEND", "h");
  await expectNamed(() => connection.send(["BLPOP", "k", 0], { timeout: 10 }), "BLPOP", "k");
});

test("arguments that the server quotes are removed", async () => {
  using connection = await client.acquire();
  for (const value of [
    secret,
    `it's ${secret}`,
    `a\r\n${secret}`,
    `é${secret}`,
    secret.repeat(500),
    Buffer.from(`\xff${secret}`, "latin1"),
  ])
    for (const sender of [client, connection]) {
      await expectNamed(() => sender.call("STE", "k", value), "STE");
      await expectNamed(() => sender.call("ACL", "SETUSER", "ada", value), "ACL SETUSER");
      await expectNamed(() => sender.call("EXPIRE", "s", 1, value), "EXPIRE", "s");
      await expectNamed(() => sender.call("CLIENT", value), "CLIENT");
      await expectNamed(() => sender.call("JSON.SET", "k", "$", value), "JSON.SET", "k");
    }
  await expectNamed(() => client.call("ACL", "SETUSER", "ada", "(+get", `>${secret})`), "ACL SETUSER");
  await expectNamed(() => client.call(`SETT k ${secret}`), "SETT");
  await expectNamed(() => client.call(`SET k ${secret}`), "SET");
  await expectNamed(
    () =>
      client
        .transaction()
        .if("k", "value", secret as never, 1)
        .do((tx) => tx)
        .commit(),
    "IF",
    "k",
  );
  const { message } = await errorOf(() => client.call("SET", "k", "error", "syntax"));
  assert.equal(message, 'ERR syntax error (SET "k")');
});

test("the explanation of an unknown command is kept", async () => {
  for (const args of [[], [secret], [`a' (${secret})`], [`(${secret})`, "b"], [secret.repeat(500), "b"]]) {
    const { message } = await errorOf(() => client.call("TS.ADD", ...args));
    assert.match(message, /^ERR unknown command 'TS.ADD' \(kvorum does not include time series: [^']+\)$/);
    assert.equal(
      (await errorOf(() => client.call("STE", ...args))).message,
      "ERR unknown command 'STE' (STE)",
    );
  }
});

test("a transaction names the command that failed, or else all its commands", async () => {
  const begin = () => client.transaction().set("a", secret);
  await expectNamed(() => begin().increment("s").commit(), "INCR", "s");
  await expectNamed(() => begin().get("b", { tll: 1 } as never), "GET", "b");
  const signal = AbortSignal.abort();
  await expectNamed(() => begin().get("b").commit({ signal }), "MULTI", "a", 'MULTI: SET "a", GET "b"');
  await client.set("big", 2 ** 53);
  const conditional = client.transaction().if("a", "present");
  await expectNamed(() => conditional.do((tx) => tx.increment("big")).commit(), "INCR", "big");
  await client.call("ACL", "SETUSER", "app", "on", `>${secret}`, "+@all", "~a");
  await using app = new KvClient(`127.0.0.1:${node.port}`, { username: "app", password: secret });
  await expectNamed(() => app.transaction().get("a").set("b", secret).get("a").commit(), "SET", "b");
  await expectNamed(() => app.subscribe("news").ready, "SUBSCRIBE", "news");
});

test("operations that fail for one reason each get their own error", async () => {
  await using wrong = new KvClient(`127.0.0.1:${node.port}`, { username: "nobody", password: secret });
  await using unreachable = new KvClient(`127.0.0.1:${await reservePort()}`, { timeout: 50 });
  for (const one of [wrong, unreachable])
    await Promise.all(
      ["a", "b"].flatMap((key) => [
        expectNamed(() => one.set(key, secret), "SET", key),
        expectNamed(() => one.get(key), "GET", key),
      ]),
    );
  const { message } = await errorOf(() => unreachable.get("a"));
  assert.match(message, /^the operation timed out: check that the cluster is available/);
});

test("a message shows a key on one line, and its property has all of it", async () => {
  for (const [key, shown] of [
    ['ü"\\\r\n\x1b[2J', String.raw`ü\"\\\x0d\x0a\x1b[2J`],
    [Buffer.from([0x61, 0xff, 0]), String.raw`a\xff\x00`],
    ["k".repeat(10_000), `${"k".repeat(200)}…`],
  ] as const) {
    const error = await errorOf(() => client.get(key, { signal: AbortSignal.abort() }));
    assert.deepEqual([error.message, error.key], [`the operation was aborted (GET "${shown}")`, key]);
  }
});

test("the stack lists the functions that await the call", async () => {
  await using cached = new KvClient(`127.0.0.1:${node.port}`, { cache: true });
  using connection = await client.acquire();
  const validate = (value: unknown): { value: unknown } | { issues: { message: string }[] } =>
    Object.keys(value as object).length === 0 ? { value } : { issues: [{ message: "is not allowed" }] };
  await using config = await client.config("app", {
    schema: { "~standard": { version: 1, vendor: "test", validate } },
  });
  for (const call of [
    () => config.set({ field: 1 } as never),
    () => client.watch("h", { since: -1 }).ready,
    () => client.get("h"),
    () => cached.get("h"),
    () => client.call("GET", "h"),
    () => client.transaction().get("h").commit(),
    () => connection.call("GET", "h"),
  ]) {
    const loadProfile = async (): Promise<void> => void (await call());
    assert.match((await errorOf(loadProfile)).stack!, /at async loadProfile/, String(call));
  }
});
