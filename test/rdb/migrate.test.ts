import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import type { RequestArgument } from "../../src/protocol/request-encoder.ts";
import { reservePort } from "../support/ports.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { serveSockets } from "../support/socket-server.ts";
import { until } from "../support/until.ts";

const host = "127.0.0.1";

test("MIGRATE has the replies, effects, events and permissions of Redis", redis, async () => {
  await using kvorum = await LiveServer.start();
  await using reference = await startRedis();
  await using server = await startRedis("--user", "u", "on", ">keys", "~*", "+@all");
  await using silent = await serveSockets(() => {});
  using target = await RawClient.connect(server.port);
  const to = `MIGRATE ${host} ${server.port}`;
  const lines = [
    ...["CONFIG SET notify-keyspace-events Egm", "MSET a 1 b 2 c 3 d 4 e 5 f 6", "EXPIRE a 1000"],
    ...[
      "none 0 5000",
      "a 0 5000 COPY",
      "a 0 5000",
      " 0 5000 KEYS a none b",
      "a 0 0 REPLACE",
      " 0 5000 KEYS",
      "c x 5000",
      "c 0 x",
      "c 0 5000 WRONG",
      "c 0 5000 AUTH",
      "c 0 5000 AUTH2 u",
      "c 0 5000 KEYS d",
      "c 3 5000 AUTH2 u keys",
      " 0 5000 REPLACE KEYS d d",
    ].map((rest) => `${to} ${rest}`),
    ...["SET a 1 EX 1000", `${to} a 0 5000 AUTH wrong`, `${to} a 99 5000`],
    `MIGRATE ${host} ${silent.port} e 0 20`,
    `MIGRATE ${host} ${await reservePort()} e 0 5000`,
    `COMMAND GETKEYSANDFLAGS ${to}  0 5000 AUTH keys KEYS a b`,
    ...["ACL SETUSER mover on nopass +migrate ~e %R~f", "AUTH mover x"],
    ...["f 0 5000 COPY", " 0 5000 KEYS e f", " 0 5000 KEYS e"].map((rest) => `${to} ${rest}`),
    ...["AUTH default x", "MGET a b c d e f"],
  ];
  const observe = async (port: number): Promise<string[]> => {
    using client = await RawClient.connect(port);
    using events = await RawClient.connect(port);
    await target.call("FLUSHALL");
    await events.call("PSUBSCRIBE", "__keyevent*");
    const seen: string[] = [];
    for (const line of lines)
      seen.push(`${line}: ${String(await client.call(...line.split(" "))).replace(/(NOPERM).*/, "$1")}`);
    events.send("*1\r\n$4\r\nQUIT\r\n");
    assert.ok(Number(await target.call("TTL", "a")) > 900);
    const moved = await target.pipeline([
      ["MGET", ..."abcdef"],
      ["SELECT", 3],
      ["KEYS", "*"],
      ["SELECT", 0],
    ]);
    return [...seen, ...moved.map(String), ...new Set((await events.rest()).replies.map(String))];
  };
  assert.deepEqual(await observe(kvorum.port), await observe(reference.port));
});

/** Migrates a counter, and executes `write` before each of the first `times` RESTOREs arrives. */
async function race(write: readonly RequestArgument[], times: number): Promise<string> {
  await using from = await LiveServer.start();
  await using to = await LiveServer.start();
  using client = await RawClient.connect(from.port);
  using writer = await RawClient.connect(from.port);
  using target = await RawClient.connect(to.port);
  let left = times;
  await using proxy = await serveSockets((socket) => {
    const upstream = connect(to.port, host).on("error", () => {});
    upstream.pipe(socket);
    socket.on("data", async (bytes: Buffer) => {
      if (bytes.includes("RESTORE") && left-- > 0) await writer.call(...write);
      upstream.write(bytes);
    });
  });
  await client.call("SET", "n", 0);
  const reply = await client.call("MIGRATE", host, proxy.port, "n", 0, 5_000);
  return `source ${await client.call("GET", "n")}, target ${await target.call("GET", "n")}: ${reply}`;
}

test("a write during MIGRATE is never lost", async () => {
  assert.equal(await race(["INCR", "n"], 3), "source null, target 3: OK");
  assert.match(await race(["INCR", "n"], 99), /^source 10, target 9: -ERR the key "n" kept changing/);
  assert.match(await race(["DEL", "n"], 1), /^source null, target 0: -ERR the key "n" was deleted/);
});

test("MIGRATE is rejected in a transaction and in a script", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const words = ["MIGRATE", host, node.port, "k", 1, 5_000];
  assert.match(
    String(await client.call("EVAL", "redis.call(unpack(ARGV))", 0, ...words)),
    /not allowed from script/,
  );
  assert.match(
    (await client.pipeline([["MULTI"], words, ["EXEC"]])).map(String).join(),
    /not allowed.*EXECABORT/,
  );
});

test("a key remains if the target is invalid or speaks another protocol", async () => {
  await using node = await LiveServer.start();
  await using other = await serveSockets((socket) => socket.write("HTTP/1.1 400 Bad Request\r\n\r\n"));
  using client = await RawClient.connect(node.port);
  await client.call("SET", "k", "v");
  for (const port of [other.port, "x", 65_536]) {
    assert.match(String(await client.call("MIGRATE", host, port, "k", 0, 5_000, "REPLACE")), /^-IOERR/);
    assert.equal(await client.call("GET", "k"), "v");
  }
});

test("a connection is reused only with the same password, which SLOWLOG does not show", async () => {
  await using from = await LiveServer.start({ slowlogMicros: 0 });
  await using to = await LiveServer.start({ requirepass: "secret" });
  using client = await RawClient.connect(from.port);
  await client.call("SET", "k", "v");
  const copy = ["MIGRATE", host, to.port, "k", 0, 5_000, "COPY", "REPLACE"];
  for (const auth of [["AUTH"], ["AUTH"], ["AUTH2", "default"]])
    assert.equal(await client.call(...copy, ...auth, "secret"), "OK");
  assert.equal(to.server.stats.acceptedClients, 2);
  assert.match(String(await client.call(...copy)), /NOAUTH/);
  const log = String(await client.call("SLOWLOG", "GET"));
  assert.match(log, /AUTH2,\(redacted\)/);
  assert.doesNotMatch(log, /secret/);
});

test("MIGRATE never overwrites a key with itself, but moves it to another database", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("SET", "k", "v");
  const before = await client.call("GETREV", "k");
  const reply = await client.call("MIGRATE", "localhost", node.port, "k", 0, 5_000, "REPLACE");
  assert.deepEqual(await client.call("GETREV", "k"), before);
  assert.match(String(reply), /^-ERR .* same database/);
  assert.equal(await client.call("MIGRATE", host, node.port, "k", 1, 5_000), "OK");
});

test("CLIENT KILL ends a MIGRATE whose target does not respond", { timeout: 10_000 }, async () => {
  await using node = await LiveServer.start();
  await using silent = await serveSockets(() => {});
  using client = await RawClient.connect(node.port);
  using admin = await RawClient.connect(node.port);
  client.send(`SET k v\r\nMIGRATE ${host} ${silent.port} k 0 3600000\r\n`);
  await until(() => silent.sockets.size === 1);
  assert.equal(await admin.call("CLIENT", "KILL", "USER", "default"), 1);
  await until(() => node.server.migrationTargets.size === 0);
  assert.equal(await admin.call("GET", "k"), "v");
});
