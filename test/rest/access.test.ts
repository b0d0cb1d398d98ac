import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Engine } from "../../src/engine/engine.ts";
import { RestServer } from "../../src/http/rest/server.ts";
import { MemoryReplica } from "../../src/replica/memory.ts";
import { hashWithSaltOf } from "../../src/server/access/passwords.ts";
import { loginOfToken, restTokenOf } from "../../src/server/access/rest-token.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { makeServer } from "../support/server/make-server.ts";
import { type Headers, MemoryHttp } from "../support/server/memory-http.ts";
import { MemoryNet, type Peer } from "../support/server/memory-net.ts";
import { SteppedTime } from "../support/stepped-time.ts";
import { lowerLimits } from "../support/with-limits.ts";

const [redisPort, restPort] = [6379, 8079];
const remote = { remoteAddress: "192.0.2.1:1" };
const result = (value: unknown): string => `200 ${JSON.stringify({ result: value })}`;
const bearer = (token: string): Headers => ({ authorization: `Bearer ${token}` });
const tokenOf = (user: string, password = ""): string =>
  restTokenOf({ user, password: Buffer.from(password) });
const secret = bearer("secret");
const whoAmI = "POST /acl/whoami";

/** Starts a server with a REST port on an in-memory network. */
async function start(t: TestContext, settings: Partial<ServerSettings> = {}, isInsecure = false) {
  const time = new SteppedTime();
  const clock = time.newClock();
  const net = new MemoryNet(clock);
  const engine = new Engine([1, 2]);
  const server = makeServer({ replica: new MemoryReplica(engine, clock), clock, net }, settings);
  const rest = new RestServer(server, isInsecure);
  await server.listen("127.0.0.1", redisPort);
  await rest.listen({ host: "127.0.0.1", port: restPort });
  t.after(() => {
    return time.finish(rest.close().then(() => server.close()));
  });
  const open = (peer?: Peer): MemoryHttp => new MemoryHttp(net, restPort, peer);
  const admin = async (line: string): Promise<void> =>
    assert.match(
      await open().call("POST /", { ...secret, connection: "close" }, JSON.stringify(line.split(" "))),
      /^200 /,
    );
  return { engine, server, rest, net, time, open, admin };
}

test("a token encodes any name and password, and any other text is the default user's password", () => {
  for (const login of [
    { user: "a.\xff", password: Buffer.of(0, 251, 255) },
    { user: "a", password: Buffer.of() },
  ])
    assert.deepEqual(loginOfToken(restTokenOf(login)), login);
  for (const text of ["gr\xfcn", "kvorum..YQ", "xkvorum.YQ.YQ", "kvorum.YQ.YQ.", "kvorum.YQ"])
    assert.deepEqual(loginOfToken(text), { user: "default", password: Buffer.from(text, "latin1") });
});

test("the token is in the Authorization header, or else in the query", async (t) => {
  const http = (await start(t, { requirepass: "secret" })).open(remote);
  assert.equal(await http.call("GET /ping?_token=secret", { origin: "https://app.example" }), result("PONG"));
  assert.equal(
    await http.call("GET /ping?_token=wrong", { authorization: "bEARER  secret" }),
    result("PONG"),
  );
  for (const authorization of ["Bearer", "Bearersecret", "Digest secret", "secret"])
    assert.match(
      await http.call("GET /ping?_token=secret", { authorization }),
      /^401 .*NOAUTH send the password/,
    );
  assert.match(http.head, /www-authenticate: Bearer/i);
});

test("a request does not inherit the login of the previous one on its connection", async (t) => {
  const { open, server, time } = await start(t, { requirepass: "secret" });
  const http = open();
  for (const token of ["", "secre", "secrets", "Secret", "secreT", "secret%00"]) {
    assert.equal(await http.call("GET /get/k", secret), result(null));
    for (const _ of [1, 2])
      assert.match(await time.finish(http.call(`GET /incr/k?_token=${token}`)), /^401 /, token);
  }
  assert.equal(server.clients.size, 0);
});

test("a token has the permissions of its user, and is revoked on open connections", async (t) => {
  const { open, admin } = await start(t, { requirepass: "secret" });
  await admin("ACL SETUSER shop on >pw ~shop:* +get");
  const http = open();
  const shop = bearer(tokenOf("shop", "pw"));
  assert.equal(await http.call("GET /acl/resttoken/shop/pw", secret), result(tokenOf("shop", "pw")));
  assert.equal(await http.call("GET /get/other", secret), result(null));
  for (const path of ["/get/other", "/del/shop:1"])
    assert.match(await http.call(`GET ${path}`, shop), /^400 .*NOPERM/);
  for (const revocation of ["off", "resetpass"]) {
    await admin("ACL SETUSER shop on");
    assert.equal(await http.call("GET /get/shop:1", shop), result(null));
    await admin(`ACL SETUSER shop ${revocation}`);
    assert.match(await http.call("GET /get/shop:1", shop), /^401 .*WRONGPASS/);
  }
  await admin("ACL SETUSER shop nopass");
  assert.equal(await http.call("GET /get/shop:1", shop), result(null));
  await admin("ACL DELUSER shop");
  assert.match(await http.call("GET /get/shop:1", shop), /^(closed|401 )/);
});

test("a request is authenticated before its body is read, and again afterwards", async (t) => {
  const { open, admin } = await start(t, { requirepass: "secret" });
  assert.match(await open().call("POST /set/k", { "content-length": 1 }), /^401 /);
  const slow = open().send("POST /set/k", { ...secret, "content-length": 1 });
  await admin("CONFIG SET requirepass new");
  slow.stream.write(Buffer.from("v"));
  assert.match(await slow.response(), /^401 .*WRONGPASS/);
  assert.equal(await slow.call("GET /get/k", bearer("new")), result(null));
});

test("a password that the cluster has stored applies to open connections", async (t) => {
  const { open, server } = await start(t, { requirepass: "secret" });
  const http = open();
  assert.equal(await http.call("GET /get/k", secret), result(null));
  server.access.requirepass.hash = hashWithSaltOf("", "stored");
  assert.match(await http.call("GET /get/k", secret), /^401 .*WRONGPASS/);
});

const browsers: Headers[] = [
  { origin: "null" },
  { "sec-fetch-site": "none" },
  { "user-agent": "Mozilla/5.0" },
];
const nonLocal: [Peer, Headers][] = [
  [remote, {}],
  [remote, bearer("any")],
  [{ remoteAddress: "" }, {}],
  [{}, { host: "rebound.example" }],
  [{}, { host: ":" }],
  [{}, { forwarded: "for=192.0.2.1" }],
  [{}, { "x-forwarded-for": "192.0.2.1" }],
];

for (const isInsecure of [false, true])
  test(`without a password, browsers are denied, and other machines ${isInsecure ? "may only POST with --insecure" : "too"}`, async (t) => {
    const { open } = await start(t, {}, isInsecure);
    for (const headers of browsers) assert.match(await open().call(whoAmI, headers), /^403 .*a browser/);
    for (const headers of [
      { "user-agent": "curl" },
      { host: "[::1]:1" },
      { ...browsers[2], ...bearer("any") },
    ])
      assert.equal(await open().call("GET /ping", headers), result("PONG"));
    for (const [peer, headers] of nonLocal) {
      const http = open(peer);
      assert.match(await http.call("POST /get/k", headers), isInsecure ? /^200 / : /^403 .*--insecure/);
      assert.match(await http.call("GET /get/k", headers), /^403 /);
      assert.match(await http.call("HEAD /get/k", { ...headers, connection: "close" }), /^403 /);
    }
  });

test("a client certificate and the token of a user without a password are not secrets", async (t) => {
  const { open, admin } = await start(t, { requirepass: "secret" });
  await admin("ACL SETUSER app on nopass +@all");
  const [certified, app] = [{ ...remote, certifiedName: "app" }, bearer(tokenOf("app"))];
  assert.equal(await open(certified).call("GET /acl/whoami"), result("app"));
  assert.equal(await open(remote).call(whoAmI, app), result("app"));
  assert.match(await open(remote).call("GET /ping", app), /^403 .*POST or PUT/);
  assert.match(await open(certified).call(whoAmI, browsers[0]), /^403 .*a browser/);
  assert.match(await open().call(whoAmI, { ...app, ...browsers[0] }), /^403 .*a browser/);
  assert.match(await open({ certifiedName: "unknown" }).call(whoAmI), /^401 /);
  await admin("ACL SETUSER app off");
  assert.match(await open(certified).call(whoAmI), /^401 /);
});

test("a login is reused only after commands that leave no state", async (t) => {
  const { open, server } = await start(t, { requirepass: "secret" });
  const http = open();
  const clientsAfter = async (...commands: unknown[][]): Promise<unknown[]> => {
    assert.match(await http.call("POST /pipeline", secret, JSON.stringify(commands)), /^200 /);
    await new Promise(setImmediate);
    return [...server.clients.keys()];
  };
  const [client] = await clientsAfter(["SET", "k", 1]);
  assert.deepEqual(await clientsAfter(["GET", "k"], ["PUBLISH", "news", 1], ["NOSUCH"]), [client]);
  for (const command of [["SELECT", 1], ["MULTI"], ["CLIENT", "SETINFO", "lib-name", "mine"]])
    assert.deepEqual(await clientsAfter(command, ["GET", "k"]), []);
});

test("a request cannot change its user or protocol, or leave its transaction", async (t) => {
  const { open, admin } = await start(t);
  const http = open();
  const post = (path: string, line: string, headers = {}): Promise<string> =>
    http.call(`POST ${path}`, headers, JSON.stringify([["INCR", "k"], line.split(" ")]));
  for (const line of ["AUTH other pw", "HELLO 3", "RESET"])
    assert.match(await post("/pipeline", line), /^400 .*not supported/);
  for (const line of ["EXEC", "DISCARD"])
    assert.match(await post("/multi-exec", line), /^400 .*not supported/);
  assert.match(await post("/pipeline", "MONITOR"), /^400 .*request of its own/);
  assert.match(await post("/pipeline", "POST"), /^400 .*unknown command 'POST'/);
  assert.match(await http.call("DELETE /incr/k"), /^405 /);
  assert.match(http.head, /allow: GET, HEAD, POST, PUT/i);
  await admin("ACL SETUSER plain on nopass ~* +incr");
  assert.match(await post("/multi-exec", "INCR k", bearer(tokenOf("plain"))), /^400 .*NOPERM/);
  assert.equal(await post("/multi-exec", "SELECT 1"), '200 [{"result":1},{"result":"OK"}]');
});

test("the rules for a command also apply under its new name", async (t) => {
  const { open } = await start(t, { renamedCommands: "login auth\nflushall " });
  assert.match(await open().call("POST /login/other/pw"), /^400 .*not supported/);
  assert.match(await open().call("POST /flushall"), /^400 .*unknown command/);
});

test("CLIENT KILL closes idle, blocked and subscribed connections, but not one whose body is arriving", async (t) => {
  const { open, admin, time } = await start(t);
  const [idle, subscribed] = [open(), open()];
  await idle.call("GET /get/k");
  assert.equal(await subscribed.call("GET /subscribe/news"), "200 ");
  const [blocked, slow] = [
    open().send("GET /blpop/list/0"),
    open().send("POST /echo", { "content-length": 1 }),
  ];
  await admin("CLIENT KILL USER default");
  await time.step(0);
  assert.deepEqual(
    [idle, subscribed, blocked, slow].map(({ isClosed }) => isClosed),
    [true, true, true, false],
  );
  slow.stream.write(Buffer.from("v"));
  assert.equal(await slow.response(), result("v"));
});

test("maxclients and clients-per-address limit the open connections", async (t) => {
  const { open, server, time } = await start(t, { maxclients: 2, maxclientsPerAddress: 1 });
  const first = open();
  assert.match(await open().response(), /^503 .*clients from your address reached/);
  const second = open({ remoteAddress: "127.0.0.2:1" });
  assert.match(await open(remote).response(), /^503 .*max number of clients reached/);
  assert.equal(server.stats.rejectedClients, 2);
  first.stream.end();
  await time.step(0);
  assert.equal(await open().call("GET /get/k"), result(null));
  // A request also counts as a client of the Redis port.
  server.settings.update({ maxclients: 1 });
  assert.equal(await second.call("GET /get/k"), '503 {"error":"ERR max number of clients reached"}');
});

test("login-timeout closes connections without a login, and timeout closes idle ones", async (t) => {
  const { open, time } = await start(t, { requirepass: "secret", loginMsMax: 2_000, idleMsMax: 5_000 });
  const all = [open(), open(), open()];
  const closedAfter = (seconds: number) =>
    time.step(1_000, seconds).then(() => all.map(({ isClosed }) => isClosed));
  assert.deepEqual(await closedAfter(2), [false, false, false]);
  await all[1]!.call("GET /ping", bearer("wrong"));
  await all[2]!.call("GET /ping", secret);
  assert.deepEqual(await closedAfter(1), [true, true, false]);
  assert.deepEqual(await closedAfter(4), [true, true, false]);
  assert.deepEqual(await closedAfter(1), [true, true, true]);
});

test("pipelined requests have their own tokens, are limited, and release their memory", async (t) => {
  using _ = lowerLimits({ restPipelinedMax: 3 });
  const { open, server, admin, time } = await start(t, { requirepass: "secret" });
  const http = open().send("GET /blpop/list/0", secret).send("POST /set/k", {}, "7".repeat(100_000));
  http.send("POST /exists", secret, "k".repeat(300_000));
  await admin("RPUSH list a");
  assert.equal(await http.response(), result(["list", "a"]));
  assert.match(await http.response(), /^401 /);
  assert.equal(await http.response(), result(0));
  await time.step(1_000, 3);
  assert.ok(server.clientMemory.bytes < 20_000, "only the buffers of an idle client remain");
  for (let i = 0; i < 4; i++) http.send("GET /blpop/list/0", secret);
  assert.equal(await http.response(), "closed");
});

test("a closing port answers the requests that have arrived, and does not begin an incomplete one", async (t) => {
  const { open, rest, engine, server, time } = await start(t);
  const running = open().send("GET /blpop/list/0").send("GET /incr/k");
  const incomplete = open().send("POST /set/other", { "content-length": 1 });
  await time.step(0);
  const closed = rest.close();
  await time.step(100, 40);
  await closed;
  assert.deepEqual(
    [
      await running.response(),
      await running.response(),
      await running.response(),
      await incomplete.response(),
    ],
    [result(null), result(1), "closed", "closed"],
  );
  assert.deepEqual([engine.keyspaces[0]!.count(), server.clients.size], [1, 0]);
});

test("a user who is confined to a database selects it in each pipeline", async (t) => {
  const { open, admin } = await start(t, { requirepass: "secret" });
  await admin("SET k private");
  await admin("ACL SETUSER shop on >pw ~* +@all db=3");
  const [http, shop] = [open(), bearer(tokenOf("shop", "pw"))];
  const pipeline = JSON.stringify([
    ["SELECT", 3],
    ["INCR", "k"],
    ["MOVE", "k", 0],
  ]);
  const denied = { error: "NOPERM No permissions to access database" };
  assert.equal(
    await http.call("POST /pipeline", shop, pipeline),
    `200 ${JSON.stringify([{ result: "OK" }, { result: 1 }, denied])}`,
  );
  assert.match(await http.call("POST /get/k", shop), /^4\d\d .*access database/);
});
