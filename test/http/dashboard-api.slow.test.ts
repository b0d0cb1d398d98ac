import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { createInterface } from "node:readline";
import { test } from "node:test";
import type { CommandsResponse, ConsoleLine, Overview, Refusal } from "../../src/http/api.ts";
import { reservePort } from "../support/ports.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { poll, until } from "../support/until.ts";

class Served {
  readonly node: SpawnedNode;
  readonly port: number;

  private constructor(node: SpawnedNode, port: number) {
    this.node = node;
    this.port = port;
  }

  static async start(...options: readonly string[]): Promise<Served> {
    const port = await reservePort();
    const node = await SpawnedNode.start("--http-listen", `127.0.0.1:${port}`, ...options);
    return new Served(node, port);
  }

  /** The status and JSON body of a response. Headers are sent verbatim, which a browser would not allow. */
  ask<T>(path: string, headers: Record<string, string> = {}, body?: unknown): Promise<[number, T]> {
    return new Promise((resolve, reject) => {
      const options = { port: this.port, path, method: body === undefined ? "GET" : "POST", agent: false };
      const json = body === undefined ? {} : { "content-type": "application/json" };
      const asked = request({ ...options, headers: { ...json, ...headers } }, async (response) => {
        let text = "";
        for await (const part of response) text += part;
        resolve([response.statusCode!, JSON.parse(text) as T]);
      });
      asked.on("error", reject);
      asked.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  async call(commands: unknown, headers?: Record<string, string>): Promise<unknown> {
    const [, answer] = await this.ask<CommandsResponse & Refusal>("/api/commands", headers, { commands });
    return answer.replies ?? answer.error;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.node[Symbol.asyncDispose]();
  }
}

const basic = (login: string): Record<string, string> => ({ authorization: `Basic ${btoa(login)}` });

test("commands over HTTP behave as over the Redis protocol, and bytes are preserved", async () => {
  await using served = await Served.start();
  const replies = await served.call([
    ["SET", "greeting", "Grüße"],
    ["GET", "greeting"],
    ["SET", "bytes", { base64: "/wA=" }],
    ["GET", "bytes"],
    ["HSET", "user", "name", "Alice"],
    ["HGETALL", "user"],
    ["GET", "user"],
    ["GET", "absent"],
  ]);
  const wrong = "WRONGTYPE Operation against a key holding the wrong kind of value";
  assert.deepEqual(replies, [
    ...["OK", "Grüße", "OK", { base64: "/wA=" }, 1],
    ...[{ pairs: [["name", "Alice"]] }, { error: wrong }, null],
  ]);
});

test("a long request and its long response arrive intact, and a blocking command ends with its page", async () => {
  await using served = await Served.start();
  const value = "x".repeat(3_000_000);
  assert.deepEqual(
    await served.call([
      ["SET", "long", value],
      ["GET", "long"],
    ]),
    ["OK", value],
  );
  const asked = request({ port: served.port, path: "/api/commands", method: "POST", agent: false });
  asked.on("error", () => {});
  asked.setHeader("content-type", "application/json");
  asked.end(JSON.stringify({ commands: [["BLPOP", "queue", "0"]] }));
  await using client = await RawClient.connect(served.node.port);
  const pages = async (): Promise<number> =>
    String(await client.call("CLIENT", "LIST")).split("name=page").length - 1;
  await until(async () => (await pages()) > 0, 0);
  asked.destroy();
  await until(async () => (await pages()) === 0, 0);
});

test("cross-site requests and DNS rebinding are refused", async () => {
  await using served = await Served.start();
  const get = [["GET", "key"]];
  const own = `127.0.0.1:${served.port}`;
  assert.deepEqual(await served.call(get, { origin: `http://${own}` }), [null]);
  assert.match(String(await served.call(get, { origin: "http://evil.example" })), /^only the pages of/);
  for (const host of ["evil.example", `evil.example:${served.port}`])
    assert.match(String(await served.call(get, { host, origin: `http://${host}` })), /^no password is set/);
  for (const forwarded of [{ "x-forwarded-for": "10.0.0.9" }, { forwarded: "for=10.0.0.9" }])
    assert.match(String(await served.call(get, forwarded)), /^no password is set/);
  // Any password is accepted if none is set, so it proves nothing.
  assert.match(
    String(await served.call(get, { host: "evil.example", ...basic("default:x") })),
    /^no password/,
  );
  const [status] = await served.ask("/api/commands", { "content-type": "text/plain" }, { commands: get });
  assert.equal(status, 415);
});

test("with a password, the dashboard sees nothing before login, and then what the user is allowed to see", async () => {
  await using served = await Served.start("--requirepass", "secret");
  const get = [["GET", "key"]];
  assert.equal(await served.call(get), "log in to see and change keys");
  assert.match(String(await served.call(get, basic("default:wrong"))), /^invalid username-password pair/);
  const anonymous = { error: "log in as a user who may use INFO", needsLogin: true, addresses: [] };
  assert.deepEqual(await served.ask("/api/overview"), [401, anonymous]);
  assert.deepEqual(await served.call(get, basic("default:secret")), [null]);
  await served.call([["ACL", "SETUSER", "reader", "on", ">word", "+get", "~own:*"]], basic("default:secret"));
  const denied = "NOPERM No permissions to access a key";
  const replies = await served.call(
    [
      ["GET", "own:key"],
      ["GET", "key"],
    ],
    basic("reader:word"),
  );
  assert.deepEqual(replies, [null, { error: denied }]);
  const [status, { layout }] = await served.ask<Refusal>("/api/overview", basic("reader:word"));
  assert.deepEqual([status, Object.keys(layout!)], [403, ["id", "role", "databases", "cluster"]]);
});

test("a remote user cannot switch to a user without a password", async () => {
  await using served = await Served.start();
  await served.call([["ACL", "SETUSER", "reader", "on", ">word", "+get", "~*"]]);
  const remote = { ...basic("reader:word"), "x-forwarded-for": "192.0.2.1" };
  const switches = [
    ["reset"],
    ["AUTH", "x"],
    ["auth", "default", "x"],
    ["HELLO", "3", "auth", "default", "x"],
  ];
  for (const path of ["/api/commands", "/api/follow"])
    for (const command of switches) {
      const [status] = await served.ask(path, remote, { commands: [command, ["SET", "key", "1"], ["QUIT"]] });
      assert.equal(status, 403, `${path} ${command}`);
    }
  const allowed = [
    ["AUTH", "reader", "word"],
    ["GET", "key"],
  ];
  assert.deepEqual(await served.call(allowed, remote), ["OK", null]);
  assert.deepEqual(await served.call([["RESET"]], basic("reader:word")), ["RESET"]);
});

test("a console has the checks of the other routes, and accepts input only from its own login", async () => {
  await using served = await Served.start("--requirepass", "secret");
  const admin = basic("default:secret");
  await served.call([["ACL", "SETUSER", "reader", "on", ">word", "+get", "~own:*"]], admin);
  assert.equal((await served.ask("/api/console", {}, {}))[0], 401);
  assert.equal((await served.ask("/api/console", { ...admin, origin: "http://other.example" }, {}))[0], 403);
  assert.equal((await served.ask("/api/console", admin, { db: "0" }))[0], 400);

  const reader = basic("reader:word");
  const headers = { ...reader, "content-type": "application/json" };
  const opening = request({ port: served.port, path: "/api/console", method: "POST", agent: false, headers });
  const [response] = (await once(opening.end("{}"), "response")) as [IncomingMessage];
  const lines = createInterface(response)[Symbol.asyncIterator]();
  const next = async (): Promise<ConsoleLine> => JSON.parse((await lines.next()).value!) as ConsoleLine;
  const { opened: connection } = (await next()) as { opened: string };
  const input = async (line: string, from = reader): Promise<number> =>
    (await served.ask("/api/console/input", from, { connection, line }))[0];
  assert.equal(await input("GET own:a", admin), 410);
  assert.equal(await input("GET own:a", { ...reader, origin: "http://other.example" }), 403);
  for (const line of [
    "auth secret",
    "RESET",
    "HELLO 3 AUTH default secret",
    "client reply off",
    " ",
    'GET "a',
  ])
    assert.equal(await input(line), 400, line);
  assert.equal(await input("GET other"), 200);
  assert.match(JSON.stringify(await next()), /^{"reply":{"error":"NOPERM/);
  await served.call([["ACL", "DELUSER", "reader"]], admin);
  assert.ok("closed" in (await next()));
  assert.equal(await input("GET own:a"), 410);
});

test("a body that is not a list of commands gets an error that says what is expected", async () => {
  await using served = await Served.start();
  for (const body of [1, null, {}, { commands: [] }, { commands: [[]] }, { commands: [[1]] }, { db: "0" }]) {
    const [status, { error }] = await served.ask<Refusal>("/api/commands", {}, body);
    assert.deepEqual([status, error.startsWith('expected {"db"')], [400, true], JSON.stringify(body));
  }
  const tooMany = Array.from({ length: 1_001 }, () => ["PING"]);
  assert.match(String(await served.call(tooMany)), /at most 1000 commands/);
  const [status, { error }] = await served.ask<Refusal>(
    "/api/commands",
    {},
    { db: 99, commands: [["PING"]] },
  );
  assert.deepEqual([status, error], [400, "ERR DB index is out of range"]);
  assert.match(String(await served.call([["SUBSCRIBE", "news"]])), /api\/follow/);
});

test("the overview reports each event once, with its reason", async () => {
  await using served = await Served.start("--maxclients", "3");
  await using client = await RawClient.connect(served.node.port);
  for (let i = 0; i < 50; i++) await client.call("SET", `key${i}`, "value");
  const clients = [];
  for (let i = 0; i < 5; i++) clients.push(await RawClient.connect(served.node.port));
  let refused = 0;
  const overview = await poll(async () => {
    const [, overview] = await served.ask<Overview>("/api/overview?since=0&event=0");
    // A sample that is taken between two refusals divides them into two events.
    refused = 0;
    for (const { text } of overview.events.filter(({ kind }) => kind === "refusal"))
      refused += Number(/^(\d+) connection(?: was|s were) refused: maxclients was reached$/.exec(text)?.[1]);
    return refused >= 3 && overview.samples.length >= 2 && overview;
  });
  assert.equal(refused, 3);
  assert.equal(overview.figures.keys, 50);
  assert.ok(overview.samples.reduce((sum, { commands }) => sum + commands, 0) >= 50);
  const last = overview.samples.at(-1)!.atMs;
  const [, next] = await served.ask<Overview>(`/api/overview?since=${last}&event=${overview.lastEvent}`);
  assert.deepEqual(next.events, []);
  assert.ok(next.samples.every(({ atMs }) => atMs > last));
  assert.equal(await served.call([["GET", "key"]]), "max number of clients reached");
  for (const one of clients) one.socket.destroy();
});

test("a checked request executes its remaining commands only after the expected replies", async () => {
  await using served = await Served.start();
  await served.call([["SET", "key", "text"]]);
  const commands = [
    ["GET", "key"],
    ["STRLEN", "key"],
    ["INCR", "count"],
  ];
  for (const [expected, replies] of [
    [
      ["text", 4],
      ["text", 4, 1],
    ],
    [
      ["other", 4],
      ["text", 4],
    ],
    [
      ["text", 5],
      ["text", 4],
    ],
    [[{ base64: btoa("text") }], ["text", 4, 2]],
  ])
    assert.deepEqual(await served.ask("/api/commands/checked", {}, { commands, expected }), [
      200,
      { replies },
    ]);
});
